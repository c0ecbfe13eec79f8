//go:build !unix

package diskwatch

import "os"

// ScrubSignals returns nil, because this system has no SIGUSR1.
func ScrubSignals() <-chan os.Signal { return nil }
