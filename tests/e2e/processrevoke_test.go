package e2e

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

// follow opens an event stream. It returns a channel that is closed when the stream ends.
func (n *processNode) follow(key string) <-chan struct{} {
	n.cluster.t.Helper()
	request := must.Get(http.NewRequestWithContext(n.cluster.t.Context(), http.MethodGet, "http://"+n.HTTPAddr+"/api/events/", http.NoBody))(n.cluster.t)
	request.Header.Set("Authorization", "Bearer "+key)
	request.Header.Set("Accept", "text/event-stream")
	got := must.Get(http.DefaultClient.Do(request))(n.cluster.t)
	if got.StatusCode != http.StatusOK {
		n.cluster.t.Fatal(got.Status)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer got.Body.Close()
		_, _ = io.Copy(io.Discard, got.Body)
	}()
	return ended
}

// All nodes have the keys in their keys files, and nobody edits the files. One node is cut off while the keys are revoked.
func TestKeysRevoke_NoNodeAcceptsRevokedKey(t *testing.T) {
	t.Parallel()
	c := newProcesses(t, harness.ClusterConfig{Size: 3, RedisNamespace: "shop", Args: []string{"--max-staleness", "2s", "--request-timeout", "1s"}})
	c.startAll()
	operator := "Bearer " + c.Operator
	hashOf := func(key string) string {
		sum := sha256.Sum256([]byte(key))
		return hex.EncodeToString(sum[:])
	}
	signed := func(method, path string) string {
		return auth.ClusterScheme + " " + auth.SignRequest(c.readClusterKeys(c.ClusterKeyFile())[0].Requests(), time.Now(), method, path, nil)
	}
	fresh := "hfk_" + (rand.Text() + rand.Text())[:43]
	testkit.Eventually(t, "the cluster stores keys", func() bool {
		return c.nodes[0].ask("POST", "/cluster/keys/?same_app_as=service", operator, `{"name":"fresh","role":"service","sha256":"`+hashOf(fresh)+`"}`).Status < 300
	})
	for _, n := range c.nodes {
		if got := n.ask("GET", "/api/stats/", "Bearer "+fresh, ""); got.Status != http.StatusOK {
			t.Errorf("%s refuses the new key: %v", n.ID, got)
		}
	}

	cut := c.others(c.leader())[0]
	left := c.others(cut)
	streams := make(map[*processNode][]<-chan struct{})
	clients := make(map[*processNode]*harness.Redis)
	for _, n := range c.nodes {
		streams[n] = []<-chan struct{}{n.follow(c.Service), n.follow(fresh)}
		client := must.Get(harness.DialRedis(t.Context(), n.RedisAddr, c.Redis))(c.t)
		defer client.Close()
		clients[n] = client
		must.Get(client.Do("SET", "sess:1", "text"))(t)
	}
	cut.signal(syscall.SIGSTOP)
	for _, key := range []string{c.Service, fresh, c.Redis} {
		got := left[0].ask("DELETE", "/cluster/keys/"+hashOf(key)+"/", operator, "")
		if got.Status != http.StatusOK || len(got.Member(t, "missing").([]any)) != 1 {
			t.Fatal(got)
		}
		// The call has returned, so no node accepts the key from now on.
		for _, n := range left {
			if got := n.ask("GET", "/api/stats/", "Bearer "+key, ""); got.Status != http.StatusUnauthorized {
				t.Errorf("%s accepts a revoked key: %v", n.ID, got)
			}
		}
	}
	for _, n := range left {
		if reply, err := clients[n].Do("GET", "sess:1"); err == nil {
			t.Errorf("%s answers an old connection with %v", n.ID, reply)
		}
		if client, err := harness.DialRedis(t.Context(), n.RedisAddr, c.Redis); err == nil {
			client.Close()
			t.Errorf("%s accepts a revoked password", n.ID)
		}
	}

	// Now the node that knows nothing of this is alone.
	for _, n := range left {
		n.signal(syscall.SIGSTOP)
	}
	cut.signal(syscall.SIGCONT)
	for _, key := range []string{c.Service, fresh, c.Operator} {
		for _, path := range []string{"/cluster/status/", "/api/stats/"} {
			if key == c.Operator && path == "/cluster/status/" {
				continue // the exception for emergencies
			}
			if got := cut.ask("GET", path, "Bearer "+key, ""); got.Status != http.StatusServiceUnavailable && got.Status != http.StatusUnauthorized {
				t.Errorf("%s is cut off and answers %s: %v", cut.ID, path, got)
			}
		}
	}
	if reply, err := clients[cut].Do("GET", "sess:1"); err == nil {
		t.Errorf("%s is cut off and answers an old connection with %v", cut.ID, reply)
	}
	if got := cut.ask("GET", "/cluster/status/", signed("GET", "/cluster/status/"), ""); got.Status != http.StatusOK {
		t.Errorf("%s does not accept the cluster key: %v", cut.ID, got)
	}
	for _, n := range left {
		n.signal(syscall.SIGCONT)
	}
	for _, n := range c.nodes {
		for _, ended := range streams[n] {
			testkit.Eventually(t, "the streams of "+n.ID+" end", func() bool {
				select {
				case <-ended:
					return true
				default:
					return false
				}
			})
		}
	}

	// A revoked key stays revoked, although each node reads its file again.
	c.converge()
	for _, n := range c.nodes {
		n.signal(syscall.SIGHUP)
		testkit.Eventually(t, n.ID+" has read its keys again", func() bool { return n.logged("reloaded keys") })
		if got := n.ask("GET", "/api/stats/", "Bearer "+c.Service, ""); got.Status != http.StatusUnauthorized {
			t.Errorf("%s accepts a revoked key after a reload: %v", n.ID, got)
		}
	}
	cut.Kill()
	cut.start()
	cut.awaitReady()
	if got := cut.ask("GET", "/api/stats/", "Bearer "+c.Service, ""); got.Status != http.StatusUnauthorized {
		t.Errorf("%s accepts a revoked key after a restart: %v", cut.ID, got)
	}
}

func TestCommands_LeaveAFrozenNodeBehind(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 3)
	leader := c.leader()
	frozen, file := c.others(leader)[0], t.TempDir()+"/backup"
	c.login(`{"user_id":"ada"}`)
	frozen.signal(syscall.SIGSTOP)
	for _, command := range []string{"snapshot save " + file, "snapshot restore --yes " + file, "sessions revoke-all --yes"} {
		c.says(exitDone, command+" --addr "+frozen.HTTPAddr+","+leader.HTTPAddr)
	}
	token := leader.ask("POST", "/api/sessions/create/", "Bearer "+c.Service, `{"user_id":"ada"}`).Member(t, "token").(string)

	frozen.signal(syscall.SIGCONT)
	testkit.Eventually(t, "the node has handled its copy of revoke-all", func() bool {
		return regexp.MustCompile(`revoke-all.*\} 1\n`).MatchString(frozen.ask("GET", "/metrics", "", "").Body)
	})
	if got := leader.ask("GET", "/api/sessions/current/?consistency=strong", "Session "+token, ""); got.Status != http.StatusOK {
		t.Errorf("a login after revoke-all: %v", got)
	}
}
