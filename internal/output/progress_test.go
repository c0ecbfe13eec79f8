//go:build unix

package output

import (
	"os"
	"runtime"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestByteBar_ImmediateCloseReturns(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // the goroutine that draws the bar begins only when Close waits for it
	file := must.Get(os.OpenFile("/dev/zero", os.O_WRONLY, 0))(t)
	defer file.Close()
	bar := NewByteBar(file, "a device that counts as a terminal", 1)
	if bar.tracker == nil {
		t.Fatal("there is no bar")
	}
	bar.Close()
}

func TestIsTerminal_FalseForNullDevice(t *testing.T) {
	number := must.Get(syscall.Open(os.DevNull, syscall.O_WRONLY, 0))(t)
	file := os.NewFile(uintptr(number), "/dev/stdout") // as os.Stdout is called after >/dev/null
	defer file.Close()
	if IsTerminal(file) {
		t.Error("/dev/null counts as a terminal")
	}
}
