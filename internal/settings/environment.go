package settings

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// EnvPrefix is the prefix of all environment variables: --node-id is HOLDFAST_NODE_ID.
const EnvPrefix = "HOLDFAST_"

// meantForUs matches the names that were probably meant to begin with EnvPrefix. Some of them have dots or dashes,
// which Kubernetes allows, or begin with "export", if env(1) was given a line of a shell script.
var meantForUs = regexp.MustCompile(`(?i)^(?:export\s+)?holdfast[-_.](.+)$`)

// Variable returns the name of the environment variable for a setting, or "" if setting is empty.
func Variable(setting string) string {
	if setting == "" {
		return ""
	}
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(setting, "-", "_"))
}

// Kubernetes sets variables with these names in every pod if a service's name begins with holdfast, and Docker sets
// them for a linked container. They are not settings. A name that ends in _PORT is such a variable only if its value
// matches serviceValue.
var (
	serviceName  = regexp.MustCompile(`^HOLDFAST_(\w+_)?(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)$`)
	serviceValue = regexp.MustCompile(`^(tcp|udp|sctp)://`)
)

func ofService(name, value string) bool {
	return serviceName.MatchString(name) || strings.HasSuffix(name, "_PORT") && serviceValue.MatchString(value)
}

// Assignment is a NAME=VALUE pair of an environment or a settings file.
type Assignment struct {
	Name, Value string
	Setting     string // what the name was probably meant to set, written like a flag; "" if it's for another program
	Ours        bool   // the name begins with EnvPrefix, without which it sets nothing
	Empty       bool
}

// ParseAssignment interprets a NAME=VALUE pair.
func ParseAssignment(pair string) Assignment {
	name, value, _ := strings.Cut(pair, "=")
	name = trimSpace(name) // with env $(cat FILE), the file's byte-order mark becomes a part of the name
	a := Assignment{Name: name, Value: value, Ours: strings.HasPrefix(name, EnvPrefix), Empty: clean(value) == ""}
	if meant := meantForUs.FindStringSubmatch(name); meant != nil && !ofService(name, value) {
		a.Setting = strings.ToLower(strings.NewReplacer("_", "-", ".", "-").Replace(meant[1]))
	}
	return a
}

// readEnvironment sets the settings that the command line did not set. The caller also passes the settings of other
// commands and the variables of other programs, written like flags, so that they are not reported as unknown.
func (f *Flags) readEnvironment(r *Reading, environ, known []string) {
	values := make(map[string]string)
	for _, pair := range environ {
		a := ParseAssignment(pair)
		name, setting, ours := a.Name, a.Setting, a.Ours
		switch {
		case setting == "" || f.flagOnly[setting]:
		case a.Empty:
			// An empty variable counts as not set. Docker Compose passes an empty variable if the compose file names it and
			// nobody has set it.
			if ours && f.exists(setting) {
				r.empty[setting] = name
			}
		case ours && f.exists(setting):
			values[setting] = a.Value
		case !ours || !slices.Contains(known, setting):
			nearest := Nearest(setting, f.Names())
			variable := Variable(cmp.Or(nearest, Nearest(setting, known)))
			r.UnknownVariables = append(r.UnknownVariables, Note{nearest, name + " is not a setting" + didYouMean("", variable), "correct its name, or unset it"})
		}
	}
	f.set.VisitAll(func(flag *pflag.Flag) {
		value, there := values[flag.Name]
		if !there || flag.Changed {
			return
		}
		text := unquote(value)
		if l, ok := flag.Value.(*list); ok && l.groups && text != trimSpace(value) {
			text = quotedGroups(text)
		}
		f.assignArgument(r, flag, Variable(flag.Name), text, value)
	})
}
