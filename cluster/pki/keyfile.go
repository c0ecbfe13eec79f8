package pki

import (
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/holdfastdb/holdfast/storage/textfile"
)

// Limits of a key file. A rotation needs only two keys at the same time, and
// maxKeyFileBytes leaves room for comments.
const (
	maxKeys         = 16
	maxKeyFileBytes = 1 << 20
)

// ParseKeyFile reads the cluster keys from a file. Each line has one key of 64 hexadecimal
// digits, is blank, or is a comment that begins with #. This node signs and encrypts with
// the first key, and accepts all of them.
//
// ParseKeyFile returns an error if other users of the machine can read the file. Errors
// name the file and the line, never the line's content.
func ParseKeyFile(path string) ([]Key, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("cluster key file: %w", err)
	}
	defer file.Close()
	stat, err := file.Stat()
	if err != nil {
		return nil, fmt.Errorf("cluster key file: %w", err)
	}
	if stat.IsDir() {
		return nil, fmt.Errorf("cluster key file %s is a directory", path)
	}
	if err := checkPrivate(path, stat); err != nil {
		return nil, fmt.Errorf("cluster key file %w", err)
	}
	text, err := textfile.ReadFrom(file, maxKeyFileBytes)
	if err != nil {
		return nil, fmt.Errorf("cluster key file: %w", err)
	}
	keys, err := ParseKeys(string(textfile.BareKeys(text)))
	if err != nil {
		return nil, fmt.Errorf("cluster key file %s: %w", path, err)
	}
	return keys, nil
}

var hexKey = regexp.MustCompile(`[[:xdigit:]]{64}`)

// ParseKeys parses the text of a key file. Errors contain the line number.
func ParseKeys(text string) ([]Key, error) {
	if err := textfile.OnlyInComment([]byte(text), hexKey); err != nil {
		return nil, err
	}
	var keys []Key
	number := 0
	for line := range strings.Lines(text) {
		number++
		text := strings.TrimSpace(line)
		if text == "" || strings.HasPrefix(text, "#") {
			continue
		}
		key, err := parseKey(text)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		for _, seen := range keys {
			if seen == key {
				return nil, fmt.Errorf("line %d: the file already contains this key", number)
			}
		}
		if len(keys) == maxKeys {
			return nil, fmt.Errorf("line %d: more than %d keys", number, maxKeys)
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, errors.New("it contains no key")
	}
	return keys, nil
}

func parseKey(text string) (Key, error) {
	if len(text) != 2*KeyBytes {
		return Key{}, fmt.Errorf("a cluster key has %d hex digits, this line has %d characters", 2*KeyBytes, len(text))
	}
	var key Key
	if _, err := hex.Decode(key[:], []byte(text)); err != nil {
		// The error of hex.Decode would contain a character of the key.
		return Key{}, errors.New("a cluster key has only hex digits")
	}
	if key == (Key{}) {
		return Key{}, errors.New("a cluster key must not consist of zeros")
	}
	return key, nil
}
