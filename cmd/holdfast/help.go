package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// helpWidth is the length at which help texts wrap.
const helpWidth = 100

// addGroup adds commands that the help lists under one title.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
		root.AddCommand(cmd)
	}
}

// flagSections has the title of each section of a node's flags, by the flag with which the section begins.
var flagSections = map[string]string{
	"config": "Node and cluster", "snapshot-bytes": "Disk and backups", "http-addr": "HTTP", "insecure-cookies": "Cookies",
	"request-timeout": "Timeouts and rate limits", "redis-addr": "Redis port", "console-addr": "Web console", "jwt-issuer": "Logins",
	"auth-apps": "Forward authentication", "idle-timeout": "Sessions", "drain-wait": "Shutdown, logs, and traces",
}

// firstFlags are the flags of a node that the help lists before all sections.
var firstFlags = []string{"config", "node-id", "data-dir", "cluster-addr", "gossip-addr", "join", "bootstrap-expect", "cluster-key-file", "http-addr", "help"}

// printHelp replaces cobra's help, which neither wraps lines nor groups flags.
func printHelp(cmd *cobra.Command, _ []string) {
	w := cmd.OutOrStdout()
	text := cmd.Long
	if text == "" {
		text = cmd.Short
	}
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		if !strings.HasPrefix(paragraph, "  ") { // commands to copy stay as they are
			paragraph = wrap(paragraph, 0)
		}
		fmt.Fprintf(w, "%s\n\n", paragraph)
	}
	fmt.Fprintf(w, "Usage:\n  %s\n", cmd.UseLine())
	if cmd.HasSubCommands() {
		fmt.Fprintf(w, "  %s [command]\n", cmd.CommandPath())
	}
	if cmd.HasExample() {
		fmt.Fprintf(w, "\nExamples:\n%s\n", cmd.Example)
	}
	printCommands(w, cmd)
	printFlags(w, cmd)
	if cmd.HasSubCommands() {
		fmt.Fprintf(w, "\nUse \"%s [command] --help\" for more information about a command.\n", cmd.CommandPath())
	}
}

func printCommands(w io.Writer, cmd *cobra.Command) {
	ungrouped := &cobra.Group{Title: "Available Commands"}
	if len(cmd.Groups()) > 0 {
		ungrouped.Title = "Other commands"
	}
	for _, group := range append(slices.Clone(cmd.Groups()), ungrouped) {
		title := "\n" + group.Title + ":\n"
		for _, sub := range cmd.Commands() {
			if sub.GroupID == group.ID && !sub.Hidden {
				fmt.Fprintf(w, "%s  %-*s %s\n", title, sub.NamePadding(), sub.Name(), wrap(sub.Short, 3+sub.NamePadding()))
				title = ""
			}
		}
	}
}

func printFlags(w io.Writer, cmd *cobra.Command) {
	const first = "Flags"
	titles, sets := []string{first}, make(map[string]*pflag.FlagSet)
	isNode := cmd.Flags().Lookup("config") != nil
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		if title := flagSections[flag.Name]; isNode && title != "" {
			titles = append(titles, title)
		}
		title := titles[len(titles)-1]
		if slices.Contains(firstFlags, flag.Name) {
			title = first
		}
		if sets[title] == nil {
			sets[title] = &pflag.FlagSet{}
		}
		sets[title].AddFlag(flag)
	})
	for _, title := range titles {
		if sets[title] != nil {
			fmt.Fprintf(w, "\n%s:\n%s", title, sets[title].FlagUsagesWrapped(helpWidth))
		}
	}
}

// wrap fills lines with the words of a text that begins in the given column.
func wrap(text string, indent int) string {
	var b strings.Builder
	column := indent
	for i, word := range strings.Fields(text) {
		switch {
		case i == 0:
		case column+1+len(word) > helpWidth:
			b.WriteString("\n" + strings.Repeat(" ", indent))
			column = indent
		default:
			b.WriteByte(' ')
			column++
		}
		b.WriteString(word)
		column += len(word)
	}
	return b.String()
}
