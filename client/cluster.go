package holdfast

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"
)

// Cluster has the calls for operators. They need an operator key, "hfo_…".
type Cluster struct{ caller *caller }

// Cluster returns the calls for operators.
func (c *Client) Cluster() *Cluster { return &Cluster{c.service(nil)} }

// ClusterStatus is the status of the cluster and of each member.
type ClusterStatus struct {
	Cluster          string   `json:"cluster"` // the cluster id, with which every index for WithIndex begins
	Leader           string   `json:"leader"`  // "" if there is no leader
	Term             uint64   `json:"term"`
	Healthy          bool     `json:"healthy"`
	FailureTolerance int      `json:"failure_tolerance"` // how many more voters may fail before the quorum is lost
	FeatureLevel     int      `json:"feature_level"`
	Members          []Member `json:"members"`
}

// Member is one node of the cluster. If the node did not answer, only the values that other nodes know are set.
type Member struct {
	ID            string    `json:"id"`
	HTTPAddr      string    `json:"http_addr"`
	ClusterAddr   string    `json:"cluster_addr"`
	Version       string    `json:"version"`
	Role          string    `json:"role"`
	Zone          string    `json:"zone"`
	Voter         bool      `json:"voter"`
	Demoted       bool      `json:"demoted"`
	State         string    `json:"state"` // leader, follower, candidate, joining, draining or down
	LastContactMS int64     `json:"last_contact_ms"`
	AppliedIndex  uint64    `json:"applied_index"`
	AppliedAt     time.Time `json:"applied_at"`     // time at which the last applied entry was written
	LastLogIndex  uint64    `json:"last_log_index"` // index of the last entry in its log
	LastLogTerm   uint64    `json:"last_log_term"`
	DataDir       string    `json:"data_dir"`
	Lag           uint64    `json:"lag"`    // log entries that the most advanced member has applied and this one has not
	LagMS         int64     `json:"lag_ms"` // milliseconds between its last applied entry and that of the most advanced member
	FeatureLevel  int       `json:"feature_level"`
	DiskFreeBytes int64     `json:"disk_free_bytes"`
	DiskSizeBytes int64     `json:"disk_size_bytes"`
	StateHash     string    `json:"state_hash"`
	KeysDigest    string    `json:"keys_digest"`
	PolicyDigest  string    `json:"policy_digest"`
	ClusterKeys   []string  `json:"cluster_keys"` // names of the accepted cluster keys
	Healthy       bool      `json:"healthy"`
	HealthySince  time.Time `json:"healthy_since"`
	Clock         time.Time `json:"clock"`
	Started       time.Time `json:"started"` // start of its process, by its own clock
	Detail        string    `json:"detail"`
}

// MembershipEffect is the effect of a membership change. With DryRun, it is the effect that the change would have.
type MembershipEffect struct {
	Action                 string `json:"action"`
	Node                   string `json:"node"`
	Changed                bool   `json:"changed"`
	Leader                 string `json:"leader"`
	VotersBefore           int    `json:"voters_before"`
	Voters                 int    `json:"voters"`
	FailureToleranceBefore int    `json:"failure_tolerance_before"` // how many more voters may fail; negative without a quorum
	FailureTolerance       int    `json:"failure_tolerance"`
}

// Force allows a membership change that loses the quorum.
func Force() Option {
	return func(t *terms) { t.force = "true" }
}

// DryRun returns the effect of a membership change without making it.
func DryRun() Option {
	return func(t *terms) { t.dryRun = "true" }
}

// Status returns the status of the cluster.
func (c *Cluster) Status(ctx context.Context) (*ClusterStatus, error) {
	return decode[ClusterStatus](c.caller.read(ctx, "", "/cluster/status/", terms{}))
}

// Promote makes a member a voter.
func (c *Cluster) Promote(ctx context.Context, node string, options ...Option) (*MembershipEffect, error) {
	return c.change(ctx, http.MethodPost, "/cluster/nodes/"+url.PathEscape(node)+"/promote/", nil, options)
}

// Demote removes a member's vote. The member still serves reads.
func (c *Cluster) Demote(ctx context.Context, node string, options ...Option) (*MembershipEffect, error) {
	return c.change(ctx, http.MethodPost, "/cluster/nodes/"+url.PathEscape(node)+"/demote/", nil, options)
}

// Drain makes a member finish its requests and stop its process. The node remains a member.
func (c *Cluster) Drain(ctx context.Context, node string, options ...Option) (*MembershipEffect, error) {
	return c.change(ctx, http.MethodPost, "/cluster/nodes/"+url.PathEscape(node)+"/drain/", nil, options)
}

// Remove removes a member from the cluster. Its process stops.
func (c *Cluster) Remove(ctx context.Context, node string, options ...Option) (*MembershipEffect, error) {
	return c.change(ctx, http.MethodDelete, "/cluster/nodes/"+url.PathEscape(node)+"/", nil, options)
}

// TransferLeadership makes a node the leader. With "", the healthy voter with the most recent log becomes the leader.
func (c *Cluster) TransferLeadership(ctx context.Context, to string, options ...Option) (*MembershipEffect, error) {
	body := map[string]string{}
	if to != "" {
		body["to"] = to
	}
	return c.change(ctx, http.MethodPost, "/cluster/transfer-leadership/", body, options)
}

func (c *Cluster) change(ctx context.Context, method, path string, body any, options []Option) (*MembershipEffect, error) {
	t := terms{}.with(options)
	w := writeRequest{method: method, path: query(path, "force", t.force, "dry_run", t.dryRun)}
	if body == nil {
		return decode[MembershipEffect](c.caller.write(ctx, w, nil, t))
	}
	return decode[MembershipEffect](c.caller.writeJSON(ctx, w, body, t))
}

// Sweep removes expired sessions and items, and returns their number.
func (c *Cluster) Sweep(ctx context.Context) (int, error) {
	swept, err := decode[struct{ Expired int }](c.caller.write(ctx, writeRequest{method: http.MethodPost, path: "/cluster/sweep/"}, nil, terms{}))
	if err != nil {
		return 0, err
	}
	return swept.Expired, nil
}

// KeyStep is the result of one step of a cluster key rotation.
type KeyStep struct {
	Step    string   `json:"step"`
	Key     string   `json:"key"`  // name of the new key
	Done    []string `json:"done"` // members that have completed the step
	Missing []struct {
		ID     string `json:"id"`
		Reason string `json:"reason"`
	} `json:"missing"`
}

// RotateKey performs a step of a cluster key rotation on every member. The steps are "install", "use" and "remove", in
// this order. Repeating a completed step succeeds.
func (c *Cluster) RotateKey(ctx context.Context, step string) (*KeyStep, error) {
	return decode[KeyStep](c.caller.write(ctx, writeRequest{method: http.MethodPost, path: "/cluster/key/" + url.PathEscape(step) + "/"}, nil, terms{}))
}

// SaveSnapshot writes an archive of the whole state to w. It asks one node and does not retry. Only ctx limits the
// time. The archive ends with a checksum, which the command "holdfast snapshot inspect" verifies.
func (c *Cluster) SaveSnapshot(ctx context.Context, w io.Writer) error {
	response, err := c.transfer(ctx, &request{method: http.MethodGet, path: "/cluster/snapshot/", header: make(http.Header)}, http.NoBody)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, err = io.Copy(w, response.Body)
	return err
}

// Restored is the result of restoring an archive. The first three fields are numbers of sessions and items.
type Restored struct {
	Restored    int    `json:"restored"`
	SkippedDead int    `json:"skipped_dead"` // not restored, because they have ended since, or need "revert"
	Unchanged   int    `json:"unchanged"`
	Cluster     string `json:"cluster"` // the new cluster id; nodes ignore indexes with the old one
	TookMS      int64  `json:"took_ms"`
}

// RestoreSnapshot restores an archive through one node. Only ctx limits the time.
//
// If the cluster has ever had a session, the argument "sessions" must be "" or "revert". Each session of the archive
// that is still live then gets the data that it has in the archive. Sessions that have ended are not restored. Only
// "revert" also reverts Redis values and items without an owner, which can undo logouts.
//
// If the cluster has never had a session, the argument "sessions" must be "all" or "none". With "all", every session
// that has not expired is restored, even if its user has logged out since the archive was made. With "none", all users
// must log in again.
func (c *Cluster) RestoreSnapshot(ctx context.Context, archive io.Reader, sessions string) (*Restored, error) {
	header := http.Header{"Content-Type": {"application/octet-stream"}}
	r := &request{method: http.MethodPut, path: query("/cluster/snapshot/", "sessions", sessions), header: header}
	response, err := c.transfer(ctx, r, archive)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return decode[Restored](readAnswer(response))
}

// transfer sends a request with a body of any length to one node. The caller closes the body of the response.
func (c *Cluster) transfer(ctx context.Context, r *request, body io.Reader) (_ *http.Response, err error) {
	t := c.caller.client.transport
	t.nodes.checkFailed(t.ready)
	node := t.nodes.next()
	defer func() {
		if errors.Is(err, ErrUnavailable) {
			t.nodes.fail(node, err)
		}
	}()
	c.caller.identify(r.header, terms{})
	response, err := t.send(ctx, node, r, body)
	if err != nil {
		return nil, explain(ctx, node, err)
	}
	if response.StatusCode == http.StatusOK {
		return response, nil
	}
	defer response.Body.Close()
	a, err := readAnswer(response)
	if err != nil {
		return nil, explain(ctx, node, err)
	}
	return nil, c.caller.refusal(a)
}
