package cluster

import (
	"encoding/binary"
	"encoding/gob"
	"fmt"
	"hash/fnv"
	"io"
	"maps"
	"strings"
	"sync"
	"time"
)

// testState is the state of a testMachine.
type testState struct {
	Index, Term uint64
	Stamp       int64
	Cluster     uint64
	Conf        []byte
	ConfIndex   uint64
	Hash        uint64
	HashIndex   uint64
	Values      map[string]string
	Replies     map[string]string // by request id; a retry gets the reply of the first attempt
	Times       map[string]int    // how often a request took effect
}

func (s *testState) clone() *testState {
	c := *s
	c.Values = maps.Clone(s.Values)
	c.Replies = maps.Clone(s.Replies)
	c.Times = maps.Clone(s.Times)
	return &c
}

// disk contains the part of a node's data that survives a kill.
type disk struct {
	mu    sync.Mutex
	table *testState
	// reached and known are the results of the method Level. Set them before the node is
	// opened.
	reached, known uint16
	exportTakes    time.Duration
}

// testMachine applies commands "<request> set <key> <value>".
type testMachine struct {
	disk *disk

	mu    sync.Mutex
	state *testState
	spoil bool          // compute wrong state hashes from now on
	hold  chan struct{} // Apply waits until this channel is closed
	works bool          // Waiting reports progress while Apply waits
	steps uint64
}

// Level returns the feature levels that the test has set.
func (m *testMachine) Level() (reached, known uint16) { return m.disk.reached, max(m.disk.known, 1) }

// Rename implements Machine. Only a recovery calls it.
func (m *testMachine) Rename(index, term, cluster uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state.Index, m.state.Term, m.state.Cluster = index, term, cluster
	return nil
}

func (m *testMachine) Waiting() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.hold != nil && m.works {
		m.steps++
	}
	return m.steps + 1
}

func openTestMachine(d *disk) *testMachine {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.table == nil {
		d.table = &testState{
			Values: map[string]string{}, Replies: map[string]string{}, Times: map[string]int{},
		}
	}
	return &testMachine{disk: d, state: d.table.clone()}
}

func (m *testMachine) Apply(index, term uint64, stamp int64, commands [][]byte, awaited bool) [][]byte {
	m.mu.Lock()
	hold := m.hold
	m.mu.Unlock()
	if hold != nil {
		<-hold
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.state
	if index <= s.Index {
		return nil
	}
	s.Index, s.Term, s.Stamp = index, term, max(s.Stamp, stamp)
	replies := make([][]byte, len(commands))
	for i, c := range commands {
		request, rest, _ := strings.Cut(string(c), " ")
		reply, seen := s.Replies[request]
		if !seen {
			verb, pair, _ := strings.Cut(rest, " ")
			key, value, found := strings.Cut(pair, " ")
			if verb != "set" || !found {
				panic(string(c))
			}
			s.Values[key] = value
			reply = "ok " + value
			s.Replies[request] = reply
			s.Times[request]++
		}
		replies[i] = []byte(reply)
		m.mix(string(c))
	}
	m.mix(fmt.Sprint(index, s.Stamp))
	s.HashIndex = index
	return replies
}

func (m *testMachine) mix(text string) {
	h := fnv.New64a()
	_, _ = h.Write(binary.BigEndian.AppendUint64(nil, m.state.Hash))
	_, _ = io.WriteString(h, text)
	if m.spoil {
		_, _ = io.WriteString(h, "spoilt")
	}
	m.state.Hash = h.Sum64()
}

func (m *testMachine) Begin(index, term uint64, stamp int64, cluster uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.state
	if index <= s.Index {
		return
	}
	s.Index, s.Term, s.Stamp = index, term, max(s.Stamp, stamp)
	if s.Cluster == 0 {
		s.Cluster = cluster
	}
	m.mix(fmt.Sprint("begin", index, s.Stamp, s.Cluster))
	s.HashIndex = index
}

func (m *testMachine) Configure(index uint64, configuration []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if index <= m.state.ConfIndex {
		return
	}
	m.state.Conf, m.state.ConfIndex = configuration, index
}

func (m *testMachine) Applied() (index, term uint64, stamp int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.Index, m.state.Term, m.state.Stamp
}

func (m *testMachine) Cluster() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.Cluster
}

func (m *testMachine) Public() uint64 { return m.Cluster() }

func (m *testMachine) Durable() (index, term uint64, configuration []byte, configurationIndex uint64) {
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	t := m.disk.table
	return t.Index, t.Term, t.Conf, t.ConfIndex
}

func (m *testMachine) Flush(index, term uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if index > m.state.Index {
		m.state.Index, m.state.Term = index, term
	}
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	m.disk.table = m.state.clone()
	return nil
}

func (m *testMachine) Export(w io.Writer) (index, term uint64, configuration []byte, configurationIndex uint64, err error) {
	m.disk.mu.Lock()
	t, takes := m.disk.table.clone(), m.disk.exportTakes
	m.disk.mu.Unlock()
	time.Sleep(takes)
	return t.Index, t.Term, t.Conf, t.ConfIndex, gob.NewEncoder(w).Encode(t)
}

func (m *testMachine) Import(r io.Reader) error {
	var t testState
	if err := gob.NewDecoder(r).Decode(&t); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	m.state, m.disk.table = t.clone(), t.clone()
	return nil
}

func (m *testMachine) Hash() (index, hash uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.HashIndex, m.state.Hash
}

func (m *testMachine) get(key string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.Values[key]
}

func (m *testMachine) snapshot() *testState {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.clone()
}

// pause makes Apply wait until the returned function is called.
func (m *testMachine) pause() (goOn func()) {
	hold := make(chan struct{})
	m.mu.Lock()
	defer m.mu.Unlock()
	m.hold = hold
	return sync.OnceFunc(func() { close(hold) })
}
