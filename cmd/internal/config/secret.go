package config

import (
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/storage/textfile"
)

const maxSecretBytes = 4 << 10

// ReadSecret returns the client secret in the file that a flag names, or "" if it names none.
func ReadSecret(flag, path string) (string, error) {
	if path == "" {
		return "", nil
	}
	secret, err := textfile.Read(path, maxSecretBytes)
	if err != nil {
		return "", fmt.Errorf("%s: %w", flag, err)
	}
	return strings.TrimSpace(string(secret)), nil
}
