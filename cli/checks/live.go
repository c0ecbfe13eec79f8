package checks

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/httpclient"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/health"
)

// anyCertificate accepts every certificate. It is only for pages that need no secret: the certificate may name another host than
// the one that is dialled here, and a node with an expired certificate is still alive.
var anyCertificate = httpclient.New(httpclient.WithPings(&http.Transport{
	DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
}), 0)

// Lifeless reports for each node whether /livez responds with 200. A node without a quorum counts as alive: a restart
// would not help it, and would take away a vote that the cluster needs.
//
// The health checks of released images name port 8080 of this machine. If nothing listens there, Lifeless asks the node to which
// the variables in the environment belong, because they may set another port.
func (c *Plugin) Lifeless(ctx context.Context, environ []string) (found []health.Finding) {
	for _, addr := range c.Addrs {
		err := askLive(ctx, addr)
		if errors.Is(err, syscall.ECONNREFUSED) && settings.IsLoopback(hostOf(addr)) {
			if own := nodeAddr(nil, environ); own != "" && askLive(ctx, own) == nil {
				addr, err = own, nil
			}
		}
		if err != nil {
			found = append(found, health.Failure("live", "", "%s: /livez: %v", addr, err))
		} else {
			found = append(found, health.Well("live", "%s is alive", addr))
		}
	}
	return found
}

// askLive requests /livez. If addr has no scheme, it tries HTTPS after HTTP: a port for HTTPS responds with 400 to plain HTTP.
func askLive(ctx context.Context, addr string) error {
	base, err := remote.BaseURL(addr)
	if err != nil {
		return err
	}
	response, _, err := fetch(ctx, anyCertificate, base+"/livez")
	if err == nil && response.StatusCode == http.StatusBadRequest && !strings.Contains(addr, "://") {
		response, _, err = fetch(ctx, anyCertificate, "https://"+addr+"/livez")
	}
	switch {
	case err != nil:
		return err
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("status %d", response.StatusCode)
	case response.Header.Get("Holdfast-Node") == "":
		return errNoNode
	}
	return nil
}

// isOwnHost reports whether a host is an address of this machine.
func isOwnHost(host string) bool {
	if settings.IsLoopback(host) {
		return true
	}
	own, _ := net.InterfaceAddrs() // without them, only loopback counts
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(net.ParseIP(host))
	})
}

// FindOwnNode replaces the addresses by that of the node to which an environment belongs. It changes nothing if this is not
// the environment of a node.
func (c *Plugin) FindOwnNode(environ []string) {
	if addr := nodeAddr(ownServer(environ)); addr != "" {
		c.Addrs = []string{addr}
	}
}

// UseOwnNode returns the URL of the running node whose environment this command shares, as in a container, or "" if there is none.
// From then on, requests trust that node's certificate.
func UseOwnNode(environ []string) string {
	if cfg, _ := config.Parse(nil, environ); cfg.DataDir == "" { // every image sets it
		return ""
	}
	args, environ := ownServer(environ)
	if args == nil {
		return ""
	}
	environ, _ = config.WithOwnSettings(args, environ)
	cfg, _ := config.Parse(args, environ) // the node runs with them
	trustOwn(cfg)
	return OwnURL(cfg)
}

// UseSetUpNode returns the URL and the cluster key file of the node that `holdfast init` set up, or empty strings if there is
// none. From then on, requests trust that node's certificate.
func UseSetUpNode(environ []string) (url, clusterKeyFile string) {
	environ, found := config.WithOwnSettings(nil, environ)
	if !found {
		return "", ""
	}
	cfg, _ := config.Parse(nil, environ) // the server reports mistakes in its settings
	trustOwn(cfg)
	return OwnURL(cfg), cfg.ClusterKeyFile
}

// trustOwn makes requests trust the certificate of a node on this machine. If this user can't read it, they report the unknown
// authority.
func trustOwn(cfg config.Config) {
	if _, port, err := net.SplitHostPort(cfg.HTTPAddr); err == nil && cfg.TLSCert != "" {
		_ = remote.TrustOwnNode(port, cfg.TLSCert)
	}
}

// nodeAddr returns the URL of a node on this machine that was started with the given arguments and environment. It returns ""
// if they do not describe a node.
func nodeAddr(args, environ []string) string {
	environ, _ = config.WithOwnSettings(args, environ)
	cfg, _ := config.Parse(args, environ) // the node runs, even if somebody has made a mistake in its file since
	if args == nil && !(&Doctor{Server: cfg}).Local() {
		return ""
	}
	return OwnURL(cfg)
}

// OwnURL returns the URL at which this machine reaches its own node. A server that listens on all addresses is reached at 127.0.0.1,
// because an image without /etc/hosts does not know the name localhost.
func OwnURL(cfg config.Config) string {
	host, port, _ := net.SplitHostPort(cfg.HTTPAddr) // no server runs with an invalid address
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	scheme := "http://"
	if cfg.TLSCert != "" {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(host, port)
}

// ownServer returns the arguments and the environment of the running server that has all HOLDFAST_ variables of the given
// environment, and the same network as this process. In a container, that is the node whose health is checked. If there is no
// such server, or more than one, args is nil and the environment is the given one.
func ownServer(environ []string) (args, of []string) {
	ours := slices.DeleteFunc(slices.Clone(environ), func(pair string) bool { return !strings.HasPrefix(pair, settings.EnvPrefix) })
	network, _ := os.Readlink("/proc/self/ns/net")
	processes, _ := filepath.Glob("/proc/[0-9]*") // none on systems without /proc
	of = environ
	for _, process := range processes {
		started := readWords(process + "/cmdline")
		if len(started) < 2 || filepath.Base(started[0]) != "holdfast" || started[1] != "server" {
			continue
		}
		env := readWords(process + "/environ")
		where, err := os.Readlink(process + "/ns/net")
		if err != nil || where != network || slices.ContainsFunc(ours, func(pair string) bool { return !slices.Contains(env, pair) }) {
			continue // another node, or one whose settings this user may not read
		}
		if args != nil {
			return nil, environ
		}
		args, of = started[2:], env
	}
	return args, of
}

// readWords reads a file of /proc whose words end with zero bytes. It returns nil if this user may not read it.
func readWords(path string) []string {
	raw, err := os.ReadFile(path)
	if err != nil || len(raw) == 0 {
		return nil
	}
	return strings.Split(strings.TrimSuffix(string(raw), "\x00"), "\x00")
}
