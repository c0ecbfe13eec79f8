//go:build !unix

package lifecycle

import "os"

// UserSignals returns nil channels, because this system has no SIGUSR1 and SIGUSR2.
func UserSignals() (first, second <-chan os.Signal) { return nil, nil }
