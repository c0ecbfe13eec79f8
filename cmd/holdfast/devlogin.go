package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cli/devcluster"
	"github.com/holdfastdb/holdfast/internal/settings"
)

func (p *program) devLoginVerb() *cobra.Command {
	dir, user := "", ""
	return p.command(verb{
		use: "login", short: "print a login JWT for the development cluster",
		flags: func(f *settings.Flags) {
			f.PathVar(&dir, "data-dir", devcluster.DefaultDir, "the data directory of holdfast dev")
			f.ExactVar(&user, "user", devcluster.DefaultUser, "user to log in, which becomes the sub claim")
		},
		check: func() error { return errors.Join(settings.Required("data-dir", dir), settings.Required("user", user)) },
		run: func(context.Context, []string) error {
			dir, err := filepath.Abs(dir)
			if err != nil {
				return err
			}
			text, err := devcluster.Files{Dir: dir}.Login(user, time.Now())
			if errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("no development cluster in %s: run holdfast dev first", dir)
			}
			if err != nil {
				return err
			}
			_, err = fmt.Fprintln(p.stdout, text)
			return err
		},
	})
}
