// Package settings reads what operators configure: flags, HOLDFAST_ environment variables and a YAML file. Each kind of
// value (a duration, a size, a switch, a list, a path) has one parser, wherever its text comes from.
//
// The package does not know what a setting is for, and it checks no ranges: the package that uses the value does.
//
// Every flag is declared here, and every parser gets the text as the operator wrote it: "role, plan", "7 days", "64MiB", "007".
// Separate readers would disagree about such text, and a protected key with a leading space would protect nothing. Libraries such
// as koanf are unsuitable because they lose the text of numbers. Durations have no default unit, because 30 means seconds to some
// people and minutes to others.
//
// Docker keeps the quotes in an --env-file, while shells and systemd remove them, so each variable loses one pair of quotes around
// its value. The function quotedGroups handles the one ambiguous case.
package settings

import (
	"errors"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/pflag"
)

// Flags declares the settings of one command and sets their values. Its methods that declare a setting work like those of
// pflag.FlagSet.
type Flags struct {
	set *pflag.FlagSet
	// paths contains a function for each setting that names files or directories. The function returns pointers to the
	// setting's values. Parse resolves these paths after it has read all sources.
	paths map[string]func() []*string
	// needValue contains the remedy for each setting that must not be empty.
	needValue map[string]string
	// flagOnly contains the settings that have no environment variable.
	flagOnly map[string]bool

	selectsPerson func(args []string) bool // see AllowEmptyLimits
}

// Of returns a Flags that declares its settings in the given pflag.FlagSet.
func Of(set *pflag.FlagSet) *Flags {
	return &Flags{
		set: set, paths: make(map[string]func() []*string), needValue: make(map[string]string),
		flagOnly: make(map[string]bool),
	}
}

// value is a setting of one kind. It implements pflag.Value.
type value[T any] struct {
	target *T
	// kind is the name of the type in pflag, which formats the help accordingly.
	kind  string
	parse func(text string) (T, error)
	// format formats the default for the help, which omits an empty text and 0.
	format func(T) string
}

func (v *value[T]) Set(text string) error {
	parsed, err := v.parse(text)
	if err == nil {
		*v.target = parsed
	}
	return err
}

func (v *value[T]) Type() string   { return v.kind }
func (v *value[T]) String() string { return v.format(*v.target) }

func declare[T any](f *Flags, v value[T], name, shorthand string, def T, usage string) {
	*v.target = def
	f.set.VarP(&v, name, shorthand, usage)
}

// StringVar declares a text setting. White space and quotes around the text are removed.
func (f *Flags) StringVar(p *string, name, def, usage string) {
	read := func(text string) (string, error) { return clean(text), nil }
	declare(f, value[string]{p, "string", read, identity}, name, "", def, usage)
}

// IDVar declares a text setting that can't contain a blank, so a comment after it is unambiguous, and is removed.
func (f *Flags) IDVar(p *string, name, def, usage string) {
	f.commentedVar(p, comment, name, def, usage)
}

// LabelVar is IDVar for a text in which # may begin a number, as in "rack #1".
func (f *Flags) LabelVar(p *string, name, usage string) {
	f.commentedVar(p, wordComment, name, "", usage)
}

func (f *Flags) commentedVar(p *string, comment *regexp.Regexp, name, def, usage string) {
	read := func(text string) (string, error) { return clean(comment.ReplaceAllString(text, "")), nil }
	declare(f, value[string]{p, "string", read, identity}, name, "", def, usage)
}

// ExactVar declares a text setting that is used exactly as given, such as a user id. Only a variable loses the quotes around it.
func (f *Flags) ExactVar(p *string, name, def, usage string) {
	read := func(text string) (string, error) { return text, nil }
	declare(f, value[string]{p, "string", read, identity}, name, "", def, usage)
}

// LimitVar declares a text setting that limits something, such as to a tenant. Like ExactVar it uses the text as given, but it
// rejects an empty one: with --tenant "$TENANT" and an unset variable, there would be no limit.
func (f *Flags) LimitVar(p *string, name, usage string) {
	declare(f, value[string]{p, "string", readOnce(p), identity}, name, "", "", usage)
	f.MarkLimits(name)
}

// readOnce reads a text as given. It rejects a second, different one, because the command would ignore the first.
func readOnce(p *string) func(string) (string, error) {
	return func(text string) (string, error) {
		if *p != "" && *p != text {
			return "", errors.New("pass this flag only once")
		}
		return text, nil
	}
}

// MarkLimits makes settings of other kinds reject an empty value, as LimitVar does.
func (f *Flags) MarkLimits(names ...string) {
	for _, name := range names {
		f.RejectEmpty(name, "omit the flag if you want no limit")
	}
}

// AllowEmptyLimits accepts empty filters whenever selectsPerson reports true. An empty filter then can't match other people,
// except for the tenant, so that flag still needs a value. Use it only for commands that change nothing.
func (f *Flags) AllowEmptyLimits(selectsPerson func(args []string) bool) {
	f.selectsPerson = selectsPerson
}

// TargetVar declares a text that selects whom a command affects. It must not be empty, and has no variable: one that was set for
// another command, such as HOLDFAST_NAME for a new key, would select somebody else.
func (f *Flags) TargetVar(p *string, name, usage string) {
	declare(f, value[string]{p, "string", readOnce(p), identity}, name, "", "", usage+"; has no environment variable")
	f.RejectEmpty(name, "give it a value, or omit the flag")
	f.flagOnly[name] = true
}

// RejectEmpty makes an empty flag or variable an error. Use it where a warning would come too late, for example after a
// backup was written in plain text.
func (f *Flags) RejectEmpty(name, remedy string) { f.needValue[name] = remedy }

// WordVar declares a setting whose value is one of a few words. The word's case does not matter. The caller checks that
// the word is allowed.
func (f *Flags) WordVar(p *string, name, def, usage string) { f.WordVarP(p, name, "", def, usage) }

// WordVarP is WordVar with a shorthand.
func (f *Flags) WordVarP(p *string, name, shorthand, def, usage string) {
	read := func(text string) (string, error) { return word(clean(text)), nil }
	declare(f, value[string]{p, "string", read, identity}, name, shorthand, def, usage)
}

// PathVar declares a setting that names a file or directory. A leading ~ means the home directory.
func (f *Flags) PathVar(p *string, name, def, usage string) {
	f.StringVar(p, name, def, usage)
	f.paths[name] = func() []*string { return []*string{p} }
}

// BoolVar declares a switch, given as --name or --name=no.
func (f *Flags) BoolVar(p *bool, name string, def bool, usage string) {
	f.BoolVarP(p, name, "", def, usage)
}

// BoolVarP is BoolVar with a shorthand.
func (f *Flags) BoolVarP(p *bool, name, shorthand string, def bool, usage string) {
	declare(f, value[bool]{p, "bool", parseSwitch, strconv.FormatBool}, name, shorthand, def, usage)
	f.set.Lookup(name).NoOptDefVal = "true"
}

// IntVar declares a whole number.
func (f *Flags) IntVar(p *int, name string, def int, usage string) {
	read := func(text string) (int, error) {
		n, err := parseWhole(clean(text))
		return int(n), err
	}
	declare(f, value[int]{p, "int", read, strconv.Itoa}, name, "", def, usage)
}

// SizeVar declares a number of bytes, which may have a unit: 67108864 or 64MiB.
func (f *Flags) SizeVar(p *int64, name string, def int64, usage string) {
	format := func(n int64) string { return strconv.FormatInt(n, 10) }
	declare(f, value[int64]{p, "int64", ParseSize, format}, name, "", def, usage)
}

// Float64Var declares a number.
func (f *Flags) Float64Var(p *float64, name string, def float64, usage string) {
	format := func(n float64) string { return strconv.FormatFloat(n, 'g', -1, 64) }
	declare(f, value[float64]{p, "float64", parseNumber, format}, name, "", def, usage)
}

// DurationVar declares a duration, such as 1h30m or "7 days".
func (f *Flags) DurationVar(p *time.Duration, name string, def time.Duration, usage string) {
	format := func(d time.Duration) string {
		if d == 0 {
			return "" // the help omits an empty default
		}
		return d.String()
	}
	declare(f, value[time.Duration]{p, "duration", ParseDuration, format}, name, "", def, usage)
}

// StringSliceVar declares a list. Empty entries are left out.
func (f *Flags) StringSliceVar(p *[]string, name string, def []string, usage string) {
	*p = def
	f.set.Var(&list{target: p}, name, usage)
}

// IDsVar is like StringSliceVar, but removes comments. A comma in one would otherwise add an entry.
func (f *Flags) IDsVar(p *[]string, name, usage string) {
	f.set.Var(&list{target: p, ids: true}, name, usage)
}

// GroupsVar declares a list whose entries often contain commas, such as the names of LDAP groups. Quotes around the whole text
// make it one entry. In a variable, where Docker may have left them, quotedGroups decides.
func (f *Flags) GroupsVar(p *[]string, name, usage string) {
	f.set.Var(&list{target: p, groups: true}, name, usage)
}

// NamesOrFilesVar is like NamesVar, but never splits the path of an existing file.
func (f *Flags) NamesOrFilesVar(p *[]string, name, usage string) {
	*p = nil
	f.set.Var(&list{target: p, names: true, files: true}, name, usage)
}

// NamesVar declares a list of entries without white space, such as addresses. White space separates them, as commas do.
func (f *Flags) NamesVar(p *[]string, name string, def []string, usage string) {
	*p = def
	f.set.Var(&list{target: p, names: true}, name, usage)
}

// PositionalVar declares a list whose entries belong to those of another list by their position: the first --jwt-jwks-url
// belongs to the first --jwt-issuer. So empty entries are kept.
func (f *Flags) PositionalVar(p *[]string, name string, usage string) {
	f.set.Var(&list{target: p, positional: true}, name, usage)
}

// PositionalPathsVar is PositionalVar for names of files or directories.
func (f *Flags) PositionalPathsVar(p *[]string, name string, usage string) {
	f.set.Var(&list{target: p, positional: true}, name, usage)
	f.paths[name] = func() []*string {
		paths := make([]*string, len(*p))
		for i := range *p {
			paths[i] = &(*p)[i]
		}
		return paths
	}
}

// WordsVar declares a list of words. Their case does not matter.
func (f *Flags) WordsVar(p *[]string, name string, def []string, usage string) {
	*p = def
	f.set.Var(&list{target: p, names: true, words: true}, name, usage)
}

// Describe replaces the usage text of a setting that shared code has declared.
func (f *Flags) Describe(name, usage string) { f.set.Lookup(name).Usage = usage }

// IsPath reports whether a setting names files or directories.
func (f *Flags) IsPath(name string) bool { return f.paths[name] != nil }

// Awaiting returns the name of the setting whose value follows the given argument, or "" if no value follows. After
// "--node-id" it is node-id.
func (f *Flags) Awaiting(arg string) string {
	if flag := f.lookup(arg); flag != nil && flag.NoOptDefVal == "" {
		return flag.Name
	}
	return ""
}

// identity is the format function of text settings.
func identity(text string) string { return text }

// list is a setting with several values. It implements pflag.Value. A flag that is given several times appends to the
// list.
type list struct {
	target     *[]string
	positional bool     // keep empty entries, because the positions of the entries matter
	names      bool     // white space separates entries, as commas do
	ids        bool     // a # after a blank begins a comment, unless quotes may protect it
	files      bool     // the path of an existing file is one entry, whatever it contains
	groups     bool     // quotes around the whole text make it one entry
	words      bool     // the entries are words, whose case does not matter
	typed      []string // all entries so far, including the empty ones
}

func (l *list) Type() string { return "stringSlice" }

func (l *list) String() string {
	if len(*l.target) == 0 {
		return ""
	}
	return "[" + strings.Join(*l.target, ",") + "]"
}

func (l *list) Set(text string) error {
	if !l.groups {
		text = clean(text) // some programs keep the quotes around a value in a .env file
	}
	if l.isFile(text) {
		l.add([]string{text})
		return nil
	}
	if l.names || l.ids && !quotedHash.MatchString(text) { // no name contains a blank
		text = comment.ReplaceAllString(text, "")
	}
	entries, err := splitList(text)
	if err != nil {
		return err
	}
	if l.names {
		entries = l.splitNames(entries)
	}
	l.add(entries)
	return nil
}

func (l *list) splitNames(entries []string) (names []string) {
	for _, entry := range entries {
		if l.isFile(entry) {
			names = append(names, entry)
			continue
		}
		names = append(names, strings.FieldsFunc(entry, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })...)
	}
	return names
}

func (l *list) isFile(entry string) bool {
	if !l.files {
		return false
	}
	_, err := os.Stat(entry)
	return err == nil
}

func (l *list) add(entries []string) {
	l.typed = append(l.typed, entries...)
	kept := []string{}
	for _, entry := range l.typed {
		if l.words {
			entry = word(entry)
		}
		if entry != "" || l.positional && len(l.typed) > 1 {
			kept = append(kept, entry)
		}
	}
	*l.target = kept
}
