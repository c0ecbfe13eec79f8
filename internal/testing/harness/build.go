package harness

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
)

// Build builds the holdfast binary into the given directory and returns its path. The binary is built like a release,
// without cgo and the race detector, even if the caller uses them.
func Build(ctx context.Context, dir string) (string, error) {
	path := filepath.Join(dir, "holdfast")
	// The go command stores the linked binary in its cache for "go run", but not for "go build". So let "go run" copy the
	// binary: several test packages build it, and only the first one has to wait for the linker. By default, "go run" omits
	// the symbol table, in which tests look for names.
	cmd := exec.CommandContext(ctx, "go", "run", "-trimpath", "-ldflags=-s=false", "-exec", "cp",
		"github.com/holdfastdb/holdfast/cmd/holdfast", path)
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build ./cmd/holdfast: %w\n%s", err, out)
	}
	return path, nil
}
