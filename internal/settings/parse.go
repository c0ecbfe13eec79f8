package settings

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/session/duration"
)

// configFlag is the setting that names the YAML file. A command without this setting reads no file.
const configFlag = "config"

// Reading is the result of Parse, besides the values of the settings.
type Reading struct {
	// Args are the arguments that are not flags.
	Args []string
	// Warnings are about values that are used, but may not mean what the operator intended.
	Warnings []Note
	// UnknownVariables are HOLDFAST_ variables that no command and no other known program reads. The operator may rely on
	// a setting that is not in effect.
	UnknownVariables []Note
	// UnknownFlag is the first argument that begins with a hyphen, but looks like no flag.
	UnknownFlag string

	faults   []Note
	flags    *Flags
	switches map[int]string // maps the index of an argument in Args to the switch before it, as in "--yes no"
	// empty maps each setting that was given without a value to its flag, variable, or YAML key.
	empty map[string]string
	// literal maps each setting to its value as other programs read it: with ~ and quotes, or as a YAML number.
	literal map[string]string
}

// Note is a message to the operator about a setting.
type Note struct {
	// Setting is the name of the setting that the note is about. If the operator used a name that does not exist, it is
	// the most similar setting, or empty.
	Setting      string
	Text, Remedy string
}

// Parse sets each setting from the arguments, or else from the environment, or else from the YAML file that --config
// names. The caller also passes the settings of other commands, because a variable for one of them is no mistake.
func (f *Flags) Parse(args, environ, known []string) *Reading {
	r := &Reading{flags: f, switches: make(map[int]string), empty: make(map[string]string), literal: make(map[string]string)}
	home := ""
	for _, pair := range environ {
		if value, ok := strings.CutPrefix(pair, "HOME="); ok {
			home = value
		}
	}
	f.readArgs(r, args)
	f.readEnvironment(r, environ, known)
	f.locate(r, configFlag, home)
	if file := f.set.Lookup(configFlag); file != nil && file.Value.String() != "" {
		f.readFile(r, file.Value.String())
	}
	for _, name := range f.Names() {
		if name != configFlag {
			f.locate(r, name, home)
		}
		f.warnOfEntries(r, name)
		f.checkEmpty(r, name)
	}
	return r
}

// checkEmpty forgets that a setting was empty if it has a value from elsewhere. Otherwise, it applies RejectEmpty.
func (f *Flags) checkEmpty(r *Reading, name string) {
	if flag := f.set.Lookup(name); flag.Changed && !isEmpty(flag) {
		delete(r.empty, name)
	}
	if source, remedy := r.empty[name], f.needValue[name]; source != "" && remedy != "" && !r.mayBeEmpty(name) {
		r.fault(name, "%s: must not be empty: %s", source, remedy)
	}
}

func (r *Reading) mayBeEmpty(name string) bool {
	isTenantFlag := strings.HasPrefix(r.empty[name], "--tenant")
	return r.flags.selectsPerson != nil && r.flags.selectsPerson(r.Args) && !r.flags.flagOnly[name] && !isTenantFlag
}

// isEmpty reports whether a setting is a blank text, or a list without an entry.
func isEmpty(flag *pflag.Flag) bool {
	if l, ok := flag.Value.(*list); ok {
		return strings.Join(*l.target, "") == ""
	}
	return !containsNumber(flag) && strings.TrimFunc(clean(flag.Value.String()), unicode.IsControl) == ""
}

// WarnIfEmpty adds a warning if a setting was given without a value, as happens when a script or a template lacks a variable.
func (r *Reading) WarnIfEmpty(setting, consequence string) {
	if source := r.empty[setting]; source != "" && (r.flags.needValue[setting] == "" || r.mayBeEmpty(setting)) {
		r.Warnings = append(r.Warnings, Note{setting, source + " is empty, so " + consequence, "give it a value, or remove it"})
	}
}

// Names returns the names of all settings, sorted.
func (f *Flags) Names() []string {
	var names []string
	f.set.VisitAll(func(flag *pflag.Flag) {
		if flag.Name != "help" {
			names = append(names, flag.Name)
		}
	})
	slices.Sort(names)
	return names
}

// IsSet reports whether a setting was given, and does not have its default value.
func (f *Flags) IsSet(name string) bool { return f.set.Lookup(name).Changed }

func (f *Flags) exists(name string) bool { return name != "help" && f.set.Lookup(name) != nil }

// assign sets a setting from a text. Error messages say where the text was found.
func (f *Flags) assign(r *Reading, flag *pflag.Flag, source, text string) {
	if err := flag.Value.Set(text); err != nil {
		if comment.MatchString(text) {
			err = errComment
		}
		r.fault(flag.Name, "%s: %w", source, err)
		return
	}
	if containsNumber(flag) {
		warnOfOtherReading(r, flag, text)
	}
	f.remember(r, flag, source)
}

// remember records that the user has set a flag. If its value is empty, it also records where.
func (f *Flags) remember(r *Reading, flag *pflag.Flag, source string) {
	flag.Changed = true
	if isEmpty(flag) {
		r.empty[flag.Name] = source
	}
}

// containsNumber reports whether the text of a setting is a number or a duration.
func containsNumber(flag *pflag.Flag) bool {
	return slices.Contains([]string{"int", "int64", "float64", "duration"}, flag.Value.Type())
}

// spoken returns a value of a setting as a message shows it.
func spoken(flag *pflag.Flag, value string) string {
	if d, err := time.ParseDuration(value); err == nil && flag.Value.Type() == "duration" {
		return duration.Format(d)
	}
	return value
}

// warnOfOtherReading warns about a number that some people read in another way, such as 1.000. The setting keeps its value.
func warnOfOtherReading(r *Reading, flag *pflag.Flag, text string) {
	value := flag.Value.String()
	if flag.Value.Set(withoutPoints(text)) == nil && flag.Value.String() != value {
		r.Warn(flag.Name, "write the number without a point", "%q is read as %s, and not as %s", text, spoken(flag, value), spoken(flag, flag.Value.String()))
	}
	_ = flag.Value.Set(value)
}

// assignArgument sets a setting from a text from the command line or the environment. The argument "typed" is the text before
// quotes were removed. assignArgument warns about a list that ends with a comma: shells and systemd
// split arguments at spaces, so that an unquoted "role, plan" arrives as "role,".
func (f *Flags) assignArgument(r *Reading, flag *pflag.Flag, source, text, typed string) {
	f.assign(r, flag, source, text)
	r.literal[flag.Name] = typed
	if l, ok := flag.Value.(*list); ok && !l.positional && strings.HasSuffix(typed, ",") {
		r.Warn(flag.Name, "put the whole list in quotes, or remove the comma", "ends with a comma: entries after a space may be lost")
	}
}

// warnOfEntries warns about entries of a list that may have been meant as several entries, or as an entry and a comment.
func (f *Flags) warnOfEntries(r *Reading, name string) {
	l, ok := f.set.Lookup(name).Value.(*list)
	if !ok {
		return
	}
	for _, entry := range *l.target {
		first, _, several := strings.Cut(entry, ",")
		if l.groups && several && slices.Contains(*l.target, first) { // see quotedGroups
			r.Warn(name, "if it is a list, remove the quotes around it", "%q is read as a list, and also as the name of one group", entry)
		} else if strings.ContainsAny(entry, ",\n") {
			r.Warn(name, "if several entries are meant, write each one by itself", "%q is one entry", entry)
		}
		if comment.MatchString(entry) {
			r.Warn(name, "if a comment is meant, remove it", "%q is one entry, with the text after #", entry)
		}
	}
}

// locate resolves the paths in a setting, if it is a setting for paths and was set.
func (f *Flags) locate(r *Reading, name, home string) {
	paths := f.paths[name]
	if paths == nil || !f.set.Lookup(name).Changed {
		return
	}
	for _, path := range paths() {
		found, warning := locate(*path, home)
		if other := r.literal[name]; other != found && occupied(other) && !occupied(found) {
			// Otherwise, a node would start with an empty directory next to its data.
			r.fault(name, "%s: %q is missing or empty, but %q exists: set the full path of the one that is meant",
				name, absolute(found), absolute(other))
		}
		if warning != "" {
			r.Warn(name, "set the full path of the file or directory that is meant", "%s", warning)
		}
		*path = found
	}
}

// IsSet reports whether a setting was given.
func (r *Reading) IsSet(name string) bool { return r.flags.IsSet(name) }

// Warn adds a warning about a setting. It puts the setting's name before the text.
func (r *Reading) Warn(setting, remedy, format string, args ...any) {
	r.Warnings = append(r.Warnings, Note{setting, setting + " " + fmt.Sprintf(format, args...), remedy})
}

func (r *Reading) fault(setting, format string, args ...any) {
	r.faults = append(r.faults, Note{Setting: setting, Text: fmt.Errorf(format, args...).Error()})
}

// Faults returns one error for each mistake of the operator. The argument "complaints" contains the errors of the packages
// that validate the values, one on each line. Each error begins with the name of a setting.
//
// A setting may seem to be missing only because its value could not be parsed, or because the name of its variable was
// misspelt. Faults then reports only this cause. If the YAML file could not be read, Faults ignores all complaints, because
// the file may contain the missing settings.
func (r *Reading) Faults(complaints error) []error {
	var faults []error
	for _, fault := range r.faults {
		faults = append(faults, errors.New(fault.Text))
	}
	if complaints == nil || slices.ContainsFunc(r.faults, func(n Note) bool { return n.Setting == configFlag }) {
		return faults
	}
	said := make(map[string]bool)
	for line := range strings.SplitSeq(complaints.Error(), "\n") {
		name, _, _ := strings.Cut(line, " ")
		name = strings.TrimSuffix(name, ":")
		if cause, text := r.causeOf(name); cause {
			line = text
		}
		if line != "" && !said[line] {
			said[line] = true
			faults = append(faults, errors.New(line))
		}
	}
	for _, unknown := range r.UnknownVariables {
		// The command does not start because of the faults above, so it prints no warnings. A misspelt variable may
		// explain a fault, and is therefore reported here.
		if unknown.Setting != "" && !said[unknown.Text] {
			faults = append(faults, errors.New(unknown.Text))
		}
	}
	return faults
}

// causeOf reports whether a setting has no value because of another mistake. It also returns the message about that mistake,
// unless r.faults already contains it.
func (r *Reading) causeOf(setting string) (found bool, text string) {
	flag := r.flags.set.Lookup(setting)
	if flag == nil || flag.Changed {
		return false, ""
	}
	about := func(n Note) bool { return n.Setting == setting }
	if slices.ContainsFunc(r.faults, about) {
		return true, ""
	}
	if i := slices.IndexFunc(r.UnknownVariables, about); i >= 0 {
		return true, r.UnknownVariables[i].Text
	}
	return false, ""
}

// readArgs reads the command line: --name=value, --name value, --switch, -o value, and -- before arguments. Unlike
// pflag's parser, it continues after a fault, so that the operator sees all faults at once.
func (f *Flags) readArgs(r *Reading, args []string) {
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		if arg == "--" {
			r.Args = append(r.Args, args...)
			return
		}
		if !isFlag(arg) {
			r.Args = append(r.Args, arg)
			continue
		}
		name, value, inline := strings.Cut(arg, "=")
		flag := f.lookup(name)
		hasNext := len(args) > 0 && !isFlag(args[0])
		switch {
		case flag == nil:
			nearest := Nearest(strings.TrimLeft(name, "-–—"), f.Names())
			r.fault(nearest, "unknown flag %s%s", name, didYouMean("--", nearest))
			if nearest == "" || !strings.HasPrefix(name, "--") {
				r.UnknownFlag = cmp.Or(r.UnknownFlag, arg)
			}
			if !inline && hasNext && !f.isSwitch(nearest) {
				args = args[1:] // most likely the value of the unknown flag, and not an argument
			}
			continue
		case inline:
		case flag.NoOptDefVal != "":
			value = flag.NoOptDefVal
			r.switches[len(r.Args)] = name
		case !hasNext && len(args) > 0 && !strings.HasPrefix(args[0], "--") && f.lookup(args[0]) == nil:
			r.fault(flag.Name, "%s: a value is required; if %s is the value, write %[1]s=%[2]s", name, args[0])
			args = args[1:]
			continue
		case !hasNext:
			r.fault(flag.Name, "%s: a value is required", name)
			continue
		default:
			value, args = args[0], args[1:]
		}
		f.assignArgument(r, flag, name, value, value)
	}
}

// isFlag reports whether an argument is a flag. A negative number is a value. A long dash begins a flag too, as word
// processors replace two dashes with it.
func isFlag(arg string) bool {
	if strings.HasPrefix(arg, "–") || strings.HasPrefix(arg, "—") {
		return true
	}
	return len(arg) > 1 && arg[0] == '-' && (arg[1] < '0' || arg[1] > '9')
}

// aliases are further names of flags. They have no variables, because one that was set for `keys create` would narrow `revoke-all`.
var aliases = map[string]string{"tenant": "tenant-id", "tenant-id": "tenant"}

func (f *Flags) lookup(dashed string) *pflag.Flag {
	if name, long := strings.CutPrefix(dashed, "--"); long {
		return cmp.Or(f.set.Lookup(name), f.set.Lookup(aliases[name]))
	}
	if len(dashed) == 2 {
		return f.set.ShorthandLookup(dashed[1:])
	}
	return nil
}

func (f *Flags) isSwitch(name string) bool {
	flag := f.set.Lookup(name)
	return flag != nil && flag.NoOptDefVal != ""
}

// Unexpected returns the error for Args[index], an argument that the command does not take.
func (r *Reading) Unexpected(index int) error {
	arg := r.Args[index]
	if name, follows := r.switches[index]; follows {
		if _, err := parseSwitch(arg); err == nil {
			return fmt.Errorf("unexpected argument %q: write %s=%[1]s", arg, name)
		}
	}
	return fmt.Errorf("unexpected argument %q", arg)
}
