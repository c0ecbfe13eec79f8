package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cli/checks"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/node"
)

func (p *program) serverVerb() *cobra.Command {
	cfg := &config.Config{Version: versionText()}
	var notes []settings.Note
	var environ []string
	var setUp bool // the settings are those of holdfast init
	var bare bool  // the command has no flags
	return p.command(verb{
		use: "server", short: "run one node",
		long: "Runs one node. SIGTERM or SIGINT drains and stops it; a second signal stops it without draining.\n\n" +
			"SIGHUP reloads the keys file, the login key sets, the certificate, and the cluster key file. SIGUSR1 checks all\n" +
			"stored data for damage. SIGUSR2 writes the cluster key in use to its file, if the file no longer has it.\n\n" +
			"You can also set each flag with an environment variable (HOLDFAST_NODE_ID for --node-id) or in the YAML file that\n" +
			"--config names. Flags take precedence over the environment, and the environment over the file. Without a node ID\n" +
			"and without --config, the node uses the settings that holdfast init wrote.",
		flags: cfg.Flags,
		environ: func(args []string) []string {
			environ, setUp = config.WithOwnSettings(args, p.environ)
			bare = len(args) == 0
			return environ
		},
		check: func() error {
			if cfg.NodeID == "" && cfg.Config == "" {
				return errors.Join(cfg.Validate(), p.explainMissingSettings(bare))
			}
			// Root would leave files there that the service can't open.
			return errors.Join(cfg.Validate(), settings.Check(!setUp || os.Geteuid() != 0 || checks.OwnerOf(cfg.DataDir) == 0,
				"%s belongs to another user: run systemctl start holdfast, or run this as that user", cfg.DataDir))
		},
		review: func(read *settings.Reading) {
			cfg.Review(read)
			notes = slices.Concat(read.Warnings, read.UnknownVariables, config.IgnoredLines(environ, cfg.NodeID))
		},
		run: func(ctx context.Context, _ []string) error {
			err := node.Serve(ctx, *cfg, notes, checks.Explain, p.stderr)
			if errors.Is(err, node.ErrRemoved) {
				return exitError(cfg.RemovedExitCode)
			}
			return err
		},
	})
}

// explainMissingSettings says why the settings file names no node. A command with flags may not need that file.
func (p *program) explainMissingSettings(bare bool) error {
	_, err := config.ReadOwnSettings(p.environ)
	if !bare && errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil {
		file, _ := config.OwnFiles(p.environ)
		return fmt.Errorf("%s doesn't set %s", file, settings.Variable("node-id"))
	}
	return fmt.Errorf("%w\n"+
		"if you have already set up a node, start it as the same user and with the same home directory: HOME=DIR holdfast server\n"+
		"to set up a new, empty node, run holdfast init", err)
}
