package load

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/session/duration"
)

// Profile selects the requests of a run.
type Profile string

// The profiles.
const (
	Create Profile = "create" // POST /api/sessions/create/ with the service key
	Get    Profile = "get"    // GET /api/sessions/current/ with a random token of Options.Tokens
	Patch  Profile = "patch"  // PATCH /api/sessions/current/ with a random token of Options.Tokens and a new value
	Mixed  Profile = "mixed"  // 95 % Get, 5 % Patch
	Write  Profile = "write"  // half Create, half Patch

	// Checked verifies every response. Each client repeatedly creates a session, patches it and logs out. After each of these
	// writes, it immediately sends a read that must show the write. If Options.Addrs is a load balancer, the write and the
	// read can reach different nodes. With Options.RatePerSecond, slow responses do not reduce the rate, because idle clients
	// send the next requests.
	Checked Profile = "checked"
)

// Profiles returns all profiles in the order in which a report shows them.
func Profiles() []Profile { return []Profile{Create, Get, Patch, Mixed, Write, Checked} }

// mixedPatchPercent is the percentage of patches in profile Mixed.
const mixedPatchPercent = 5

// Bounds and defaults of Options.
const (
	MaxClients      = 4096
	MaxRun          = time.Hour
	DefaultClients  = 64
	DefaultTimeout  = 10 * time.Second // a node responds within 5 s, even when there is no leader
	DefaultCountRun = 10 * time.Minute // time limit of a run that has a count but no duration
	MaxDataBytes    = 60 << 10
)

// Options describes one run. If a field is zero, the default in its comment applies.
type Options struct {
	Addrs []string // nodes as HOST:PORT

	// Send, if set, sends the requests to a server other than a node, so that both are measured in the same way. It is called
	// by all clients at once, each with its number. The kind is "read", "patch" or "create".
	Send func(ctx context.Context, client int, kind string) error

	Profile Profile
	Clients int // number of clients, each with one connection; default 64

	// The run ends after Duration or after Count requests, whichever comes first. At least one of them must be set.
	// They are counted from the end of WarmUp.
	Duration time.Duration
	Count    uint64
	WarmUp   time.Duration
	Stop     <-chan struct{} // if set, closing it ends the run before Duration is over; pending requests may still finish

	Timeout       time.Duration // time limit of one request, which may take up to 0.25 s longer; default 10 s
	RatePerSecond float64       // average rate of all clients together; 0 means as fast as possible
	Seed          uint64        // runs with the same seed choose the same sessions and values

	Key         string // service key (hfk_…), for creates
	Consistency string // value of the Holdfast-Consistency header of reads; no header if empty; unused by Checked

	// Logins holds values of the Authorization header for creates, each with the login JWT of a user. The clients share them
	// evenly. If Logins is set, Key is unused, and all data goes into the field "cart", which users must be allowed to write.
	Logins []string

	// Unlisted leaves writable_keys out of creates, which makes sessions smaller. The nodes' --writable-keys must then
	// have PatchedKeys.
	Unlisted bool

	// Tokens holds the sessions that Get, Patch, Mixed and Write use. Create adds its new sessions if Tokens is set.
	// Checked uses only sessions that it creates itself.
	Tokens *Tokens

	DataBytes       int           // size of the JSON data of created sessions; by default it varies from 400 to 600
	IdleTimeout     time.Duration // idle timeout of created sessions; 0 means the server's default
	AbsoluteTimeout time.Duration // absolute timeout of created sessions; 0 means the server's default
	ExpireAt        time.Time     // if set, replaces AbsoluteTimeout: all created sessions expire at this time at the latest

	Progress  func(Progress) // if set, called about five times a second by one goroutine, and never after Run has returned
	Responded func(Outcome)  // if set, called after each request by several goroutines at once, but never after Run has returned

	dial dialFunc // tests in fake time replace the network
}

// Progress describes how far a run has come.
type Progress struct {
	Elapsed, Total time.Duration // time since the start, including the warm-up; Total is the longest that the run may take
	Operations     uint64        // successful requests so far, including the warm-up
	Errors         uint64        // failed requests so far, including the warm-up
	Count          uint64        // Options.Count
}

// withDefaults sets the zero fields that have a default.
func (o Options) withDefaults() Options {
	if o.dial == nil {
		o.dial = new(net.Dialer).DialContext
	}
	if o.Clients == 0 {
		o.Clients = DefaultClients
	}
	if o.Timeout == 0 {
		o.Timeout = DefaultTimeout
	}
	if o.Duration == 0 && o.Count > 0 {
		o.Duration = DefaultCountRun
	}
	return o
}

// Validate returns all faults of the options at once. Run calls it.
func (o Options) Validate() error {
	o = o.withDefaults()
	var faults []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			faults = append(faults, fmt.Errorf(format, args...))
		}
	}
	check(len(o.Addrs) > 0 || o.Send != nil, "addrs: at least one node is needed")
	for _, addr := range o.Addrs {
		_, _, err := net.SplitHostPort(addr)
		check(err == nil, "addrs: %q is not HOST:PORT", addr)
	}
	check(slices.Contains(Profiles(), o.Profile), "profile: %q is none of %v", o.Profile, Profiles())
	check(o.Clients > 0 && o.Clients <= MaxClients, "clients: %d is not in 1 to %d", o.Clients, MaxClients)
	check(o.Duration > 0 && o.WarmUp >= 0 && o.WarmUp+o.Duration <= MaxRun,
		"duration: a run needs a duration or a count, and ends within %v", duration.Format(MaxRun))
	check(o.Timeout >= time.Millisecond && o.Timeout <= time.Minute, "timeout: %v is not in 1ms to 1m", duration.Format(o.Timeout))
	check(o.RatePerSecond >= 0, "rate: %v is negative", o.RatePerSecond)
	check(o.DataBytes == 0 || o.DataBytes >= minDocumentBytes && o.DataBytes <= MaxDataBytes,
		"data bytes: %d is not in %d to %d", o.DataBytes, minDocumentBytes, MaxDataBytes)
	if o.Send == nil {
		creates := slices.Contains([]Profile{Create, Write, Checked}, o.Profile)
		check(!creates || o.Key != "" || len(o.Logins) > 0, "key: creates need a service key")
		ownSessions := slices.Contains([]Profile{Create, Checked}, o.Profile)
		check(ownSessions || o.Tokens != nil && o.Tokens.Len() > 0, "tokens: profile %s needs sessions; preload some", o.Profile)
	}
	for _, value := range append([]string{o.Key, o.Consistency}, o.Logins...) {
		check(headerSafe(value), "a header value holds control characters")
	}
	return errors.Join(faults...)
}

func headerSafe(value string) bool {
	for i := range len(value) {
		if value[i] < ' ' || value[i] == 0x7f {
			return false
		}
	}
	return true
}
