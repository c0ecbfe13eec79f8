package operator

import (
	"cmp"
	"context"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// StoredKeys are the keys that the cluster stores or has revoked.
type StoredKeys interface {
	// StoredKeys returns what this node knows. The caller must not change it.
	StoredKeys() *session.StoredKeys
	// CreateKey and RevokeKey return a count of 0 if the key was created or revoked before.
	CreateKey(ctx context.Context, c session.CreateKey) (session.Outcome, error)
	RevokeKey(ctx context.Context, r session.RevokeKey) (session.Outcome, error)
	NoteKeys(ctx context.Context, n session.NoteKeys) error
}

// KeyFile has the keys in the keys file of a member.
type KeyFile struct {
	Node   string
	Keys   []ListedKey
	Silent bool // the member has not responded
}

// ListedKey describes a key, without its text.
type ListedKey struct {
	Name       string    `json:"name"`
	Role       auth.Role `json:"role"`
	SHA256     string    `json:"sha256"`
	Created    time.Time `json:"created"`
	LastUsed   time.Time `json:"last_used,omitzero"` // in whole hours
	Tenant     string    `json:"tenant,omitempty"`
	NoTenant   bool      `json:"no_tenant,omitempty"`
	Namespaces []string  `json:"namespaces,omitempty"`
	NoFlush    bool      `json:"no_flush,omitempty"`
	Source     string    `json:"source,omitempty"` // sourceCluster or sourceFile
	Nodes      []string  `json:"nodes,omitempty"`  // members that have the key in a file
}

// Values of ListedKey.Source.
const (
	sourceCluster = "cluster"
	sourceFile    = "file"
)

// ListKey returns the description of a key.
func ListKey(k auth.Key) ListedKey {
	hash := k.Hash()
	tenant, noTenant := k.TenantFields()
	return ListedKey{
		Name: k.Name, Role: k.Role, SHA256: hex.EncodeToString(hash[:]), Created: k.Created,
		Tenant: tenant, NoTenant: noTenant, Namespaces: k.Namespaces, NoFlush: k.NoFlush,
	}
}

// hash returns the SHA-256 that a member has reported.
func (k *ListedKey) hash() session.KeyHash {
	hash, _ := auth.ParseHash(k.SHA256)
	return hash
}

// ForKeys turns a function about the cluster's keys into a handler.
func (s *Server) ForKeys(handle func(*request.Call) error) func(*request.Call) error {
	return func(c *request.Call) error {
		if s.StoredKeys == nil || s.KeyFiles == nil {
			return session.ErrNotFound.With("this node stores no keys")
		}
		return handle(c)
	}
}

// keyFiles asks all members for the keys in their files. A member that is cut off costs a part of the request's time only.
func (s *Server) keyFiles(c *request.Call) []KeyFile {
	ctx, cancel := context.WithTimeout(c.Ctx, s.RequestTimeout/4)
	defer cancel()
	return s.KeyFiles(ctx)
}

// ListKeys serves GET /cluster/keys/.
func (s *Server) ListKeys(c *request.Call) error {
	files := s.keyFiles(c)
	response := struct {
		Keys    []ListedKey `json:"keys"`
		Missing []string    `json:"missing_nodes,omitempty"`
	}{Keys: mergeKeys(s.StoredKeys.StoredKeys(), files)}
	for _, f := range files {
		if f.Silent {
			response.Missing = append(response.Missing, f.Node)
		}
	}
	return c.RespondJSON(http.StatusOK, response)
}

// mergeKeys makes one list of all valid keys, sorted by their names.
func mergeKeys(stored *session.StoredKeys, files []KeyFile) []ListedKey {
	keys := []ListedKey{}
	inCluster := make(map[session.KeyHash]int)
	for hash, k := range stored.ByHash {
		if k.Valid() {
			inCluster[hash] = len(keys)
			listed := ListKey(auth.StoredKey(hash, &k))
			listed.Source = sourceCluster
			keys = append(keys, listed)
		}
	}
	type named struct{ name, hash string } // two files may have one key under different names
	inFile := make(map[named]int)
	for _, f := range files {
		for _, k := range f.Keys {
			hash := k.hash()
			at, known := inCluster[hash]
			if !known {
				at, known = inFile[named{k.Name, k.SHA256}]
			}
			switch {
			case stored.ByHash[hash].Revoked != 0:
				continue
			case !known:
				at = len(keys)
				inFile[named{k.Name, k.SHA256}] = at
				k.Source, k.Nodes = sourceFile, nil
				keys = append(keys, k)
			}
			keys[at].Nodes = append(keys[at].Nodes, f.Node)
		}
	}
	for i := range keys {
		if used := stored.ByHash[keys[i].hash()].LastUsed; used != 0 {
			keys[i].LastUsed = used.Std()
		}
	}
	slices.SortFunc(keys, func(a, b ListedKey) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.SHA256, b.SHA256))
	})
	return keys
}

// CreateKey serves POST /cluster/keys/. The client has made the key and sends only its hash, so that it can repeat the request.
func (s *Server) CreateKey(c *request.Call) error {
	var role, hash, tenant string
	var noTenant bool
	var k auth.Key
	err := c.ReadMembers(request.Members{
		"name": &k.Name, "role": &role, "sha256": &hash, "tenant": &tenant, "no_tenant": &noTenant, "namespaces": &k.Namespaces, "no_flush": &k.NoFlush,
	})
	if err != nil {
		return err
	}
	k.Role = auth.Role(role)
	if k, err = k.WithTenant(tenant, noTenant); err == nil {
		k, err = k.WithHash(hash)
	}
	if err != nil {
		return session.ErrInvalidRequest.With("%v", err)
	}
	if err := s.checkSameApp(c, k); err != nil {
		return err
	}
	outcome, err := s.StoredKeys.CreateKey(c.Ctx, session.CreateKey{Hash: k.Hash(), Key: session.StoredKey{
		Name: k.Name, Role: string(k.Role), TenantID: k.Tenant, Namespaces: k.Namespaces, NoFlush: k.NoFlush,
	}})
	if err != nil {
		return err
	}
	c.Index = outcome.Index
	if _, _, err := s.keysEverywhere(c, outcome.Index); err != nil {
		c.Log().Warn("some nodes may not accept a new key yet", "key", k.Name, "error", err, "request_id", c.ID)
	}
	stored := s.StoredKeys.StoredKeys().ByHash[k.Hash()]
	created := ListKey(auth.StoredKey(k.Hash(), &stored))
	created.Source = sourceCluster
	if outcome.Count == 0 {
		return c.RespondJSON(http.StatusOK, created)
	}
	return c.RespondJSON(http.StatusCreated, created)
}

// checkSameApp compares a new key with the keys of the cluster and of all members' files.
func (s *Server) checkSameApp(c *request.Call, k auth.Key) error {
	names, _, err := c.Query("same_app_as")
	if err != nil || k.Role != auth.RoleService {
		return err
	}
	created := ListKey(k)
	created.Source = sourceCluster
	sameApp := strings.FieldsFunc(names, func(r rune) bool { return r == ',' })
	return CheckSameApp(created, sameApp, mergeKeys(s.StoredKeys.StoredKeys(), s.keyFiles(c)))
}

// maxOperatorsNamed limits how many other operator keys a revocation names. One that is valid suffices.
const maxOperatorsNamed = 16

// RevokeKey serves DELETE /cluster/keys/:sha256/, once no node accepts the key.
func (s *Server) RevokeKey(c *request.Call) error {
	hash, err := auth.ParseHash(c.Params.ByName("sha256"))
	if err != nil {
		return session.ErrInvalidRequest.With("%v", err)
	}
	req := session.RevokeKey{Hash: hash}
	if req.Force, err = c.Flag("force"); err != nil {
		return err
	}
	stored := s.StoredKeys.StoredKeys()
	known := stored.ByHash[hash].Valid() || stored.ByHash[hash].Revoked != 0
	for _, f := range s.keyFiles(c) {
		known = known || f.Silent // the member's file may have the key
		for _, k := range f.Keys {
			switch other := k.hash(); {
			case other == hash:
				known, req.Name, req.Role = true, k.Name, string(k.Role)
			case k.Role == auth.RoleOperator && stored.ByHash[other].Revoked == 0 && len(req.Operators) < maxOperatorsNamed && !slices.Contains(req.Operators, other):
				req.Operators = append(req.Operators, other)
			}
		}
	}
	if !known {
		return session.ErrNotFound.With("neither the cluster nor a keys file has a key with this hash")
	}
	outcome, err := s.StoredKeys.RevokeKey(c.Ctx, req)
	if err != nil {
		return err
	}
	c.Index = outcome.Index
	on, missing, err := s.keysEverywhere(c, outcome.Index)
	if err != nil {
		return session.ErrOutcomeUnknown.With("The key is revoked, but these nodes may accept it for a while: %s. Repeat the command until it succeeds.", strings.Join(missing, ", "))
	}
	if unaware := without(missing, stored.Informed); len(unaware) > 0 {
		return session.ErrOutcomeUnknown.With("The key is revoked. But %s cannot be reached, and does not know yet that keys can be revoked: if it is running, it accepts the key for "+
			"calls that need no majority, such as /cluster/status. Stop it until it can reach the other nodes, and repeat the command then.", strings.Join(unaware, ", "))
	}
	revoked := s.StoredKeys.StoredKeys().ByHash[hash]
	return c.RespondJSON(http.StatusOK, struct {
		Name    string   `json:"name"`
		SHA256  string   `json:"sha256"`
		On      []string `json:"applied_on"`
		Missing []string `json:"missing"`
	}{revoked.Name, hex.EncodeToString(hash[:]), on, append([]string{}, missing...)})
}

// keysEverywhere waits until every member has applied a change of the keys, or rejects all keys because it is cut off. It may
// wait longer than RequestTimeout. A member rejects them only if it knows that the cluster decides about keys, so
// keysEverywhere records which members know that.
func (s *Server) keysEverywhere(c *request.Call, index session.Index) (on, missing []string, err error) {
	// The caller may have revoked its own key, which must not end the wait.
	ctx, cancel := context.WithDeadline(context.Background(), c.LastMoment())
	defer cancel()
	on, missing, err = s.Cluster.Applied(ctx, index.Index)
	before := s.StoredKeys.StoredKeys().Informed
	if len(without(on, before)) > 0 {
		informed := append(slices.Clone(on), without(before, without(before, missing))...)
		slices.Sort(informed)
		if err := s.StoredKeys.NoteKeys(ctx, session.NoteKeys{Informed: informed}); err != nil {
			c.Log().Warn("a later revocation may need all nodes", "error", err, "request_id", c.ID)
		}
	}
	return on, missing, err
}

// without returns the texts that are not among others.
func without(all, others []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(text string) bool { return slices.Contains(others, text) })
}

// NameOfKey returns the name of the key in the path for the audit trail. If this node does not know the key, it looks into the keys
// files of the others, but only for an operator: nobody else may cause requests to all members.
func (s *Server) NameOfKey(c *request.Call) string {
	hash, err := auth.ParseHash(c.Params.ByName("sha256"))
	if err != nil || s.Keys == nil {
		return ""
	}
	name := s.Keys.NameOf(hash)
	if name != "" || !c.IsOperator() || s.KeyFiles == nil {
		return name
	}
	for _, f := range s.keyFiles(c) {
		for _, k := range f.Keys {
			if k.hash() == hash {
				return k.Name
			}
		}
	}
	return ""
}
