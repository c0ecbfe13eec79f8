package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cli/clusterops"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/settings"
)

func (p *program) webhooksGroup() *cobra.Command {
	cmd := p.group("webhooks", "deliver session events to HTTP endpoints")
	cmd.AddCommand(
		p.webhookVerb("list", "list the webhooks and their states (operator key)", 0, func(ctx context.Context, r *remote.Remote, _ []string) error {
			return clusterops.ListWebhooks(ctx, r, p.console())
		}),
		p.webhookVerb("get ID", "show one webhook and the state of its deliveries (operator key)", 1, func(ctx context.Context, r *remote.Remote, args []string) error {
			return clusterops.GetWebhook(ctx, r, p.stdout, args[0])
		}),
		p.webhooksCreateVerb(), p.webhooksUpdateVerb(),
		p.webhookVerb("delete ID", "delete a webhook and its given-up events (operator key)", 1, func(ctx context.Context, r *remote.Remote, args []string) error {
			return clusterops.DeleteWebhook(ctx, r, p.stdout, args[0])
		}),
		p.webhookVerb("test ID", "send a test event, and show the receiver's response (operator key)", 1, func(ctx context.Context, r *remote.Remote, args []string) error {
			return clusterops.TestWebhook(ctx, r, p.stdout, args[0])
		}),
		p.webhookVerb("rotate-secret ID", "print a new secret; the old one stays valid for 24 hours (operator key)", 1, func(ctx context.Context, r *remote.Remote, args []string) error {
			return clusterops.RotateWebhookSecret(ctx, r, p.console(), args[0])
		}),
		p.webhookVerb("failed ID", "list the events that were given up after 24 hours (operator key)", 1, func(ctx context.Context, r *remote.Remote, args []string) error {
			return clusterops.ListFailedEvents(ctx, r, p.console(), args[0])
		}),
		p.webhookVerb("redeliver ID [EVENT…]", "retry waiting events, and resend all or some given-up ones (operator key)", 1, func(ctx context.Context, r *remote.Remote, args []string) error {
			return clusterops.RedeliverEvents(ctx, r, p.stdout, args[0], args[1:])
		}),
	)
	return cmd
}

// webhookVerb returns a verb without flags of its own.
func (p *program) webhookVerb(use, short string, args int, run func(context.Context, *remote.Remote, []string) error) *cobra.Command {
	r := &remote.Remote{}
	return p.command(verb{
		use: use, short: short, args: args, more: use == "redeliver ID [EVENT…]", flags: r.Flags, check: r.Check,
		run: func(ctx context.Context, args []string) error { return run(ctx, r, args) },
	})
}

// webhookFlags are the settings of a webhook. Those that are empty are not sent.
type webhookFlags struct {
	remote.Remote
	events              []string
	tenant, description string
}

func (w *webhookFlags) Flags(f *settings.Flags) {
	w.Remote.Flags(f)
	f.NamesVar(&w.events, "events", nil, "comma-separated event types: session.created, session.revoked, session.expired, session.suspicious; default: all")
	f.MarkLimits("events")
	f.LimitVar(&w.tenant, "tenant-id", "only events of this tenant")
	f.StringVar(&w.description, "description", "", "one-line note")
}

func (w *webhookFlags) members() map[string]any {
	members := map[string]any{}
	if len(w.events) > 0 {
		members["events"] = w.events
	}
	if w.tenant != "" {
		members["tenant_id"] = w.tenant
	}
	if w.description != "" {
		members["description"] = w.description
	}
	return members
}

func (p *program) webhooksCreateVerb() *cobra.Command {
	w := &webhookFlags{}
	return p.command(verb{
		use: "create URL", short: "add a webhook, and print its secret once (operator key)", args: 1,
		flags: w.Flags, check: w.Check,
		run: func(ctx context.Context, args []string) error {
			members := w.members()
			members["url"] = clusterops.CleanWebhook(args[0])
			return clusterops.CreateWebhook(ctx, &w.Remote, p.console(), members)
		},
	})
}

func (p *program) webhooksUpdateVerb() *cobra.Command {
	w := &webhookFlags{}
	var to string
	var enable, disable, allTenants bool
	return p.command(verb{
		use: "update ID", short: "change a webhook's settings, or enable or disable it (operator key)", args: 1,
		flags: func(f *settings.Flags) {
			w.Flags(f)
			f.StringVar(&to, "url", "", "new URL of the receiver")
			f.BoolVar(&allTenants, "all-tenants", false, "deliver the events of all tenants again")
			f.BoolVar(&enable, "enable", false, "resume deliveries where they stopped, or with the next event after a restore or recovery")
			f.BoolVar(&disable, "disable", false, "deliver nothing until the webhook is enabled again")
		},
		check: func() error {
			return errors.Join(
				w.Check(),
				settings.Check(!enable || !disable, "enable and disable can't be combined"),
				settings.Check(!allTenants || w.tenant == "", "all-tenants and tenant-id can't be combined"),
				settings.Check(len(w.members()) > 0 || to != "" || allTenants || enable || disable,
					"nothing to change: add url, events, tenant-id, all-tenants, description, enable or disable"),
			)
		},
		run: func(ctx context.Context, args []string) error {
			members := w.members()
			if to != "" {
				members["url"] = to
			}
			if allTenants {
				members["tenant_id"] = nil
			}
			if enable || disable {
				members["enabled"] = enable
			}
			return clusterops.UpdateWebhook(ctx, &w.Remote, p.stdout, args[0], members)
		},
	})
}
