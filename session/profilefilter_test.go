package session

import "testing"

func TestEqualFoldASCII_FoldsOnlyASCIILetters(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{"Ada@Example.com", "aDA@example.COM"}: true,
		{"Éz", "ÉZ"}:                           true,
		{"", ""}:                               true,
		{"ada", "adam"}:                        false,
		{"É", "é"}:                             false,
		{"@[", "`{"}:                           false, // these differ in the same bit as A and a
		{"\u212aim", "kim"}:                    false,
		{"\u212ass", "k\u017f\u017f"}:          false, // the same length, and the same for strings.EqualFold
	} {
		if EqualFoldASCII(pair[0], pair[1]) != want || EqualFoldASCII(pair[1], pair[0]) != want {
			t.Errorf("%q: want %t", pair, want)
		}
	}
}
