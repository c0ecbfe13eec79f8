package config

import (
	"fmt"
	"regexp"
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

// SecretRemedy says what to do about a result of DoubtSecret.
const SecretRemedy = "write only the client secret into the file, and restart the node"

var (
	namedSecret  = regexp.MustCompile(`(?i)^[\w -]*secret\w*\s*[=:]`)
	quotedSecret = regexp.MustCompile(`^["'“‘{].*["'”’}]$`)
)

// DoubtSecret says why the result of ReadSecret is probably not the client secret, or returns "". A secret can contain any
// character, so nothing is removed from it.
func DoubtSecret(path, secret string) string {
	switch {
	case path == "":
		return ""
	case secret == "":
		return path + " is empty, so logins use no client secret"
	case strings.Contains(secret, "\n") || strings.Contains(secret, " #"):
		return path + " has a comment or several lines, which are sent as part of the client secret"
	case namedSecret.MatchString(secret):
		return path + " begins with a name, which is sent as part of the client secret"
	case quotedSecret.MatchString(secret):
		return path + " has quotes or braces, which are sent as part of the client secret"
	}
	return ""
}
