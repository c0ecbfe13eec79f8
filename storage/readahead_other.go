//go:build !linux

package storage

import "os"

// openForAdvice returns no file: scans don't read ahead on this system.
func openForAdvice(string) (_ *os.File, willNeed func(offset, length int64)) { return nil, nil }
