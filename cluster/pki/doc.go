// Package pki makes each node's certificate, and verifies the certificates of other nodes.
//
// It knows keys, certificates and the ids of nodes, but no addresses, connections or
// Raft.
//
//	cluster key ──HKDF──> name (16 hex digits)     holdfast://<name>/node/<id>
//	            ──HKDF──> gossip key
//	            ──HKDF──> Ed25519 seed ──> certificate authority ──> this node's proof
//
//	without files: [proof]                                for a new key pair
//	with files:    [operator's certificate, …, proof]     all for the operator's key pair
//
// A proof is a certificate that is signed with the cluster key. Each node shows one for the
// key pair of its TLS handshake. An operator's certificate comes in addition, so an authority
// that also signs for other services does not decide who is a node. The operator's certificate
// comes first, so that scanners find an authority that they know. Releases without these files
// reject such a node, because they look at the first certificate only.
//
// Invariants:
//
//   - The certificate authority depends only on the key. Each node derives it, and it is
//     never stored or sent.
//   - A key is never printed. Key hides its value from fmt, slog and encoders, and only
//     Reveal returns it. Errors name a file and a line, never the line's content.
//   - A proof identifies a node if it chains to the authority of a valid key and contains
//     exactly one URI, holdfast://<name of that key>/node/<id>. The system's certificate
//     authorities are ignored.
//   - With Files.Only, a node also needs a certificate of the operator's authority that names
//     the same id. Without it, such a certificate is checked and only reported.
//   - Connections use TLS 1.3 with certificates on both sides. TLS sessions are never
//     resumed, so a node cannot connect with a certificate whose cluster key was removed.
//   - The package runs nothing on a schedule. A handshake renews a proof that expires soon, and
//     looks for changed files.
package pki
