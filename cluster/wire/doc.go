// Package wire connects the nodes of a cluster: it opens connections by node id and
// protocol (Network), and makes calls over them (Client, Server).
//
// It learns addresses from a resolver and verifies certificates with an Authority. It
// does not know what it transports.
//
//	Client ─ calls ──┐            ┌── Server ─ Handler
//	Raft's transport ┤  Network   ├── Raft's transport
//	                 └─ Mux, or a node of simnet in simulated clusters
//
// Invariants:
//
//   - The PeerID of a connection comes from a verified certificate. Dial fails if another
//     node than the requested one responds. Clients without a valid certificate cannot
//     complete the handshake, and the time and number of their attempts are limited.
//   - A call fails with ErrNotSent only if its handler did not run and never will. Any
//     other failure without a response is ErrUnknown.
//   - A Client has one connection to each node and sends each call once. Without a response, a call
//     ends at its deadline or with the connection. If the other node has sent nothing for a while by
//     that deadline, the Client closes the connection, and the next call opens a new one.
//   - Calls do not wait for each other: each request that may take time has its own
//     goroutine, and requests beyond a limit are rejected.
//   - Close waits for all goroutines that its object has started.
//   - No lock is held during a blocking operation, so a simulated cluster (simnet) works
//     under testing/synctest.
//
// # The peer protocol, "holdfast-peer/1"
//
// All numbers are big-endian and unsigned. After the TLS handshake, the server
// sends a greeting:
//
//	0   4  "HFPR"
//	4   2  version, 1
//	6   2  zero
//	8   4  the maximum size of a request body, 8 MiB
//
// The client sends nothing before it has read the greeting. In TLS 1.3, only data from the
// server shows that the server has accepted the client's certificate. If a client sent a
// request earlier and the connection broke, it could not know whether the request was
// handled.
//
// Then both sides send frames:
//
//	0   4  length of the rest of the frame: 16 plus the length of the body
//	4   1  kind
//	5   1  method of a request, code of a failure, else zero
//	6   2  zero
//	8   8  call id, chosen by the client, unique on a connection
//	16  4  of a request: the time until its deadline in ms, 0 for none; else zero
//	20  n  body
//
//	kind 1  request   client to server
//	kind 2  response  server to client; the body is the handler's
//	kind 3  failure   server to client; the body is text
//	kind 4  cancel    client to server; the caller no longer waits
//
// Responses may come in any order. A body has at most 8 MiB. An invalid frame or an unknown
// kind ends the connection, so a new kind needs a new protocol name.
//
// Codes of failures: 1 too many requests of this peer are running, so the handler did
// not run; 2 the response is too large.
package wire
