package tokens

import (
	"crypto/rand"
	"encoding/json"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/service/documents/documentstest"
	"github.com/holdfastdb/holdfast/session"
)

// testNode is a node of a cluster whose documents are in memory. Its clock is that of the synctest bubble.
type testNode struct {
	*Signer
	t  *testing.T
	mu sync.Mutex
	// secrets has the first bytes of the secrets of the valid cluster keys.
	secrets []byte
}

func newTestNode(t *testing.T, store *documentstest.Store, leads bool, secrets ...byte) *testNode {
	t.Helper()
	n := &testNode{t: t, secrets: secrets}
	n.Signer = must(Open(Config{
		Issuer: "holdfast", Leading: func() bool { return leads }, Now: func() int64 { return time.Now().UnixMilli() },
		Rand: rand.Reader, Logger: slog.New(slog.DiscardHandler),
		Secrets: func() (all [][]byte) {
			n.mu.Lock()
			defer n.mu.Unlock()
			for _, first := range n.secrets {
				all = append(all, slices.Repeat([]byte{first}, 32))
			}
			return all
		},
	}, store))
	t.Cleanup(func() { _ = n.Close() })
	return n
}

func (n *testNode) use(secrets ...byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.secrets = secrets
}

// signs checks that the node signs with the key of the given secret, and that the cluster publishes exactly these keys.
func (n *testNode) signs(with byte, published ...byte) {
	n.t.Helper()
	synctest.Wait()
	text, err := n.Sign(n.t.Context(), Claims{Audience: "orders"})
	if err != nil {
		n.t.Fatal(err)
	}
	token, _, err := jwt.NewParser().ParseUnverified(text, jwt.MapClaims{})
	if err != nil || token.Header["kid"] != testKey(with).Public().ID {
		n.t.Errorf("after %s the node does not sign with key %d, %v", time.Since(testStart()), with, err)
	}
	var want []string
	for _, one := range published {
		want = append(want, testKey(one).Public().ID)
	}
	var got []string
	for _, key := range must(n.PublicKeys(n.t.Context())) {
		got = append(got, key.ID)
	}
	if !slices.Equal(got, want) {
		n.t.Errorf("after %s, %q are published, want %q", time.Since(testStart()), got, want)
	}
}

// testStart is when every synctest bubble begins.
func testStart() time.Time { return time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) }

func TestRotation_PublishesKeysBeforeAndAfterUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &documentstest.Store{}
		leader, follower := newTestNode(t, store, true, 1), newTestNode(t, store, false, 1)
		time.Sleep(time.Minute)
		if writes, _ := store.Written(); writes != 0 {
			t.Error("a cluster that signs nothing has written a key set")
		}
		follower.signs(1, 1)
		leader.signs(1, 1)

		// The whole rotation takes a few seconds, as `holdfast cluster-key rotate` does it.
		for _, n := range []*testNode{leader, follower} {
			n.use(1, 2)
		}
		time.Sleep(2 * time.Second)
		for _, n := range []*testNode{leader, follower} {
			n.signs(1, 1, 2)
			n.use(2, 1)
		}
		time.Sleep(2 * time.Second)
		for _, n := range []*testNode{leader, follower} {
			n.signs(1, 1, 2)
			n.use(2)
		}
		restarted := newTestNode(t, store, false, 2)
		time.Sleep(publishedBefore - 5*time.Second)
		for _, n := range []*testNode{leader, follower} {
			n.signs(1, 1, 2)
		}
		restarted.signs(2, 1, 2) // it does not have the removed key
		time.Sleep(3 * time.Second)
		for _, n := range []*testNode{leader, follower, restarted} {
			n.signs(2, 1, 2)
		}
		time.Sleep(publishedAfter - 5*time.Second)
		follower.signs(2, 1, 2)
		time.Sleep(5 * time.Second)
		follower.signs(2, 2)
		if writes, _ := store.Written(); writes != 4 {
			t.Errorf("the key set was written %d times", writes)
		}
		if len(leader.known) != 1 {
			t.Errorf("the leader still has %d private keys", len(leader.known))
		}
	})
}

func TestRotation_KeepsOldKeyIfAbandoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := newTestNode(t, &documentstest.Store{}, true, 1)
		leader.signs(1, 1)
		leader.use(1, 2)
		time.Sleep(2 * time.Second)
		leader.use(1)
		time.Sleep(time.Hour)
		leader.signs(1, 1)
		leader.use(1, 2)
		time.Sleep(publishedBefore / 2)
		leader.use(1)
		time.Sleep(2 * time.Second)
		leader.use(1, 2)
		time.Sleep(publishedBefore / 2)
		leader.signs(2, 1, 2)
	})
}

func TestSigner_ConcurrentPublishersAgree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &documentstest.Store{}
		a, b := newTestNode(t, store, false, 1), newTestNode(t, store, false, 1)
		store.Fail = func(put *session.PutDocument) error {
			if put != nil {
				store.Fail = nil
				b.signs(1, 1)
			}
			return nil
		}
		a.signs(1, 1)
		if writes, _ := store.Written(); writes != 1 {
			t.Errorf("the key set was written %d times", writes)
		}
	})
}

func TestSigner_UsesOwnKeyAfterForeignRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &documentstest.Store{}
		other := newTestNode(t, store, true, 1)
		other.signs(1, 1)
		if err := other.Close(); err != nil {
			t.Fatal(err)
		}
		// A new cluster gets the documents from an archive of the other one.
		node := newTestNode(t, store, true, 2)
		time.Sleep(2 * time.Second)
		node.signs(2, 1, 2)
	})
}

func TestSigner_UnpublishedKeyErrorSaysWhatToDo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &documentstest.Store{}
		newTestNode(t, store, false, 1).signs(1, 1)
		_, err := newTestNode(t, store, false, 2).Sign(t.Context(), Claims{})
		if session.CodeOf(err) != session.CodeStaleNode || !strings.Contains(err.Error(), "cluster key files") {
			t.Error(err)
		}
	})
}

func TestSigner_ReturnsUpgradePending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &documentstest.Store{Fail: func(put *session.PutDocument) error {
			if put != nil {
				return session.ErrUpgradePending
			}
			return nil
		}}
		node := newTestNode(t, store, true, 1)
		_, signing := node.Sign(t.Context(), Claims{})
		_, reading := node.PublicKeys(t.Context())
		if session.CodeOf(signing) != session.CodeUpgradePending || session.CodeOf(reading) != session.CodeUpgradePending {
			t.Errorf("got %v and %v", signing, reading)
		}
		store.Fail = nil
		node.signs(1, 1)
	})
}

func TestSigner_RejectsOversizedJWT(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := newTestNode(t, &documentstest.Store{}, true, 1)
		large := json.RawMessage(`"` + strings.Repeat("x", MaxBytes) + `"`)
		_, err := node.Sign(t.Context(), Claims{Data: map[string]json.RawMessage{"role": large}})
		if session.CodeOf(err) != session.CodeInvalidRequest || !strings.Contains(err.Error(), "4096") {
			t.Error(err)
		}
	})
}
