package session

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func mint(t testing.TB) Token {
	t.Helper()
	random := make([]byte, 42)
	for i := range random {
		random[i] = byte(i*37 + 11)
	}
	token := must.Get(Mint(bytes.NewReader(random), 1_700_000_000_123))(t)
	return token
}

func TestToken_RoundTrips(t *testing.T) {
	token := mint(t)
	if len(token.Reveal()) != TokenLen {
		t.Errorf("%d bytes, want %d", len(token.Reveal()), TokenLen)
	}
	back, err := ParseToken(token.Reveal())
	if err != nil || back != token {
		t.Fatalf("ParseToken: %v", err)
	}
	if !token.Hash().Matches(back.Secret) || token.Hash().Matches(Secret{}) {
		t.Error("the hash matches wrongly")
	}
	id, err := ParseID(token.ID.String())
	if err != nil || id != token.ID {
		t.Errorf("ParseID: %v, %v", id, err)
	}
}

func TestMint_ReportsRandomSourceError(t *testing.T) {
	for n := range 42 {
		if _, err := Mint(bytes.NewReader(make([]byte, n)), 0); err == nil {
			t.Fatalf("minted from %d random bytes", n)
		}
	}
}

func TestParseToken_RejectsMalformed(t *testing.T) {
	good := mint(t).Reveal()
	last := good[len(good)-1:]
	const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	unusedBits := good[:len(good)-1] + string(alphabet[strings.Index(alphabet, last)|1])
	if unusedBits == good {
		unusedBits = good[:len(good)-1] + string(alphabet[strings.Index(alphabet, last)^3])
	}
	for name, s := range map[string]string{
		"empty":            "",
		"cut":              good[:len(good)-1],
		"long":             good + "A",
		"huge":             strings.Repeat(good, 1000),
		"upper-case id":    good[:4] + strings.ToUpper(good[4:40]) + good[40:],
		"other prefix":     "hfk_" + good[4:],
		"quoted":           `"` + good + `"`,
		"NUL":              good[:50] + "\x00" + good[51:],
		"a line end":       good[:50] + "\n" + good[51:],
		"padding":          good[:len(good)-1] + "=",
		"standard base64":  good[:50] + "+" + good[51:],
		"unused bits set":  unusedBits,
		"no dot":           strings.Replace(good, ".", "-", 1),
		"another version":  good[:18] + "4" + good[19:],
		"dashes elsewhere": strings.Replace(good, "-", "0", 1),
	} {
		if _, err := ParseToken(s); !errors.Is(err, ErrSessionInvalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// If one byte of a token's text changes, the result must be invalid or another
// token.
func TestParseToken_EveryByteMatters(t *testing.T) {
	token := mint(t)
	good := []byte(token.Reveal())
	for at := range good {
		for c := range 256 {
			if byte(c) == good[at] {
				continue
			}
			changed := bytes.Clone(good)
			changed[at] = byte(c)
			if other, err := ParseToken(string(changed)); err == nil && (other == token || other.Reveal() != string(changed)) {
				t.Fatalf("%q reads as %q", changed, good)
			}
		}
	}
}

func TestToken_NeverPrintsSecret(t *testing.T) {
	token := mint(t)
	held := []any{token, &token, token.Secret, Created{Token: token}, []Token{token}, map[string]Secret{"k": token.Secret}}
	var log bytes.Buffer
	for _, h := range held {
		for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%d", "%x", "%X", "%b", "%o", "%c", "%U", "%t", "%08d", "%!"} {
			fmt.Fprintf(&log, verb+"\n", h)
		}
		slog.New(slog.NewJSONHandler(&log, nil)).Info("x", "held", h)
		slog.New(slog.NewTextHandler(&log, nil)).Info("x", "held", h)
		text := must.Get(json.Marshal(h))(t)
		log.Write(text)
	}
	_, revealed, _ := strings.Cut(token.Reveal(), ".")
	first := token.Secret[:4]
	shapes := []string{
		revealed, fmt.Sprintf("%x", first), fmt.Sprintf("%X", first), fmt.Sprint(first[0], first[1], first[2]),
		fmt.Sprintf("%#x, %#x", first[0], first[1]), fmt.Sprintf("%b %b", first[0], first[1]), fmt.Sprintf("%o %o", first[0], first[1]),
		base64.StdEncoding.EncodeToString(token.Secret[:]),
	}
	for _, shape := range shapes {
		if strings.Contains(log.String(), shape) {
			t.Errorf("the secret is printed as %q", shape)
		}
	}
	if !strings.Contains(log.String(), token.ID.String()) {
		t.Error("not even the id is printed")
	}
}

func TestParseID_AcceptsOnlyCanonicalUUIDv7(t *testing.T) {
	good := mint(t).ID.String()
	for name, s := range map[string]string{
		"empty":           "",
		"cut":             good[:35],
		"long":            good + "0",
		"upper case":      strings.ToUpper(good),
		"in braces":       "{" + good[1:35] + "}",
		"no dashes":       strings.ReplaceAll(good, "-", "") + "0000",
		"another version": good[:14] + "4" + good[15:],
		"another variant": good[:19] + "c" + good[20:],
		"not hexadecimal": "g" + good[1:],
		"a NUL":           good[:35] + "\x00",
		"the zero id":     ID{}.String(),
	} {
		if id, err := ParseID(s); !errors.Is(err, ErrInvalidRequest) || !id.IsZero() {
			t.Errorf("%s: %v, %v", name, id, err)
		}
	}
}

func TestMint_IDHasTimeAndVersionBits(t *testing.T) {
	for rand, want := range map[byte]string{0x00: "018bcfe5-687b-7000-8000-000000000000", 0xff: "018bcfe5-687b-7fff-bfff-ffffffffffff"} {
		token, err := Mint(bytes.NewReader(bytes.Repeat([]byte{rand}, 42)), 1_700_000_000_123)
		if err != nil || token.ID.String() != want {
			t.Errorf("%v, %v; want %s", token.ID, err, want)
		}
		text, err := token.ID.MarshalText()
		if err != nil || string(text) != want {
			t.Errorf("MarshalText: %s, %v", text, err)
		}
		if text, err = token.ID.AppendText([]byte("id ")); err != nil || string(text) != "id "+want {
			t.Errorf("AppendText: %s, %v", text, err)
		}
	}
}

func TestToken_ProofHasIDAndHash(t *testing.T) {
	token := mint(t)
	if p := token.Proof(); p.ID != token.ID || !p.Hash.Equal(token.Hash()) || p.Hash != sha256.Sum256(token.Secret[:]) {
		t.Errorf("%+v", p)
	}
}

func FuzzParseToken(f *testing.F) {
	f.Add(mint(f).Reveal())
	f.Add(strings.Repeat("-", TokenLen))
	f.Fuzz(func(t *testing.T, s string) {
		token, err := ParseToken(s)
		if err == nil && token.Reveal() != s {
			t.Fatalf("%q has a second spelling", s)
		}
	})
}

// The tests of the client libraries use the same table of cases.
func TestFindID_AcceptsPastedText(t *testing.T) {
	raw := must.Get(os.ReadFile("../client/testdata/pasted.json"))(t)
	var table struct{ Sessions []struct{ Text, ID string } }
	if err := json.Unmarshal(raw, &table); err != nil || len(table.Sessions) == 0 {
		t.Fatalf("%d cases, %v", len(table.Sessions), err)
	}
	for _, c := range table.Sessions {
		switch found, err := FindID(c.Text); {
		case c.ID == "" && (!errors.Is(err, ErrInvalidRequest) || !found.IsZero()):
			t.Errorf("%q: found %v, %v", c.Text, found, err)
		case c.ID != "" && (err != nil || found.String() != c.ID):
			t.Errorf("%q: found %v, %v; want %s", c.Text, found, err, c.ID)
		}
	}
}
