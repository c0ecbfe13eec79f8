// Package service is the session service of a node. It proposes commands to the replicated log, and
// serves reads from the table of this node.
//
//	api ── Sessions ── command ──▶ Log … Log ──▶   fsm   ── stage ──▶ storage
//	          ▲                                     │
//	          └─────────────── reply ───────────────┘
//
// Three packages make up the core:
//
//	service     checks requests, proposes commands and reads. Has settings, timeouts and goroutines.
//	fsm         executes committed commands. Runs on every node, with the same result.
//	fsm/format  encodes and decodes commands, replies, keys and stored values.
//
// The other packages in this directory are features, and this package imports none of them. Most propose and read through
// Core (core.go). Webhooks and the timeline store their state in documents.
//
// Begin with sessions.go, which has the settings, the log as the service sees it, and opens the
// service. The first word of most other files' names is their role:
//
//	propose_  checks a request and commits a command. Runs on the node that received the request.
//	read_     serves a read from the table of this node.
//
// To follow the life of a session, read these files in order:
//
//	create   propose_create  fsm/create
//	read     read_session    propose_touch
//	patch    propose_patch   fsm/patch
//	rotate   propose_rotate  fsm/refresh
//	revoke   propose_logout  fsm/revoke
//	expire   propose_sweep   fsm/sweep
//
// All commands pass through propose_command, fsm/fsm and fsm/command.
//
// # Where a session's expiry is decided
//
//   - session.Session.ExpiresAt computes the time, and LiveAt compares it with a clock.
//   - entry.live (fsm/sessions.go) hides expired sessions from commands.
//   - entry.expire (fsm/sweep.go) removes expired sessions.
//   - Sessions.lookupConfirmed (read_consistency.go) decides when a read may report an expiry.
//
// # Consistency
//
// A node may report from its own table that a session is live. Before it reports that a session is
// not live, it needs a barrier, in which a majority confirms that the table is up to date.
//
// This package does not know which node leads or how commands reach the leader. The interface Log
// hides that.
package service
