package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Program returns the path of an installed program. It also searches the sbin directories, which are not in every user's
// PATH.
func Program(name string) (string, error) {
	path, err := exec.LookPath(name)
	if err == nil {
		return filepath.Abs(path)
	}
	for _, dir := range []string{"/usr/local/sbin", "/usr/sbin", "/sbin"} {
		path := filepath.Join(dir, name)
		if found, err := os.Stat(path); err == nil && found.Mode().IsRegular() && found.Mode()&0o111 != 0 {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s is not installed; run scripts/ci-packages to install it: %w", name, exec.ErrNotFound)
}

// FromCondaForge returns where `scripts/ci-packages GROUP` installs a program.
func FromCondaForge(group, name string) string {
	home, _ := os.UserHomeDir() // without one, the program isn't found
	return filepath.Join(home, ".cache", "holdfast", group, "bin", name)
}
