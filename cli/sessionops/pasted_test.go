package sessionops

import (
	"io"
	"strings"
	"testing"
)

const psqlTable = " id |      email\n----+-----------------\n  7 | ada@example.com\n(1 row)\n"

func TestReadAddresses_ListsOfMailPrograms(t *testing.T) {
	for text, want := range map[string]string{
		"ada@example.com":                          "ada@example.com",
		"Ada <a@x>; Bob <b@x>;":                    "a@x b@x",
		`"Lovelace; Ada" <a@x>, b@x`:               "a@x b@x",
		"Lovelace, Ada <a@x>; Müller, Bob <b@x>":   "a@x b@x",
		"Ada (Sales, EU) <mailto:a@x>":             "a@x",
		`"b@x" <a@x>; c@x <a@x>; "<d@x>" <a@x>`:    "a@x",
		"a@x\r\n\r\n\"b@x\"\r\n\u00a0o'neil@x\r\n": "a@x b@x o'neil@x",
		"Ada <a@x>; Bob":                           "isn't one email address",
		"Ada <a@x> Bob <b@x>":                      "isn't one email address",
		`"a@x", Bob <b@x>`:                         "a@x b@x",
		`Bob <b@x>; "a@x","c@x"`:                   "a@x b@x c@x",
		"a@x\rBob <b@x>":                           "a@x b@x",
		`"Ada <a@x>", Bob <b@x>`:                   "isn't one email address",
		`Ada (a@x), Bob <b@x>`:                     "isn't one email address",
		`"a@x" "Bob" <b@x>`:                        "isn't one email address",
		"a@x\tBob <b@x>":                           "isn't one email address",
		"Ada,; Bob <b@x>":                          "isn't one email address",
		"Bob, a@x":                                 "isn't one email address",
		";":                                        "takes 1 to 1000",
		psqlTable:                                  "psql -At",
	} {
		for _, arg := range []string{text, "-"} {
			got, err := ReadAddresses(arg, strings.NewReader(text), io.Discard)
			if err == nil && strings.Join(got, " ") != want || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%q: got %q and %v, want %s", text, got, err, want)
			}
		}
	}
}

func TestReadAddresses_WarnsIfNameMayBeAnotherPerson(t *testing.T) {
	for text, warns := range map[string]bool{
		"Bob, Ada <a@x>": true, "ba@x <a@x>": true, "Bob b@x Ada <a@x>": true, `"Bob <b@x>, "Ada" <a@x>`: true,
		`"Lovelace, Ada" <a@x>`: false, `"'A@x'" <a@x>`: false, "Ada (a@x) <a@x>": false, "a@x (Ada) <a@x>": false,
	} {
		var said strings.Builder
		got, err := ReadAddresses(text, nil, &said)
		if err != nil || strings.Join(got, " ") != "a@x" || (said.Len() > 0) != warns {
			t.Errorf("%q: got %q and %v, with the warning %q", text, got, err, said.String())
		}
	}
}

func TestExplainPaste_OnlyTablesAndLists(t *testing.T) {
	for text, want := range map[string]string{
		psqlTable: "psql -At", " user_id\n---------\n ada\n(1 row)": "psql -At", "Ada <a@x>; Bob <b@x>": "--email",
		"a@x\nb@x": "", "ada\nbob": "", "cn=ada,dc=example": "", "-": "",
	} {
		var said strings.Builder
		if explainPaste(&said, strings.Split(text, "\n"), "use --email"); !strings.Contains(said.String(), want) || want == "" && said.Len() > 0 {
			t.Errorf("%q: got %q, want %q", text, said.String(), want)
		}
	}
}
