//go:build unix

package lifecycle

import (
	"os"
	"syscall"
)

// UserSignals returns channels that receive SIGUSR1 and SIGUSR2.
func UserSignals() (first, second <-chan os.Signal) {
	return Signals(syscall.SIGUSR1), Signals(syscall.SIGUSR2)
}
