//lint:file-ignore SA1019 Backups must keep working with X25519 keys.

package encryption

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/armor"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func write(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	must.Do(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestDecrypt_OpensWithAnyRecipientsKey(t *testing.T) {
	first, second, other := must.Get(age.GenerateX25519Identity())(t), must.Get(age.GenerateX25519Identity())(t), must.Get(age.GenerateX25519Identity())(t)
	fromWindows := write(t, "\ufeff# the team\r\n"+second.Recipient().String()+"\r\n")
	to := must.Get(ParseRecipients([]string{first.Recipient().String(), fromWindows}))(t)
	for _, ascii := range []bool{false, true} {
		var file bytes.Buffer
		outer := io.WriteCloser(plain{&file})
		if ascii {
			outer = armor.NewWriter(&file)
		}
		w := must.Get(to.Encrypt(outer))(t)
		must.Get(io.WriteString(w, "content"))(t)
		must.Do(t, errors.Join(w.Close(), outer.Close()))
		for key, want := range map[*age.X25519Identity]error{first: nil, second: nil, other: ErrWrongKey, nil: ErrNoKey} {
			var keys Identities
			if key != nil {
				keys = must.Get(ReadIdentities([]string{write(t, "# created today\r\n"+key.String()+"\r\n")}))(t)
			}
			r, encrypted, err := keys.Decrypt(bytes.NewReader(file.Bytes()))
			if !errors.Is(err, want) || !encrypted || err == nil && string(must.Get(io.ReadAll(r))(t)) != "content" {
				t.Errorf("ASCII %t: encrypted %t, error %v, want %v", ascii, encrypted, err, want)
			}
		}
	}
}

func TestKeys_MistakesAreExplainedWithoutShowingTheSecret(t *testing.T) {
	key := must.Get(age.GenerateX25519Identity())(t)
	recipients := func(entry string) error { _, err := ParseRecipients([]string{entry}); return err }
	identities := func(entry string) error { _, err := ReadIdentities([]string{entry}); return err }
	for _, c := range []struct {
		err  error
		want string
	}{
		{recipients(key.String()), "age-keygen -y"},
		{recipients(write(t, key.String())), "age-keygen -y"},
		{recipients("ssh-ed25519 AAAA"), "SSH keys"},
		{recipients("missing.txt"), "expected an age public key"},
		{recipients(key.Recipient().String()[:40]), "age1"},
		{identities(key.String()), "the path of a file"},
		{identities(write(t, key.Recipient().String())), "has no age private key"},
		{identities(write(t, "My key:\n"+key.String()[:50]+"\n"+key.String()[50:])), "private key in line 2"},
		{identities(write(t, "AGE-PLUGIN-YUBIKEY-1ABC")), "isn't supported"},
		{recipients(write(t, "# public key: "+key.Recipient().String())), "line 1: the key is in a comment"},
		{identities(write(t, "age-encryption.org/v1\n")), "--identity -"},
	} {
		if c.err == nil || !strings.Contains(c.err.Error(), c.want) || strings.Contains(c.err.Error(), key.String()) {
			t.Errorf("error %v, want %q", c.err, c.want)
		}
	}
}

func TestReadIdentities_FindsKeyInOtherText(t *testing.T) {
	key := must.Get(age.GenerateX25519Identity())(t).String()
	for _, text := range []string{
		"Backup key (don't lose it)\nKEY\nThanks, Ada", "The key is KEY.", `{"key": "# created today\nKEY\n"}`, "```\nKEY\n```",
		"# created: today # public key: age1x KEY", "It begins with AGE-SECRET-KEY-:\nKEY.", "> " + strings.ToLower(key),
	} {
		text = strings.NewReplacer("SECRET-KEY", "SECRET-KEY", "KEY", key).Replace(text)
		keys, err := ReadIdentities([]string{write(t, text)})
		if err != nil || len(keys) != 1 || keys[0].(*age.X25519Identity).String() != key {
			t.Errorf("%q: %d keys, %v", text, len(keys), err)
		}
	}
}
