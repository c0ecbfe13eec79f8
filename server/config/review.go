package config

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math"
	"net"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/session"
)

// Review adds a warning to read.Warnings for each value that probably does not mean what the operator intended.
func (c *Config) Review(read *settings.Reading) {
	c.warnOfEmpty(read)
	c.dropUnusedJoins(read)
	c.fitDisk(read, diskSize(c.DataDir))
	c.listenForOthers(read, net.DefaultResolver.LookupNetIP)
	if strings.Contains(c.AuthUserPrefix, " #") { // removing the comment here would change stored user IDs
		read.Warn("auth-user-prefix", "if a comment is meant, remove it; sessions from before then keep their user IDs",
			"%q is used with the text after #", c.AuthUserPrefix)
	}
	for setting, claim := range map[string]string{
		"jwt-tenant-claim": c.JWTTenantClaim, "jwt-auth-time-claim": c.JWTAuthTimeClaim, "jwt-acr-claim": c.JWTACRClaim, "jwt-amr-claim": c.JWTAMRClaim,
	} {
		if strings.ContainsAny(claim, " \t\"',;") {
			read.Warn(setting, "write the name of one claim", "%q is compared literally, and probably no login JWT has such a claim", claim)
		}
	}
	issuers := append([]string{c.ConsoleOIDCIssuer, c.AuthOIDCIssuer}, c.JWTIssuer...)
	urls, _ := auth.ParseInternalURLs(c.ProviderInternalURL) // Validate reports the error
	for _, u := range urls {
		if !slices.ContainsFunc(issuers, u.Serves) {
			read.Warn("provider-internal-url", "write the beginning of an issuer, with its port if it has one, before the equals sign",
				"%s=%s has no effect, because no issuer begins with %s", u.Public, u.Internal, u.Public)
		}
	}
	for setting, entries := range map[string][]string{
		"writable-keys": c.WritableKeys, "jwt-writable-keys": c.JWTWritableKeys,
		"jwt-audience": c.JWTAudience, "jwt-logout-audience": c.JWTLogoutAudience,
	} {
		for _, entry := range entries {
			meansAll := entry == session.AnyKey && strings.HasSuffix(setting, "writable-keys")
			if strings.ContainsFunc(entry, isStray) || strings.Contains(entry, "*") && !meansAll {
				read.Warn(setting, "separate the entries with commas, and write each in full", "%q is a single entry, and is compared literally", entry)
			}
		}
	}
	for _, entry := range c.AuthAllow {
		if why, remedy := c.whyAllowsNobody(entry); why != "" {
			read.Warn("auth-allow", remedy, "%q %s", entry, why)
		}
	}
	for _, entry := range c.ProtectedKeys {
		if others := otherReadings(entry); others != nil {
			read.Warn("protected-keys", "separate the entries with commas, and omit comments", "%q is a single entry, but may mean %q, so both readings are protected", entry, others)
		}
	}
}

// bareDomain matches what is probably a domain, and not the name of a group.
var bareDomain = regexp.MustCompile(`(?i)^\.?([a-z0-9-]+\.)+(com|org|net|edu|gov|io|dev|[a-z]{2})$`)

// whyAllowsNobody returns why an entry of --auth-allow probably matches no one and what to do, or "" if it can match.
func (c *Config) whyAllowsNobody(entry string) (why, remedy string) {
	domain, isDomain := strings.CutPrefix(entry, "@")
	isAddress := strings.Contains(entry, "@")
	switch {
	case entry == "*":
		return "", ""
	case strings.Contains(entry, "*"):
		return "matches no one, because * works only on its own", "write @ and each domain in full, such as @example.com"
	case isDomain && (domain == "" || domain[0] == '.' || strings.Contains(domain, "@") || strings.ContainsFunc(domain, isStray)):
		return "matches no one, because it isn't one domain", "write @ and each domain in full, and separate the entries with commas"
	case isAddress && !strings.Contains(entry, "=") && strings.ContainsFunc(entry, isStray):
		return "is a single entry, so it matches no address", "write only the addresses, and separate them with commas"
	case isDomain && len(c.AuthOIDCScopes) > 0 && !slices.Contains(c.AuthOIDCScopes, "email"):
		return "matches no one if the provider needs the scope email to send addresses", "add email to --auth-oidc-scopes"
	case bareDomain.MatchString(entry):
		return "matches only a group with this name", "for the addresses in a domain, write @" + strings.TrimPrefix(entry, ".")
	case !isAddress && (&auth.Issuer{Issuer: c.AuthOIDCIssuer}).IsGoogle():
		return "matches no one, because Google's logins have no groups", "list addresses, or @ and your domain"
	}
	return "", ""
}

// isStray reports whether a character in a list entry was probably meant to separate or enclose entries.
func isStray(r rune) bool {
	return unicode.IsSpace(r) || strings.ContainsRune(",;|，、；\"'`“”‘’()[]{}<>$\\", r)
}

// otherReadings returns the fields that an entry of --protected-keys may stand for, besides itself.
func otherReadings(entry string) (keys []string) {
	for line := range strings.Lines(entry) {
		line, _, _ = strings.Cut(line, "#")
		keys = append(append(keys, strings.TrimSpace(line)), strings.FieldsFunc(line, isStray)...)
	}
	keys = slices.DeleteFunc(session.SortedKeys(keys), func(key string) bool { return key == entry || key == "" })
	if len(keys) == 0 {
		return nil
	}
	return keys
}

// protectedKeys returns the fields of every reading of --protected-keys. A field too many is noticed at once, while a missing
// one leaves a hole.
func (c Config) protectedKeys() []string {
	keys := slices.Clone(c.ProtectedKeys)
	for _, entry := range c.ProtectedKeys {
		keys = append(keys, otherReadings(entry)...)
	}
	return keys
}

// dropUnusedJoins warns about addresses to join that have no effect, and removes them.
func (c *Config) dropUnusedJoins(read *settings.Reading) {
	c.Join = slices.DeleteFunc(c.Join, func(addr string) bool {
		host, port, err := net.SplitHostPort(addr)
		if settings.IsLinkLocal(cmp.Or(host, addr)) {
			read.Warn("join", "write another address of that machine, or its host name", "%q: is a link-local address, which gossip cannot use; the entry has no effect", addr)
			return true
		}
		_, noPort := strconv.ParseUint(port, 10, 16)
		if err != nil || host != "" && noPort == nil {
			return false
		}
		read.Warn("join", "correct or remove the entry", "%q: must be HOST:PORT with a numeric port; the entry has no effect", addr)
		return true
	})
}

// listenForOthers looks for loopback addresses at which nodes on other machines cannot reach this one. Some are hidden behind
// a host name: Debian's installer writes the machine's own name into /etc/hosts, with the address 127.0.1.1. In that case, the
// node opens its cluster and gossip ports on all addresses, because only nodes with the cluster key can use them. It only warns
// about the other ports: opening them could expose data.
func (c *Config) listenForOthers(read *settings.Reading, lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	isLoopback := func(addr string) bool {
		host, _, _ := net.SplitHostPort(addr) // Validate reports the error
		ips, _ := lookup(ctx, "ip", host)     // an unknown name is that of another machine
		return slices.ContainsFunc(ips, netip.Addr.IsLoopback)
	}
	joinsOthers := sync.OnceValue(func() bool {
		return slices.ContainsFunc(c.JoinAddrs(), func(addr string) bool { return !isLoopback(addr) })
	})
	for _, s := range []struct {
		name     string
		addr     *string
		forNodes bool
	}{
		{"advertise-addr", &c.AdvertiseAddr, true},
		{"cluster-addr", &c.ClusterAddr, true},
		{"gossip-addr", &c.GossipAddr, true},
		{"http-addr", &c.HTTPAddr, false},
		{"admin-addr", &c.AdminAddr, false},
		{"redis-addr", &c.RedisAddr, false},
	} {
		host, port, _ := net.SplitHostPort(*s.addr)
		isName := !settings.IsLoopback(host)
		isFine := !isName && !s.forNodes || isName && s.name == "advertise-addr" // other machines look that name up themselves
		if isFine || !isLoopback(*s.addr) || !joinsOthers() {
			continue
		}
		switch {
		case !isName:
			read.Warn(s.name, "write :"+port, "%s: nodes on other machines cannot reach a loopback address", *s.addr)
		case s.forNodes:
			read.Warn(s.name, "write :"+port, "%s: this machine takes %s for a loopback address, so the node listens on all addresses instead", *s.addr, host)
			c.AdvertiseAddr = cmp.Or(c.AdvertiseAddr, c.ClusterAddr)
			*s.addr = ":" + port
		default:
			read.Warn(s.name, "write the IP address at which others should connect", "%s: this machine takes %s for a loopback address, so other machines cannot connect", *s.addr, host)
		}
	}
}

// fitDisk lowers the defaults that would fill a disk below 1 GiB, or make it seem nearly full while it is empty. Values that an
// operator has set stay as they are.
func (c *Config) fitDisk(read *settings.Reading, size int64) {
	for _, s := range []struct {
		name  string
		value *int64
		share int64
	}{
		{"disk-low-bytes", &c.DiskLowBytes, 4},
		{"disk-reserve-bytes", &c.DiskReserveBytes, 16},
		{"snapshot-bytes", &c.SnapshotBytes, 16},
		{"trailing-bytes", &c.TrailingBytes, 16},
	} {
		if !read.IsSet(s.name) {
			*s.value = min(*s.value, size/s.share)
		}
	}
}

// diskSize returns the size of the disk for a data directory that may not exist yet. If the size is unknown, it returns a large
// number.
func diskSize(dir string) int64 {
	_, size, err := datadir.DiskSpace(dir)
	switch {
	case err == nil:
		return size
	case errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir):
		return diskSize(filepath.Dir(dir))
	}
	return math.MaxInt64
}
