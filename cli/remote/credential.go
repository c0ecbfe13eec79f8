package remote

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/settings"
)

// signWith begins a Key that is no API key, but names a file with the cluster key. Requests are then signed, and no secret is
// sent. The path stands in place of the secret, so that it does no harm if a command sends or prints its Key.
const signWith = "cluster-key-file:"

// Where a node from a package or the container image has its cluster key, and where it listens.
const (
	packagedClusterKey = "/etc/holdfast/cluster.key"
	packagedAddr       = "127.0.0.1:8080"
)

// ErrNoKey means that a command has neither an API key nor the cluster key.
var ErrNoKey = errors.New("key is required")

// ClusterKey returns a Key with which requests are signed, or "" if this user cannot read the cluster key in the file. The path
// may be empty: that of the packages is the default.
func ClusterKey(path string) string {
	path = cmp.Or(path, packagedClusterKey)
	if _, err := pki.ParseKeyFile(path); err != nil {
		return ""
	}
	return signWith + path
}

// Signs reports whether requests are signed with the cluster key, because no API key was given.
func (r *Remote) Signs() bool { return strings.HasPrefix(r.Key, signWith) }

// checkKey returns an error if there is no usable key. Without an API key, it chooses the cluster key, if this user can read it.
//
// This gives nobody new rights, because whoever has the cluster key can act as any node. It is also safe over plain HTTP: a
// listener learns no secret, and can only repeat the same request for a minute.
func (r *Remote) checkKey() error {
	isStray := func(c rune) bool { return c <= ' ' || c > '~' || strings.ContainsRune(`="',`, c) }
	switch {
	case r.Signs():
		return nil
	case r.Key != "":
		return settings.Check(!strings.ContainsFunc(r.Key, isStray), "key: contains more than a key: use only the text that begins with hfk_ or hfo_")
	}
	if _, err := pki.ParseKeyFile(r.clusterKeyFile); err != nil {
		return fmt.Errorf("%w: set %s, or add --key KEY; on a node, root can use the cluster key instead, with --cluster-key-file (%w)", ErrNoKey, settings.Variable("key"), err)
	}
	r.Key = signWith + r.clusterKeyFile
	if r.clusterKeyFile == packagedClusterKey && !r.flags.IsSet("addr") {
		r.Addrs = []string{packagedAddr} // DefaultAddr is for development: here, another user's program could have that port
	}
	return nil
}

// NeedsAPIKey returns an error if there is only the cluster key, for a command that cannot sign its requests. The role is that of
// the key that the command needs.
func (r *Remote) NeedsAPIKey(role auth.Role) error {
	return settings.Check(!r.Signs(), "key is required, because the cluster key isn't enough for this: holdfast keys create --role %s --name NAME prints one. Set it in %s",
		role, settings.Variable("key"))
}

// authorize adds the API key to a request, or signs the request with the cluster key.
func (r *Remote) authorize(request *http.Request) error {
	path, signs := strings.CutPrefix(r.Key, signWith)
	if !signs {
		if r.Key != "" {
			request.Header.Set("Authorization", "Bearer "+r.Key)
		}
		return nil
	}
	var body []byte
	if request.Body != nil {
		if request.GetBody == nil { // an archive, which is read only while it is sent
			return r.NeedsAPIKey(auth.RoleOperator)
		}
		content, err := request.GetBody()
		if err != nil {
			return err
		}
		if body, err = io.ReadAll(content); err != nil {
			return err
		}
	}
	keys, err := pki.ParseKeyFile(path) // for each request, because holdfast cluster-key rotate replaces the key
	if err != nil {
		return err
	}
	proof := auth.SignRequest(keys[0].Requests(), time.Now(), request.Method, request.URL.RequestURI(), body)
	request.Header.Set("Authorization", auth.ClusterScheme+" "+proof)
	return nil
}
