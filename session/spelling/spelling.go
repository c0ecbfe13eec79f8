// Package spelling finds ids that look like another one. Ids are compared byte by byte, but people type what they see: they
// leave out capitals and accents, and copy invisible characters. So a command that finds nothing uses this package to name
// the id that was meant. Nothing may treat two such ids as the same.
package spelling

import (
	"bytes"
	"strings"
	"sync/atomic"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// Fold returns a text without case, accents, blanks and invisible characters. Two ids look alike if Fold returns the same
// for both.
func Fold(text string) string {
	var folded strings.Builder
	folded.Grow(len(text))
	for _, letter := range text {
		folded.WriteString(fold(letter))
	}
	return folded.String()
}

// plainLetters replaces the folded letters that Unicode doesn't split into an ASCII letter and an accent.
var plainLetters = strings.NewReplacer("ı", "i", "ł", "l", "ø", "o", "đ", "d", "ð", "d", "ħ", "h", "ŧ", "t", "æ", "ae", "œ", "oe", "þ", "th")

// Plain is like Fold, but also spells letters such as ø as people type them on an English keyboard.
func Plain(text string) string { return plainLetters.Replace(Fold(text)) }

// Contains reports whether a part of the text looks like the wanted one, which is a result of Plain. A search calls it for every
// session, so it allocates nothing for ordinary texts.
func Contains(text, wanted string) bool {
	if wanted == "" {
		return true
	}
	plain := make([]byte, 0, 128)
	for _, letter := range text {
		if ' ' < letter && letter < '\x7f' {
			plain = append(plain, ascii[letter])
		} else {
			plain = append(plain, foldingOf(letter).plain...)
		}
	}
	return bytes.Contains(plain, []byte(wanted))
}

// Alike returns those of the given ids that look like the wanted one, except for this one itself.
func Alike(wanted string, ids []string) (alike []string) {
	folded := Fold(wanted)
	for _, id := range ids {
		if id != wanted && Fold(id) == folded {
			alike = append(alike, id)
		}
	}
	return alike
}

// ascii has the folded form of each ASCII character at the position of the character.
var ascii = strings.ToLower(func() string {
	var all [utf8.RuneSelf]byte
	for i := range all {
		all[i] = byte(i)
	}
	return string(all[:])
}())

// foldings caches the folded forms of letters, because Unicode's tables are slow, and searches fold under the table's lock.
var foldings [1 << 14]atomic.Pointer[folding]

type folding struct {
	letter        rune
	folded, plain string
}

func fold(letter rune) string { return foldingOf(letter).folded }

func foldingOf(letter rune) *folding {
	slot := &foldings[int(letter)%len(foldings)]
	if known := slot.Load(); known != nil && known.letter == letter {
		return known
	}
	visible := strings.Map(func(part rune) rune {
		if isInvisible(part) || isAccent(part) {
			return -1
		}
		return part
	}, norm.NFKD.String(string(letter)))
	folded := cases.Fold().String(visible)
	found := &folding{letter, folded, plainLetters.Replace(folded)}
	slot.Store(found)
	return found
}

func isInvisible(r rune) bool {
	return unicode.IsSpace(r) || !unicode.IsGraphic(r) || unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector)
}

// isAccent reports whether a character is a mark above or below a letter. The vowel signs of Indic scripts, Thai, Hebrew and
// Arabic are none: their combining classes are lower.
func isAccent(r rune) bool { return norm.NFD.PropertiesString(string(r)).CCC() >= 200 }

// Search finds the ids that look like a text in a list that is sorted by bytes, without reading the whole list.
type Search struct {
	folded string
	whole  bool
}

// No letter between these two looks like another one. Thousands of them can begin the ids of a cluster, so a search skips them.
const firstIdeograph, lastIdeograph = '\u4e00', '\u9fff'

// NewSearch returns a search for the ids that look like the text. Unless whole is set, it also finds longer ids that begin
// like the text.
func NewSearch(text string, whole bool) Search { return Search{Fold(text), whole} }

// Next returns the given id if the search finds it. Otherwise it returns a greater text: no id between the two is found.
// A caller continues there, and so skips most of the list.
func (s Search) Next(id string) string {
	rest := s.folded
	for at, letter := range id {
		left, fits := s.accept(rest, letter)
		switch {
		case fits:
			rest = left
		case letter < utf8.RuneSelf:
			return s.first(id[:at], letter+1, rest)
		case letter >= firstIdeograph && letter <= lastIdeograph:
			wanted, _ := utf8.DecodeRuneInString(rest)
			if wanted <= letter || wanted > lastIdeograph {
				wanted = lastIdeograph + 1
			}
			return id[:at] + string(wanted)
		default:
			return id[:at] + string(letter) + "\xff" // no id contains this byte
		}
	}
	if rest == "" {
		return id
	}
	return s.first(id, ' ', rest)
}

// accept compares the next letter of an id with the rest of the wanted text. It returns what is then left of the text.
func (s Search) accept(rest string, letter rune) (left string, fits bool) {
	folded := fold(letter)
	if left, fits = strings.CutPrefix(rest, folded); !fits && !s.whole {
		return "", strings.HasPrefix(folded, rest) // such as ß, of which the text has only an s
	}
	return left, fits
}

// first returns the beginning and the first letter from the given one on that may follow there.
func (s Search) first(beginning string, letter rune, rest string) string {
	for ; letter < utf8.RuneSelf; letter++ {
		if _, fits := s.accept(rest, letter); fits {
			break
		}
	}
	return beginning + string(letter)
}
