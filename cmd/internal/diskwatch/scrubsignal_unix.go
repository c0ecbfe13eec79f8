//go:build unix

package diskwatch

import (
	"os"
	"syscall"

	"github.com/holdfastdb/holdfast/cmd/internal/lifecycle"
)

// ScrubSignals returns a channel that receives SIGUSR1, with which an operator asks for a check of all stored data.
func ScrubSignals() <-chan os.Signal { return lifecycle.Signals(syscall.SIGUSR1) }
