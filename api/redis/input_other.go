//go:build !unix

package redis

import "errors"

const canTryRead = false

func tryRead(uintptr, []byte) (n int, ready bool, err error) { return 0, true, errors.ErrUnsupported }
