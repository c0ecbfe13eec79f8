package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/internal/settings"
)

// otherNames maps a command to what docker, kubectl, and similar tools call it. A key is a full command, such as "cluster status", or
// a verb that several groups have, such as "list". These words aren't aliases: typing one only prints a suggestion.
var otherNames = map[string]string{
	"server":                      "agent daemon init join run serve start up",
	"dev":                         "demo init run start up",
	"console":                     "dashboard ui web",
	"doctor":                      "debug diagnose validate",
	"check":                       "health ping",
	"cleanup":                     "gc prune sweep",
	"compact":                     "defrag vacuum",
	"audit":                       "log logs",
	"events tail":                 "follow log logs watch",
	"migrate":                     "import",
	"cluster":                     "operator raft",
	"cluster status":              "cluster-info health info leader members node nodes peers ps",
	"cluster watch":               "monitor top",
	"cluster drain":               "cordon maint stop",
	"cluster remove":              "delete force-leave leave rm",
	"cluster restart":             "rollout upgrade",
	"cluster transfer-leadership": "failover step-down transfer-leader",
	"cluster-key create":          "keygen",
	"keys":                        "acl apikey token tokens",
	"sessions list":               "find search user users",
	"sessions revoke-user":        "kick logout signout",
	"snapshot":                    "backups",
	"snapshot save":               "backup create dump export",
	"create":                      "add generate new",
	"list":                        "get ls",
	"get":                         "describe inspect show",
	"revoke":                      "delete kill remove rm",
	"delete":                      "remove rm",
	"update":                      "edit patch set",
}

// unknownCommand returns an error if the arguments name a command that doesn't exist, whatever flags follow it.
func unknownCommand(root *cobra.Command, args []string) (*cobra.Command, error) {
	if len(args) > 0 && args[0] == "help" {
		args = args[1:]
	}
	group, rest, _ := root.Find(args) // every command accepts any arguments
	isVerb := group.DisableFlagParsing
	if isVerb || len(rest) == 0 || strings.HasPrefix(rest[0], "-") || strings.HasPrefix(rest[0], cobra.ShellCompRequestCmd) || rest[0] == "help" && group == root {
		return nil, nil
	}
	meant := suggest(group, rest[0])
	if len(rest) > 1 && group == root {
		meant = narrow(root, meant, rest[0], rest[1])
	}
	if meant == nil {
		return group, &usageError{faults: []error{fmt.Errorf("unknown command %q", rest[0])}}
	}
	var paths []string
	for _, cmd := range meant {
		paths = append(paths, pathOf(cmd))
	}
	return group, &usageError{faults: []error{fmt.Errorf("unknown command %q: did you mean \"%s\"?", rest[0], strings.Join(paths, `" or "`))}}
}

// suggest returns the commands that a word may stand for. It prefers those of the group in which the word was typed.
func suggest(group *cobra.Command, word string) []*cobra.Command {
	for _, scope := range []*cobra.Command{group, group.Root()} {
		all := commandsBelow(scope)
		if found := matching(all, word); found != nil {
			return found
		}
		for _, candidates := range [][]*cobra.Command{scope.Commands(), all} {
			var names []string
			for _, cmd := range candidates {
				names = append(names, cmd.Name())
			}
			if near := settings.Nearest(word, names); near != "" {
				return slices.DeleteFunc(slices.Clone(candidates), func(cmd *cobra.Command) bool { return cmd.Name() != near })
			}
		}
	}
	return nil
}

// narrow handles kubectl's word order, where the verb comes first: for "delete keys", it returns "keys revoke". If the noun names no
// command, it returns meant unchanged.
func narrow(root *cobra.Command, meant []*cobra.Command, verb, noun string) []*cobra.Command {
	nouns := slices.Concat(matching(commandsBelow(root), noun), matching(root.Commands(), noun+"s"))
	for _, cmd := range nouns {
		if found := matching(cmd.Commands(), verb); found != nil {
			return found
		}
	}
	if len(nouns) > 0 && (verb == "get" || verb == "list") {
		return nouns
	}
	return meant
}

// matching returns the commands with this name or, if there are none, those that other programs call so.
func matching(commands []*cobra.Command, word string) []*cobra.Command {
	var named, known []*cobra.Command
	for _, cmd := range commands {
		if cmd.Name() == word {
			named = append(named, cmd)
		}
		if slices.Contains(strings.Fields(otherNames[pathOf(cmd)]+" "+otherNames[cmd.Name()]), word) {
			known = append(known, cmd)
		}
	}
	if named != nil {
		return named
	}
	return known
}

func commandsBelow(group *cobra.Command) (all []*cobra.Command) {
	for _, cmd := range group.Commands() {
		all = append(append(all, cmd), commandsBelow(cmd)...)
	}
	return all
}

// pathOf returns a command's full name without "holdfast".
func pathOf(cmd *cobra.Command) string {
	_, path, _ := strings.Cut(cmd.CommandPath(), " ")
	return path
}
