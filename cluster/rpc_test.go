package cluster

import (
	"context"
	"encoding/hex"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/cluster/raftstore"
	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

var compareResults = cmp.Options{cmp.AllowUnexported(commandResult{}), cmpopts.EquateErrors(), cmpopts.EquateEmpty()}

func TestPeerMessages_RoundTrip(t *testing.T) {
	results := []commandResult{{reply: []byte("yes"), index: 1 << 40}, {err: errNotExecuted}, {err: errAttemptUnknown}, {index: 3}}
	got := must.Get(decodeResults(encodeResults(results)))(t)
	if diff := cmp.Diff(results, got, compareResults); diff != "" {
		t.Error(diff)
	}
	q := askBody{applied: 1, hashIndex: 2, hash: 3, wantsVote: true, level: 7, store: 9, term: 11, proofAge: 12}
	if back, err := decodeAsk(q.encode()); err != nil || back != q {
		t.Errorf("%+v, %v", back, err)
	}
	if back, err := decodeAsk(append(q.encode(), 1)); err != nil || back != q {
		t.Errorf("with a newer release's field: %+v, %v", back, err)
	}
	a := askResponse{proof: proof{term: 1, index: 2, clock: -3, last: 4, cluster: 5, gap: 6}, verdict: verdictDiverged}
	if back, err := decodeAskResponse(a.encode()); err != nil || back != a {
		t.Errorf("%+v, %v", back, err)
	}
	if back, err := decodeAskResponse(append(a.encode(), 1)); err != nil || back != a {
		t.Errorf("with a newer release's field: %+v, %v", back, err)
	}
}

func TestPeerMessages_RejectsShortOnes(t *testing.T) {
	var keys keyRotation
	keys.keyring.Store(&keysInUse{keys: make([]pki.Key, 1)})
	_, ask := decodeAsk(make([]byte, askSize-1))
	_, response := decodeAskResponse(make([]byte, askResponseSize-1))
	_, join := new(membership).serveJoin(t.Context(), "b", make([]byte, knownSize-1))
	for name, err := range map[string]error{
		"ask": ask, "response": response, "join": join,
		"join without keys":  keys.checkKeys(nil),
		"response to a join": new(core).saveJoin("a", make([]byte, 15)),
	} {
		if !errors.Is(err, errMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A request that cannot be served at once is left to the handler, which may wait.
func TestServeQuickly_LeavesFailuresToHandler(t *testing.T) {
	if response, ok := new(Node).serveQuickly("b", methodConfirm, nil); ok {
		t.Errorf("answered %v", response)
	}
}

// During an upgrade, nodes of two releases exchange these messages, so the encodings must
// stay the same.
func TestPeerMessages_EncodingIsStable(t *testing.T) {
	for _, c := range []struct {
		name string
		got  []byte
		want string
	}{
		{"commands", raftstore.AppendCommands(nil, [][]byte{[]byte("ab"), {}}), "0202616200"},
		{"answers", encodeResults([]commandResult{{reply: []byte("yes"), index: 300}, {err: errNotExecuted}, {err: errAttemptUnknown}}), "0300ac02037965730103"},
		{"a question", askBody{applied: 1, hashIndex: 2, hash: 3, wantsVote: true, level: 4, store: 5, term: 6, process: 7, proofAge: 8}.encode(), "00000000000000010000000000000002000000000000000301000400000000000000050000000000000006" + "0000000000000007" + "0000000000000008"},
		{"a proof", askResponse{proof: proof{term: 1, index: 2, clock: 3, last: 4, cluster: 5, gap: 6}, verdict: verdictDiverged}.encode(), "0000000000000001000000000000000200000000000000030000000000000004000000000000000502" + "0000000000000006"},
		{"what a join says", encodeJoin(4, 5, []string{"k1", "k2"}), "000400000000000000056b31206b32"},
		{"a question to a program", encodeQuery("ab", []byte{1, 2}), "0261620102"},
		{"a configuration", raft.EncodeConfiguration(bootstrapConfiguration([]string{"a"})), "81a7536572766572739183a741646472657373a161a24944a161a8537566667261676500"},
	} {
		if got := hex.EncodeToString(c.got); got != c.want {
			t.Errorf("%s: %s, was %s", c.name, got, c.want)
		}
	}
}

func FuzzPeerMessages(f *testing.F) {
	f.Add(encodeResults([]commandResult{{reply: []byte("yes"), index: 1}, {err: errNotExecuted}}))
	f.Add(askBody{applied: 1}.encode())
	f.Add(askResponse{verdict: 1}.encode())
	f.Add(raftstore.AppendCommands(nil, [][]byte{[]byte("a"), {}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if results, err := decodeResults(b); err == nil {
			if back, err := decodeResults(encodeResults(results)); err != nil || cmp.Diff(results, back, compareResults) != "" {
				t.Errorf("attempts: %v", err)
			}
		}
		if commands, err := raftstore.DecodeCommands(b); err == nil {
			if back, err := raftstore.DecodeCommands(raftstore.AppendCommands(nil, commands)); err != nil || cmp.Diff(commands, back) != "" {
				t.Errorf("commands: %v", err)
			}
		}
		_, _ = decodeAsk(b)
		_, _ = decodeAskResponse(b)
		_, _ = raftstore.DecodeConfiguration(b)
		if r, err := decodeReport(b, "n1"); err == nil && r.ID != "n1" {
			t.Errorf("a report of %q", r.ID)
		}
	})
}

// A node must respond to everything that another node sends, and must not crash.
func FuzzServe(f *testing.F) {
	f.Add(methodPropose, raftstore.AppendCommands(nil, [][]byte{[]byte("r1 set k v")}))
	f.Add(methodAsk, askBody{applied: 1}.encode())
	f.Add(methodConfirm, []byte("\x00\x00\x00\x00\x00\x00\x00\x01n2"))
	f.Add(methodForm, raft.EncodeConfiguration(bootstrapConfiguration([]string{"n1", "n2"})))
	for method := range methodQuery + 2 {
		f.Add(method, []byte{1})
	}
	n := must.Get(Open(Config{
		NodeID: "n1", DataDir: f.TempDir(), Network: simnet.New().Node("n1"), Peers: &memPeers{ids: []string{"n1"}},
		Logs: raft.NewInmemStore(), Stable: raft.NewInmemStore(),
	}, openTestMachine(new(disk))))(f)
	f.Cleanup(func() {
		if err := n.Close(); err != nil {
			f.Error(err)
		}
	})
	f.Fuzz(func(t *testing.T, method uint8, body []byte) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		if len(n.serve(ctx, "n2", method, body)) == 0 {
			t.Errorf("method %d has no answer", method)
		}
	})
}
