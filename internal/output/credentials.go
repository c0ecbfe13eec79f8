package output

import "regexp"

// credential matches tokens and keys in a text, also incomplete ones.
var credential = regexp.MustCompile(`(?i)hf[skorpb]_(?:[a-z\d+/]{43}|[\w.-]{8})[\w.-]*|[\da-f-]{36}\.[\w-]{8,}`)

// WithoutCredentials masks tokens and keys. Error messages quote the command line, which may contain one by mistake.
func WithoutCredentials(text string) string { return credential.ReplaceAllString(text, "***") }
