package session

import (
	"regexp"
	"strings"
)

// credentialText matches a session token, also without its prefix or its end, an API key, or a JWT. It must never match a real
// ID, such as a random one that happens to contain a key's prefix.
var credentialText = regexp.MustCompile(`(?i:hfs_[\da-f-]{36})\.[\w-]{8}|[\da-f]{8}-[\da-f]{4}-7[\da-f-]{21}\.[\w-]{43}(?:$|[^\w@.-])|` +
	`(?:^|[^\w-])hf[korpb]_(?:[\w-]{43}|[A-Za-z\d+/]{43})|eyJ[\w-]{8,}\.eyJ[\w-]+\.`)

// NoCredential returns an error if an ID contains a token, an API key, or a JWT. IDs are stored and shown to staff, so nodes check them
// before they propose a command. The state machine must not, because older log entries and backups may have such IDs.
func NoCredential(field, id string) error {
	const shortest = len("hfk_") + secretTextLen
	if len(id) < shortest || !strings.ContainsAny(id, "._") || !credentialText.MatchString(id) {
		return nil
	}
	return ErrInvalidRequest.With("%s contains a session token, an API key, or a JWT: send the ID instead", field)
}
