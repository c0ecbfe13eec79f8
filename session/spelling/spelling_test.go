package spelling

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestFold_IgnoresCaseAccentsAndSpaces(t *testing.T) {
	for _, c := range []struct {
		a, b  string
		alike bool
	}{
		{"ada@example.com", "Ada@Example.COM", true},
		{"jos\u00e9", "jose\u0301", true}, // composed and decomposed
		{"jos\u00e9", "Jose", true},
		{"\u1ed9", "o", true}, // with two accents
		{"ada", " a\u00a0d\u200ba\ufeff", true},
		{"ada", "a\u00add\u034fa\ufe0f", true},
		{"strasse", "STRA\u1e9eE", true},
		{"\u0130stanbul", "istanbul", true},
		{"\uff21da", "ada", true}, // a full-width letter
		{"\ud55c", "\u1112\u1161\u11ab", true},
		{"\u03a3\u03af\u03c3\u03c5\u03c6\u03bf\u03c2", "\u03c3\u03b9\u03c3\u03c5\u03c6\u03bf\u03c3", true}, // Greek, with a final sigma
		{"ada", "ad", false},
		{"ada-1", "ada1", false},
		{"\u0915\u0941", "\u0915", false}, // a vowel sign is no accent
		{"\u304c", "\u304b", false},       // ga and ka
	} {
		if got := Fold(c.a) == Fold(c.b); got != c.alike {
			t.Errorf("%+q and %+q look alike: %t, want %t (%+q, %+q)", c.a, c.b, got, c.alike, Fold(c.a), Fold(c.b))
		}
	}
	if got := Alike("n1", []string{"N1", "n1", "n2", "n 1"}); !slices.Equal(got, []string{"N1", "n 1"}) {
		t.Errorf("like n1 look %q", got)
	}
}

// Unicode's tables allocate for every letter, so allocations show whether Fold has consulted them.
func TestFold_CyrillicCostsNoMoreThanASCII(t *testing.T) {
	allocations := func(text string) float64 { return testing.AllocsPerRun(10, func() { Fold(text) }) }
	if got, want := allocations("Анна Иванова"), allocations("Anna Ivanova"); got > want {
		t.Errorf("%v allocations, want %v", got, want)
	}
	rival := string('Ж' + rune(len(foldings))) // it has the same slot in the cache
	if got, want := Fold("Ж"+rival+"Ж"), "ж"+rival+"ж"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// find returns the ids that a search finds, and how many ids it has looked at.
func find(s Search, ids []string) (found []string, read int) {
	for at := 0; at < len(ids); read++ {
		next := s.Next(ids[at])
		if next == ids[at] {
			found = append(found, next)
			next += "\x00"
		}
		at, _ = slices.BinarySearch(ids, next)
	}
	return found, read
}

func TestSearch_FindsAllMatchesWithFewReads(t *testing.T) {
	ids := []string{
		"", " ada", "ADA", "A\u0301da", "Ada", "Ada ", "Adam", "ada", "ada lovelace", "ada\u200b", "ad\u00e1", "\u00c1da", "\u200bada", "\ufeffada",
		"stra\u00dfe", "strass", "strasse", "\u6f22", "\U0010ffff",
	}
	for i := range 10_000 {
		ids = append(ids, fmt.Sprintf("user-%05d@example.com", i), fmt.Sprintf("%x", i*7919), string(rune(0x4e00+i%500)))
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	folded := make([]string, len(ids))
	for i, id := range ids {
		folded[i] = Fold(id)
	}
	for _, text := range []string{"ada", "\u00c1DA ", "adam", "stras", "STRASSE", "user-00042@Example.com", "USER-0004", "nobody", "\u6f22", "\u4e05", "\U0010ffff"} {
		for _, whole := range []bool{true, false} {
			var want []string
			for i, id := range ids {
				if folded[i] == Fold(text) || !whole && strings.HasPrefix(folded[i], Fold(text)) {
					want = append(want, id)
				}
			}
			got, read := find(NewSearch(text, whole), ids)
			if !slices.Equal(got, want) {
				t.Errorf("%+q, whole %t: found %+q, want %+q", text, whole, got, want)
			}
			if most := 60 + len(want); read > most {
				t.Errorf("%+q, whole %t: read %d of %d ids", text, whole, read, len(ids))
			}
		}
	}
}

func TestAlike_KeepsLettersWithAStrokeApart(t *testing.T) {
	if alike := Alike("soren", []string{"søren"}); alike != nil || !Contains("søren", Plain("SOREN")) {
		t.Errorf("got %v, but only a search may find it", alike)
	}
}
