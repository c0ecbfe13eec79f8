package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/session/duration"
)

const (
	keysPath = "/cluster/keys/"

	// keysTimeout is how long a command goes on trying to change the keys. A new cluster needs some seconds to elect its
	// first leader and to reach the feature level for keys.
	keysTimeout = 30 * time.Second
	keysPause   = 250 * time.Millisecond
)

// keyList is the response to GET /cluster/keys/.
type keyList struct {
	Keys         []operator.ListedKey `json:"keys"`
	MissingNodes []string             `json:"missing_nodes"` // did not say what their keys files contain
}

func (k *keysFlags) keysOfCluster(ctx context.Context) (list keyList, err error) {
	err = k.Ask(ctx, http.MethodGet, keysPath, &list)
	return list, err
}

// isFinal reports whether a node has rejected a request, so that it was not executed, and will not be if it is repeated.
func isFinal(err error) bool {
	rejected, responded := errors.AsType[*remote.Rejection](err)
	return responded && rejected.Status != http.StatusServiceUnavailable
}

// changeKeys sends a request that changes the keys, again and again until a node can execute it.
func (p *program) changeKeys(ctx context.Context, k *keysFlags, method, path string, in any) error {
	ctx, cancel := context.WithTimeout(ctx, keysTimeout)
	defer cancel()
	var reason error
	for {
		err := k.Send(ctx, method, path, in, nil)
		if err == nil || isFinal(err) {
			return err
		}
		if reason == nil {
			fmt.Fprintf(p.stderr, "Trying for %s, because %v\n", duration.Format(keysTimeout), err)
		}
		if ctx.Err() == nil {
			reason = err
		}
		select {
		case <-ctx.Done():
			return cmp.Or(reason, err)
		case <-time.After(keysPause):
		}
	}
}

// createInCluster generates a key and sends its hash to the cluster, so a repeated request adds no second key.
func (p *program) createInCluster(ctx context.Context, k *keysFlags, key auth.Key) error {
	text, err := auth.NewKeyText(key.Role)
	if err != nil {
		return err
	}
	request := map[string]any{
		"name": k.name, "role": k.role, "sha256": hashIn(text), "tenant": k.tenant, "no_tenant": k.noTenant,
		"namespaces": key.Namespaces, "no_flush": k.noFlush,
	}
	path := keysPath
	if len(k.sameApp) > 0 {
		path += "?same_app_as=" + url.QueryEscape(strings.Join(k.sameApp, ","))
	}
	err = p.changeKeys(ctx, k, http.MethodPost, path, request)
	if isFinal(err) {
		return err
	}
	if err != nil {
		return fmt.Errorf("%w; if holdfast keys list shows a key %s that was created just now, revoke it, because nobody has seen it", err, k.name)
	}
	fmt.Fprintln(p.stderr, "This key is shown only once. All nodes accept it.")
	return p.printKey(k, text)
}

func (p *program) listInCluster(ctx context.Context, k *keysFlags) error {
	list, err := k.keysOfCluster(ctx)
	if err != nil {
		return err
	}
	if len(list.MissingNodes) > 0 {
		fmt.Fprintf(p.stderr, "%s does not respond, so keys that are only in its keys file are missing here.\n", strings.Join(list.MissingNodes, " or "))
	}
	if k.Output == output.JSON {
		return output.WriteJSON(p.stdout, list.Keys)
	}
	const minutes = "2006-01-02 15:04Z07:00"
	rows := make([][]any, 0, len(list.Keys))
	for _, key := range list.Keys {
		used := ""
		if !key.LastUsed.IsZero() {
			used = slices.MaxFunc([]time.Time{key.LastUsed, key.Created}, time.Time.Compare).Format(minutes) // the hour may have begun earlier
		}
		rows = append(rows, []any{
			key.Name, string(key.Role), key.Created.Format(minutes), used, tenantCell(key.Tenant, key.NoTenant), strings.Join(key.Namespaces, ", "), strings.Join(key.Nodes, ", "),
		})
	}
	output.WriteTable(p.stdout, []any{"name", "role", "created", "last used", "tenant", "namespaces", "in keys file of"}, rows)
	return nil
}

// revokeInCluster revokes all keys with a name. There can be several, because each node may have its own keys file.
func (p *program) revokeInCluster(ctx context.Context, k *keysFlags) error {
	list, err := k.keysOfCluster(ctx)
	if err != nil {
		return err
	}
	missing := strings.Join(list.MissingNodes, " and ")
	named := slices.DeleteFunc(slices.Clone(list.Keys), func(key operator.ListedKey) bool { return key.Name != k.name })
	if hash := hashIn(k.name); len(named) == 0 && hash != "" {
		named = []operator.ListedKey{{Name: hash, SHA256: hash}} // a key whose revocation was interrupted is no longer in the list
		if at := slices.IndexFunc(list.Keys, func(key operator.ListedKey) bool { return key.SHA256 == hash }); at >= 0 {
			named[0] = list.Keys[at]
		}
		k.name = named[0].Name
	}
	if len(named) == 0 {
		return noKeyNamed(k.name, list.Keys, missing)
	}
	// The command's own key comes last, because the nodes reject all further requests with it.
	if own := slices.IndexFunc(named, func(key operator.ListedKey) bool { return key.SHA256 == hashIn(k.Key) }); own >= 0 {
		named[own], named[len(named)-1] = named[len(named)-1], named[own]
	}
	var faults []error
	inFiles := false
	for _, key := range named {
		path := keysPath + key.SHA256 + "/"
		if k.force {
			path += "?force=true"
		}
		err := p.changeKeys(ctx, k, http.MethodDelete, path, nil)
		switch rejected, _ := errors.AsType[*remote.Rejection](err); {
		case isFinal(err):
			rejected.Detail = strings.ReplaceAll(rejected.Detail, "force=true", "--force")
			faults = append(faults, err)
			continue
		case err != nil:
			faults = append(faults, fmt.Errorf("%w; to continue, run holdfast keys revoke %s", err, key.SHA256))
			continue
		}
		inFiles = inFiles || len(key.Nodes) > 0
		fmt.Fprintf(p.stdout, "revoked %s: no node accepts it\n", describe(&key))
	}
	if inFiles {
		fmt.Fprintf(p.stderr, "It stays revoked here, but a new cluster would accept it from an old keys file. Remove it from the file on each of these nodes:\n"+
			"  holdfast keys revoke --keys-file /etc/holdfast/keys.json --name %s\n", k.name)
	}
	if missing != "" {
		fmt.Fprintf(p.stderr, "Not asked: %s. If a keys file there has another key named %s, repeat this command when all nodes run.\n", missing, k.name)
	}
	return errors.Join(faults...)
}

// hashIn returns the SHA-256 of a key in hex, if the text is the key or this hash. Otherwise it returns "".
func hashIn(text string) string {
	if hash, whole := auth.HashKeyText(text); whole {
		return hex.EncodeToString(hash[:])
	}
	if raw, err := hex.DecodeString(text); err == nil && len(raw) == sha256.Size {
		return hex.EncodeToString(raw)
	}
	return ""
}

// describe says which key is meant, because several can have the same name.
func describe(k *operator.ListedKey) string {
	switch {
	case len(k.Nodes) > 0:
		return fmt.Sprintf("%s (%s, in the keys file of %s)", k.Name, k.Role, strings.Join(k.Nodes, ", "))
	case k.Role != "":
		return fmt.Sprintf("%s (%s, created %s)", k.Name, k.Role, k.Created.Format(time.DateOnly))
	}
	return k.Name
}

func noKeyNamed(name string, keys []operator.ListedKey, missing string) error {
	names := make([]string, 0, len(keys))
	for _, key := range keys {
		names = append(names, key.Name)
	}
	text := "holdfast keys list shows all keys"
	if near := settings.Nearest(name, names); near != "" {
		text = fmt.Sprintf("did you mean %q?", near)
	}
	if missing != "" {
		text += fmt.Sprintf("; %s did not respond, and may have one in its keys file", missing)
	}
	return fmt.Errorf("%w: %q: %s", auth.ErrNoSuchKey, name, text)
}
