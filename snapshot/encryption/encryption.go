// Package encryption encrypts archives to age public keys and decrypts them, in the format of https://age-encryption.org/v1. So the
// program age opens them, too.
package encryption

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"filippo.io/age"
	"filippo.io/age/armor"

	"github.com/holdfastdb/holdfast/snapshot"
	"github.com/holdfastdb/holdfast/storage/textfile"
)

const (
	// Suffix ends the names of encrypted archives.
	Suffix = ".age"
	// MaxRecipients limits the public keys of one archive.
	MaxRecipients = 100

	maxKeyFileBytes = 1 << 20
	privatePrefix   = "AGE-SECRET-KEY-"
)

// Recipients are public keys. Each of their private keys opens an archive.
type Recipients []age.Recipient

// ParseRecipients parses public keys, age1…. Any other entry is the path of a file with one on each line, or - for standard input.
func ParseRecipients(entries []string) (all Recipients, err error) {
	for _, entry := range entries {
		text := []byte(entry)
		isKey := strings.HasPrefix(entry, "age1") && !strings.ContainsAny(entry, "./") || strings.HasPrefix(strings.ToUpper(entry), privatePrefix)
		if strings.HasPrefix(entry, "ssh-") && strings.Contains(entry, " ") {
			return nil, errors.New("SSH keys aren't supported: create a key with age-keygen")
		}
		if !isKey {
			if text, err = readKeyFile(entry); err != nil {
				return nil, fmt.Errorf("expected an age public key (age1…), or a file with such keys: %w", err)
			}
		}
		if bytes.Contains(bytes.ToUpper(text), []byte(privatePrefix)) {
			return nil, errors.New("this is a private key, which doesn't belong here: age-keygen -y FILE prints its public key")
		}
		//lint:ignore SA1019 Operators already have X25519 keys.
		keys, err := age.ParseRecipients(bytes.NewReader(textfile.BareKeys(text)))
		if hidden := textfile.OnlyInComment(text, publicKey); hidden != nil {
			err = hidden
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", entry, err)
		}
		all = append(all, keys...)
	}
	if len(all) > MaxRecipients {
		return nil, fmt.Errorf("%d public keys are too many: the limit is %d", len(all), MaxRecipients)
	}
	if len(all) > 0 {
		_, err = age.Encrypt(io.Discard, all...) // post-quantum keys can't be mixed with others
	}
	return all, err
}

func readKeyFile(path string) ([]byte, error) {
	if path == "-" {
		return textfile.ReadFrom(os.Stdin, maxKeyFileBytes)
	}
	return textfile.Read(path, maxKeyFileBytes)
}

// Encrypt returns a writer that encrypts to w, or only passes data on if there are no recipients. The result can't be decrypted
// until the writer is closed, so don't close it after an error.
func (r Recipients) Encrypt(w io.Writer) (io.WriteCloser, error) {
	if len(r) == 0 {
		return plain{w}, nil
	}
	return age.Encrypt(w, r...)
}

type plain struct{ io.Writer }

func (plain) Close() error { return nil }

// Identities are private keys.
type Identities []age.Identity

// ReadIdentities reads files from age-keygen. The path - stands for standard input.
func ReadIdentities(paths []string) (all Identities, err error) {
	for _, path := range paths {
		if strings.HasPrefix(strings.ToUpper(filepath.Base(path)), privatePrefix) {
			return nil, errors.New("expected the path of a file, not the private key itself, which other users can see in a command line")
		}
		text, err := readKeyFile(path)
		if err != nil {
			return nil, err
		}
		if snapshot.IsEncrypted(text) {
			return nil, fmt.Errorf("%s is encrypted itself: pass it on with age -d %[1]s | holdfast … --identity -", path)
		}
		keys, err := findIdentities(string(text))
		if err != nil {
			return nil, fmt.Errorf("%s %w", path, err)
		}
		all = append(all, keys...)
	}
	return all, nil
}

var (
	publicKey  = regexp.MustCompile(`age1[0-9a-z]{58}`)
	privateKey = regexp.MustCompile(privatePrefix + `(PQ-)?[0-9A-Z]*`)
)

// findIdentities returns the private keys in a text, whatever surrounds them, such as a note from a password manager. A key has a
// checksum, so other text can't be mistaken for one. Errors never contain any of the text.
func findIdentities(text string) (all Identities, err error) {
	text = strings.ToUpper(text)
	damaged := 0
	for i, line := range strings.Split(text, "\n") {
		for _, found := range privateKey.FindAllString(line, -1) {
			keys, err := age.ParseIdentities(strings.NewReader(found))
			all = append(all, keys...)
			isComment := strings.HasPrefix(strings.TrimSpace(line), "#")
			if err != nil && !isComment && found != privatePrefix {
				return nil, damagedKey(i + 1)
			}
			if err != nil {
				damaged = i + 1
			}
		}
	}
	switch {
	case len(all) > 0:
		return all, nil
	case damaged > 0:
		return nil, damagedKey(damaged)
	case strings.Contains(text, "AGE-PLUGIN-"), strings.Contains(text, "PRIVATE KEY-----"):
		return nil, errors.New("has an SSH, TLS, or plugin key, which isn't supported: use the file from age-keygen")
	}
	return nil, fmt.Errorf("has no age private key (%s…)", privatePrefix)
}

func damagedKey(line int) error {
	return fmt.Errorf("has an incomplete or mistyped private key in line %d: copy the whole key, on one line", line)
}

// The errors of an archive that can't be opened for lack of its key.
var (
	ErrNoKey    = errors.New("the backup is encrypted: add --identity with the file that has its private key")
	ErrWrongKey = errors.New("the backup is encrypted to other keys than those of --identity")
)

// Decrypt returns the plain archive, whether or not r is encrypted.
func (ids Identities) Decrypt(r io.Reader) (archive io.Reader, encrypted bool, err error) {
	in := bufio.NewReaderSize(r, 1<<20)
	head, _ := in.Peek(len(armor.Header)) // the next read reports an error
	switch {
	case !snapshot.IsEncrypted(head):
		return in, false, nil
	case len(ids) == 0:
		return nil, true, ErrNoKey
	}
	if archive = in; string(head) == armor.Header {
		archive = armor.NewReader(in)
	}
	archive, err = age.Decrypt(archive, ids...)
	if _, wrong := errors.AsType[*age.NoIdentityMatchError](err); wrong {
		return nil, true, ErrWrongKey
	}
	return archive, true, err
}
