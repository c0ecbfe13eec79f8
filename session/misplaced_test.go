package session

import (
	"strings"
	"testing"
)

func TestNoCredential_TellsCredentialsFromIDs(t *testing.T) {
	const id, jwt = "0199aaaa-0000-7000-8000-00000000000a", "eyJhbGciOiJFZERTQSJ9.eyJzdWIiOiJhZGEiLCJleHAiOjF9.c2ln"
	secret := strings.Repeat("s", secretTextLen)
	for _, credential := range []string{"hfs_" + id + "." + secret, "hfs_" + id + "." + secret[:20], id + "." + secret, "hfk_" + secret, "hfo_" + secret, "hfk_+/" + secret[2:], jwt} {
		for _, text := range []string{credential, "Bearer " + credential, `"` + credential + `",`, "holdfast=" + credential + "; Path=/"} {
			if err := NoCredential("user_id", text); CodeOf(err) != CodeInvalidRequest || strings.Contains(err.Error(), credential) {
				t.Errorf("%s: %v", text, err)
			}
		}
	}
	for _, user := range []string{"", "hfk_ada", id, id + "." + id, id + ".ada.lovelace@example.com", "Ahfk_" + secret, "eyJane.eyre@" + secret + ".example"} {
		if err := NoCredential("user_id", user); err != nil {
			t.Errorf("%s: %v", user, err)
		}
	}
}
