//go:build !linux

package synced

import "errors"

func unsynced(string) (uint64, error) { return 0, errors.ErrUnsupported }
