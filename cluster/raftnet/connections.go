package raftnet

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/wire"
)

// Connections opens and accepts the connections of Raft's transport. In Raft's
// configuration, the server addresses are those that Address returns. They contain no network
// address, so the configuration does not change when a node gets a new one.
//
// The node that opens a connection first sends the id of its cluster. The other node closes
// the connection if that is not its own cluster. This is necessary because two clusters may
// have the same cluster key, but must not exchange Raft messages.
//
// If the address has a join index, the node also sends that. The other node closes the
// connection if its data directory has another one. For example, its disk was not mounted, the
// node joined again with an empty directory, and now it runs with the disk. The data there lack
// entries that the node has acknowledged since. Its vote could help to elect a leader that
// lacks them too.
type Connections struct {
	id       string
	network  wire.Network
	listener net.Listener
	cluster  func() uint64
	foreign  func(peer string, cluster uint64)
	// The fields JoinIndex and Replaced of the transport's Config.
	joinIndex uint64
	replaced  func(peer string, cluster uint64)

	ctx    context.Context // canceled by Close, which also ends running calls of Dial
	cancel context.CancelFunc

	snapshotTimes sync.Map // by node id: the time for the next snapshot, if the last one has timed out
	lifetimes     sync.Map // by address: the context of a snapshot that is being sent

	mu     sync.Mutex
	closed bool
	open   map[net.Conn]struct{}
	ended  chan string // the ids of nodes whose accepted connections have ended; some are left out if nobody receives them
	// handled counts the accepted connections that the Raft library has not closed yet.
	handled sync.WaitGroup
}

const (
	preambleMagic = "HFR1"
	joinedMagic   = "HFR2" // instead of preambleMagic, if a join index follows
	preambleSize  = len(preambleMagic) + 8
)

// appendPreamble appends what the node that opens a connection sends first.
func appendPreamble(b []byte, cluster, joinIndex uint64) []byte {
	if joinIndex == 0 {
		return binary.BigEndian.AppendUint64(append(b, preambleMagic...), cluster)
	}
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(append(b, joinedMagic...), cluster), joinIndex)
}

// Address returns the address of a node in Raft's configuration: its id and its join index, as
// in "n3#4711". The join index distinguishes the data directories with which the node has
// joined the cluster. If it is 0, the address is only the id, and all of them have that address.
func Address(id string, joinIndex uint64) raft.ServerAddress {
	if joinIndex == 0 {
		return raft.ServerAddress(id)
	}
	return raft.ServerAddress(id + "#" + strconv.FormatUint(joinIndex, 10))
}

// forEntries is a suffix for addresses. The Raft library has one pool per address, so entries get their own
// connections. Otherwise, a heartbeat can find the pool empty, and wait longer than the lease for a TLS handshake on a
// full link. Heartbeats share the votes' pool, so that a new leader needs no handshake either.
const forEntries = " (entries)"

// forSnapshot and a term name a pool that is always empty. An idle connection may have broken during the export, which would
// waste it.
const forSnapshot = " snapshot of term "

// splitAddress returns the id and the join index in an address.
func splitAddress(address raft.ServerAddress) (id string, joinIndex uint64, err error) {
	bare, _, _ := strings.Cut(string(address), " ") // without the name of the pool
	id, index, joined := strings.Cut(bare, "#")
	if joined {
		joinIndex, err = strconv.ParseUint(index, 10, 64)
	}
	return id, joinIndex, err
}

// Listen starts to accept Raft connections of other nodes. The argument id is this node's
// id. The first function returns the id of this node's cluster, or 0 while the node belongs
// to none. The second function is called when a node of another cluster connects. Its
// arguments are the ids of that node and of that cluster.
func Listen(id string, network wire.Network, cluster func() uint64, foreign func(string, uint64)) (*Connections, error) {
	listener, err := network.Listen(wire.ProtocolRaft)
	if err != nil {
		return nil, fmt.Errorf("listen for raft: %w", err)
	}
	s := &Connections{
		id: id, network: network, listener: listener, cluster: cluster, foreign: foreign,
		open: make(map[net.Conn]struct{}), ended: make(chan string, 16),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s, nil
}

// Wait returns when the Raft library has closed all accepted connections.
func (s *Connections) Wait() { s.handled.Wait() }

func (s *Connections) Addr() net.Addr { return nodeAddr(s.id) }

type nodeAddr string

func (nodeAddr) Network() string  { return "holdfast" }
func (a nodeAddr) String() string { return string(a) }

func (s *Connections) Accept() (net.Conn, error) {
	conn, err := s.listener.Accept()
	if err != nil {
		return nil, err
	}
	return s.track(&acceptedConn{Conn: conn, stream: s}, conn, &s.handled)
}

func (s *Connections) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	id, joinIndex, err := splitAddress(address)
	if err != nil {
		return nil, fmt.Errorf("address %s in the configuration of the cluster: %w", address, err)
	}
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	conn, err := s.network.Dial(ctx, id, wire.ProtocolRaft)
	if err != nil {
		return nil, err
	}
	var dialled net.Conn = &dialledConn{Conn: conn, stream: s}
	if lifetime, ok := s.lifetimes.Load(address); ok {
		context.AfterFunc(lifetime.(context.Context), func() { _ = conn.Close() })
		dialled = &snapshotConn{Conn: dialled, receiver: id, times: &s.snapshotTimes}
	}
	preamble := appendPreamble(nil, s.cluster(), joinIndex)
	if err := conn.SetWriteDeadline(time.Now().Add(timeout)); err == nil {
		_, err = conn.Write(preamble)
		if err == nil {
			return s.track(dialled, conn, nil)
		}
	}
	_ = conn.Close()
	return nil, fmt.Errorf("send the cluster ID to %s: %w", address, err)
}

// track records an open connection, and returns conn. Close closes all recorded
// connections, because the Raft library leaves idle ones open. The argument "inner" is the
// network connection inside conn. If the WaitGroup is not nil, track adds 1 to it.
func (s *Connections) track(conn, inner net.Conn, users *sync.WaitGroup) (net.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		_ = inner.Close()
		return nil, net.ErrClosed
	}
	s.open[inner] = struct{}{}
	if users != nil {
		users.Add(1)
	}
	return conn, nil
}

func (s *Connections) untrack(inner net.Conn) error {
	s.mu.Lock()
	delete(s.open, inner)
	s.mu.Unlock()
	return inner.Close()
}

func (s *Connections) Close() error {
	s.cancel()
	s.mu.Lock()
	s.closed = true
	open := s.open
	s.open = make(map[net.Conn]struct{})
	s.mu.Unlock()
	// The listener comes first. If the other nodes could still connect when their connections
	// end, they would believe that this node goes on, and wait for the election timeout.
	err := s.listener.Close()
	for conn := range open {
		_ = conn.Close()
	}
	return err
}

// dialledConn is a connection that this node has opened. Its methods return
// errStaleConnection if the connection has worked before and is now broken.
type dialledConn struct {
	net.Conn
	stream    *Connections
	responded bool // whether any data has arrived; needs no lock, because only one call at a time uses the connection
}

// errStaleConnection is returned by a connection that has worked before and whose other end
// is now gone, for example because the other node has restarted. The caller then tries
// another connection. The value is io.EOF because the Raft library changes all other
// errors, so the caller could not recognize them.
var errStaleConnection = io.EOF

func (c *dialledConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.responded = c.responded || n > 0
	return n, c.classify(err)
}

func (c *dialledConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	return n, c.classify(err)
}

// classify returns errStaleConnection if a connection that has worked before is now broken.
// For a connection that has never worked, it returns a different error.
func (c *dialledConn) classify(err error) error {
	switch {
	case err == nil, errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, net.ErrClosed):
		return err // the connection is not broken, or this node has closed it
	case c.responded:
		return errStaleConnection
	case err == io.EOF:
		return io.ErrUnexpectedEOF
	}
	return err
}

func (c *dialledConn) Close() error { return c.stream.untrack(c.Conn) }

// acceptedConn is a connection that this node has accepted. Its first Read checks the
// cluster id and the join index that the other node sends. Accept does not check them: while
// Accept waited for a slow node, no other node could connect.
type acceptedConn struct {
	net.Conn
	stream  *Connections
	checked bool
	once    sync.Once
}

func (c *acceptedConn) Close() error {
	c.once.Do(c.stream.handled.Done)
	return c.stream.untrack(c.Conn)
}

func (c *acceptedConn) Read(p []byte) (int, error) {
	if !c.checked {
		if err := c.readPreamble(); err != nil {
			return 0, err
		}
		c.checked = true
	}
	n, err := c.Conn.Read(p)
	if err != nil {
		select {
		case c.stream.ended <- wire.PeerID(c.Conn):
		default:
		}
	}
	return n, err
}

func (c *acceptedConn) readPreamble() error {
	if err := c.Conn.SetReadDeadline(time.Now().Add(CallTimeout)); err != nil {
		return err
	}
	var b [preambleSize]byte
	if _, err := io.ReadFull(c.Conn, b[:]); err != nil {
		return err
	}
	joinIndex := c.stream.joinIndex // an address without a join index belongs to every data directory
	switch string(b[:len(preambleMagic)]) {
	case preambleMagic:
	case joinedMagic:
		var b [8]byte
		if _, err := io.ReadFull(c.Conn, b[:]); err != nil {
			return err
		}
		joinIndex = binary.BigEndian.Uint64(b[:])
	default:
		return errors.New("peer does not speak " + wire.ProtocolRaft)
	}
	theirs, ours := binary.BigEndian.Uint64(b[len(preambleMagic):]), c.stream.cluster()
	if theirs != ours && theirs != 0 && ours != 0 {
		c.stream.foreign(wire.PeerID(c.Conn), theirs)
		return fmt.Errorf("peer is of cluster %016x, this node of %016x", theirs, ours)
	}
	if err := c.checkJoinIndex(joinIndex, theirs); err != nil {
		return err
	}
	return c.Conn.SetReadDeadline(time.Time{})
}

// checkJoinIndex returns an error if the other node wants to reach a data directory with
// another join index. If that is greater, this node has joined again with a newer directory.
// Otherwise the configuration of the other node is outdated.
func (c *acceptedConn) checkJoinIndex(wanted, cluster uint64) error {
	own := c.stream.joinIndex
	if wanted == own {
		return nil
	}
	if wanted > own {
		c.stream.replaced(wire.PeerID(c.Conn), cluster)
	}
	return fmt.Errorf("peer wants the data directory that has joined at index %d, this one has joined at %d", wanted, own)
}
