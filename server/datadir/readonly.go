package datadir

import (
	"fmt"
	"os"

	"github.com/holdfastdb/holdfast/internal/output"
)

// AllowWriting says how to let this process write to a data directory that is read-only. Under systemd, the reason is usually
// the unit: its ProtectSystem=strict makes all folders read-only but those in ReadWritePaths.
func AllowWriting(dir string) string {
	const mount = "check the disk (dmesg), and mount it for writing"
	if os.Getenv("INVOCATION_ID") == "" { // set by systemd
		return mount
	}
	quoted, create := output.ShellQuote(dir), ""
	if _, err := os.Stat(dir); err != nil {
		create = fmt.Sprintf("install -d -o %d -m 700 %s, then ", os.Geteuid(), quoted)
	}
	return fmt.Sprintf("if other programs can write there, the systemd unit has to allow it: run as root %ssystemctl edit holdfast, "+
		"add the lines [Service] and ReadWritePaths=%s, and run systemctl restart holdfast; otherwise %s", create, quoted, mount)
}
