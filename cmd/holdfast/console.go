package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
)

func (p *program) consoleVerb() *cobra.Command {
	r := &remote.Remote{}
	return p.command(verb{
		use: "console", short: "print a one-time login link for the web console (operator or support key)",
		long: "Prints a link that opens the web console with your key's permissions. It works once, within 15 minutes.\n" +
			"--addr is a node's HTTP address or its console address (--console-addr).",
		flags: r.Flags, check: r.Check,
		run: func(ctx context.Context, _ []string) error {
			var link struct {
				URL       string    `json:"url"`
				ExpiresAt time.Time `json:"expires_at"`
			}
			if err := r.Ask(ctx, http.MethodPost, "/login/links/", &link); err != nil {
				return err
			}
			if r.Output == output.JSON {
				return output.WriteJSON(p.stdout, link)
			}
			if command := tunnelFor(link.URL, r.Addrs[0]); command != "" {
				fmt.Fprintf(p.stderr, "The console accepts only connections from its own machine. Open a tunnel first: %s\n", command)
			}
			_, err := fmt.Fprintln(p.stdout, link.URL)
			return err
		},
	})
}

// tunnelFor returns the command that makes a console on a loopback address of another machine reachable from here. It
// returns "" if the node that responded at addr is on this machine, or if the console needs no tunnel.
func tunnelFor(link, addr string) string {
	to, err := url.Parse(link)
	if err != nil || !settings.IsLoopback(to.Hostname()) {
		return ""
	}
	base, err := remote.BaseURL(addr)
	if err != nil {
		return ""
	}
	node, err := url.Parse(base)
	if err != nil || settings.IsLoopback(node.Hostname()) {
		return ""
	}
	return fmt.Sprintf("ssh -N -L %s:%s %s", to.Port(), net.JoinHostPort(to.Hostname(), to.Port()), node.Hostname())
}
