package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/cli/checks"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/cli/sessionops"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/health"
)

const keysLong = "Manages the running cluster's keys. As root on a node, you need no operator key, which is how you create\n" +
	"the first one. With --keys-file and no --addr, it manages that file instead."

func (p *program) keysGroup() *cobra.Command {
	cmd := p.group("keys", "create, list, and revoke API keys for backends, operators, support staff, and Redis clients")
	cmd.AddCommand(p.keysCreateVerb(), p.keysListVerb(), p.keysRevokeVerb())
	return cmd
}

// keysFlags are the flags of `holdfast keys create`, `list` and `revoke`.
type keysFlags struct {
	remote.Remote
	file, role, name, tenant string
	namespaces, sameApp      []string
	noTenant, noFlush, force bool
	addrGiven, fileGiven     bool // on the command line, because HOLDFAST_ADDR may be set for other commands
}

// inFile reports whether the command works on a keys file, and not on the cluster.
func (k *keysFlags) inFile() bool { return k.file != "" && !k.addrGiven }

// signInsNamespace is where the clients keep recent logins. An app can't log users in without it.
const signInsNamespace = "holdfast.sign-ins"

// key returns the key that the flags describe.
func (k *keysFlags) key() (auth.Key, error) {
	key := auth.Key{Name: k.name, Role: auth.Role(k.role), Created: time.Now(), Namespaces: k.namespaces, NoFlush: k.noFlush}
	if k.noTenant && len(k.namespaces) == 0 {
		key.Namespaces = []string{signInsNamespace}
	}
	key, err := key.WithTenant(k.tenant, k.noTenant)
	return key, cmp.Or(err, key.CheckLimits())
}

func (k *keysFlags) fileFlag(f *settings.Flags) {
	f.PathVar(&k.file, "keys-file", "", "manage this file of key hashes, which servers read, instead of the cluster")
}

func (k *keysFlags) nameFlag(f *settings.Flags) {
	f.StringVar(&k.name, "name", "", "name of the key's owner")
}

// checkTarget returns an error unless the command can reach what it works on.
func (k *keysFlags) checkTarget() error {
	if k.inFile() {
		return nil
	}
	if k.fileGiven && k.file == "" && !k.addrGiven {
		return errors.New("keys-file: must not be empty: for the keys of the cluster, pass --addr instead")
	}
	return k.Remote.Check()
}

// keysCommand creates the command of a verb that works on the cluster or on a keys file.
func (p *program) keysCommand(k *keysFlags, v verb) *cobra.Command {
	v.long += keysLong
	check := v.check
	v.check = func() error {
		// In a pod, the file is read-only or missing, so only the cluster can be meant. An existing file can still be listed.
		if _, missing := os.Stat(k.file); p.ownNode != "" && !k.fileGiven && health.Runtime() == clusterstatus.RuntimeKubernetes && (missing != nil || v.use != "list") {
			k.addrGiven = true
		}
		return check()
	}
	cmd := p.command(v)
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		k.addrGiven, k.fileGiven = hasFlag(args, "--addr"), hasFlag(args, "--keys-file")
		err := run(cmd, args)
		if err == nil && k.inFile() && !k.fileGiven && !cmd.Flags().Changed("help") && v.use != "revoke" { // the image sets the variable
			fmt.Fprintf(p.stderr, "This command used only the file in %s. For the keys of the cluster, add --addr HOST:PORT.\n", settings.Variable("keys-file"))
		}
		if _, ofFile := errors.AsType[*fs.PathError](err); k.inFile() && (ofFile || errors.Is(err, auth.ErrNoSuchKey)) {
			return fmt.Errorf("%w; for the keys of the cluster, add --addr HOST:PORT", err)
		}
		return err
	}
	return cmd
}

// hasFlag reports whether a flag is on the command line.
func hasFlag(args []string, flag string) bool {
	return slices.ContainsFunc(args, func(arg string) bool { return arg == flag || strings.HasPrefix(arg, flag+"=") })
}

func (p *program) keysCreateVerb() *cobra.Command {
	k := &keysFlags{}
	return p.keysCommand(k, verb{
		use: "create", short: "create a key and print it once; only its hash is stored (operator key)",
		flags: func(f *settings.Flags) {
			k.nameFlag(f)
			f.WordVar(&k.role, "role", "", "service (a backend), operator (runs the cluster), support (finds and revokes sessions), redis (an application on the Redis port), or backup (saves and downloads backups)")
			f.LimitVar(&k.tenant, "tenant", "for the service role: limit the key to this tenant's sessions, and to the items in --namespaces")
			f.BoolVar(&k.noTenant, "no-tenant", false, "for the service role: limit the key to sessions without a tenant, and to the items in --namespaces (by default "+signInsNamespace+")")
			f.NamesVar(&k.sameApp, "same-app-as", nil, "for the service role: comma-separated names of the keys whose logins the new key may share, as in a rotation")
			f.NamesVar(&k.namespaces, "namespaces", nil, "comma-separated namespaces that the key can access; for --tenant, --no-tenant, and the redis role, where the first one is database 0")
			f.BoolVar(&k.noFlush, "no-flush", false, "for the redis role: reject FLUSHDB and FLUSHALL")
			k.NodeFlags(f)
			k.fileFlag(f)
		},
		check: func() error {
			_, limits := k.key()
			return errors.Join(
				k.checkTarget(),
				settings.OneOf("role", k.role, "service", "operator", "support", "redis", "backup"),
				settings.Required("name", k.name),
				limits)
		},
		run: func(ctx context.Context, _ []string) error {
			key, _ := k.key() // check has reported the error
			if !k.inFile() {
				return p.createInCluster(ctx, k, key)
			}
			if err := operator.CheckSameApp(operator.ListKey(key), k.sameApp, keysInFile(k.file)); err != nil {
				return err
			}
			text, err := auth.AddKey(k.file, key)
			if err != nil {
				return err
			}
			fmt.Fprintf(p.stderr, "This key is shown only once. Servers read %s at startup and on SIGHUP.\n", k.file)
			return p.printKey(k, text)
		},
	})
}

// printKey prints only the key on stdout, so that a script can read it.
func (p *program) printKey(k *keysFlags, key string) error {
	if k.role == string(auth.RoleRedis) {
		fmt.Fprintf(p.stderr, "It is the password of the Redis port: redis://:KEY@HOST:6379/0, where database 0 is %s.\n", k.namespaces[0])
	}
	if k.noTenant && len(k.namespaces) == 0 {
		fmt.Fprintf(p.stderr, "It can access only the items in %s. If the app uses Django, a session store, or items of its own,\n"+
			"create a key with --namespaces instead: %s\n", signInsNamespace, checks.NoTenantManual)
	}
	if _, err := fmt.Fprintln(p.stdout, key); err != nil {
		return fmt.Errorf("the key %s was created, but couldn't be shown: revoke it, and create it again: %w", k.name, err)
	}
	return nil
}

func (p *program) keysListVerb() *cobra.Command {
	k := &keysFlags{}
	return p.keysCommand(k, verb{
		use: "list", short: "list API keys, with their roles, limits, and last use (operator key)",
		flags: func(f *settings.Flags) {
			k.Remote.Flags(f)
			k.fileFlag(f)
		},
		check: func() error {
			return errors.Join(k.checkTarget(), settings.OneOf("output", k.Output, output.Table, output.JSON))
		},
		run: func(ctx context.Context, _ []string) error {
			if !k.inFile() {
				return p.listInCluster(ctx, k)
			}
			keys, err := auth.ListKeys(k.file)
			if err != nil {
				return err
			}
			type entry struct {
				Name       string    `json:"name"`
				Role       auth.Role `json:"role"`
				Created    time.Time `json:"created"`
				Tenant     string    `json:"tenant,omitempty"`
				NoTenant   bool      `json:"no_tenant,omitempty"`
				Namespaces []string  `json:"namespaces,omitempty"`
				NoFlush    bool      `json:"no_flush,omitempty"`
			}
			list := make([]entry, 0, len(keys))
			rows := make([][]any, 0, len(keys))
			for _, key := range keys {
				tenant, noTenant := key.TenantFields()
				list = append(list, entry{key.Name, key.Role, key.Created, tenant, noTenant, key.Namespaces, key.NoFlush})
				rows = append(rows, []any{key.Name, string(key.Role), key.Created.Format(time.RFC3339), tenantCell(tenant, noTenant), strings.Join(key.Namespaces, ", ")})
			}
			if k.Output == output.JSON {
				return output.WriteJSON(p.stdout, list)
			}
			output.WriteTable(p.stdout, []any{"name", "role", "created", "tenant", "namespaces"}, rows)
			return nil
		},
	})
}

// tenantCell returns a key's entry in the TENANT column.
func tenantCell(tenant string, none bool) string {
	if none {
		return "(no tenant)"
	}
	return tenant
}

func (p *program) keysRevokeVerb() *cobra.Command {
	k := &keysFlags{}
	return p.keysCommand(k, verb{
		use: "revoke", short: "revoke a key, and return once no node accepts it (operator key)", more: true,
		long: "holdfast keys revoke NAME revokes every key with this name. If you have a leaked key and don't know its name, pass the\n" +
			"key itself instead of NAME.\n\n",
		flags: func(f *settings.Flags) {
			k.nameFlag(f)
			f.BoolVar(&k.force, "force", false, "revoke even the last operator key; to create a new one, run holdfast keys create as root on a node")
			k.NodeFlags(f)
			k.fileFlag(f)
		},
		check: k.checkTarget,
		run: func(ctx context.Context, args []string) error {
			if k.name != "" {
				args = append(args, k.name)
			}
			if len(args) != 1 {
				return &usageError{faults: []error{errors.New("name is required, and only one: holdfast keys revoke NAME")}}
			}
			k.name = sessionops.CleanName(args[0])
			if !k.inFile() {
				return p.revokeInCluster(ctx, k)
			}
			return p.revokeInFile(k)
		},
	})
}

func (p *program) revokeInFile(k *keysFlags) error {
	key := keyInFile(k.file, k.name)
	if err := auth.RevokeKey(k.file, key.Name); err != nil {
		return fmt.Errorf("nothing was revoked: %w", err)
	}
	if k.fileGiven {
		_, err := fmt.Fprintf(p.stdout, "revoked %s; send SIGHUP to the servers that read %s\n", key.Name, k.file)
		return err
	}
	// The image sets the variable, so the operator may not know that only a file was changed.
	return fmt.Errorf("%s still works on the other nodes, and on this one until it gets SIGHUP, because this command changed only the file in %s. "+
		"To change only a file, pass --keys-file. To revoke the key on all nodes, run:\n  holdfast keys revoke --addr %s %s",
		key.Name, settings.Variable("keys-file"), cmp.Or(p.ownNode, "HOST:PORT"), key.SHA256)
}

// keyInFile returns the entry of a keys file for a name, a key, or a hash. For any other text, it returns a key with that name.
func keyInFile(path, text string) operator.ListedKey {
	found := operator.ListedKey{Name: text}
	for _, key := range keysInFile(path) {
		if key.Name == text {
			return key
		}
		if key.SHA256 == hashIn(text) {
			found = key
		}
	}
	return found
}

// keysInFile returns no keys if it can't read the file. Changing the file then reports the error.
func keysInFile(path string) (listed []operator.ListedKey) {
	keys, _ := auth.ListKeys(path)
	for _, key := range keys {
		listed = append(listed, operator.ListKey(key))
	}
	return listed
}
