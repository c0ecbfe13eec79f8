// Command holdfast is the one binary of Holdfast: the server, the development
// cluster, and the verbs (subcommands) with which an operator works on running
// nodes or on the files of a stopped one.
//
// Each verb has a thin file of its own: it declares the flags, checks them, and calls a package below cli that
// tests can import. To add a verb, write such a file, and add the verb to program.root in main.go.
//
//	main.go     the command tree and the exit codes
//	verb.go     flags, environment and configuration file of a verb
//	server.go   the server, which package node assembles
//
// # Exit codes
//
// 0 done, 1 failed, 2 wrong usage. Only `holdfast check` has the exit codes of
// monitoring plugins instead: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN.
//
// # Invariants
//
//   - Only `keys create` and `dev` print secrets, once, to the person who asked.
//     No log line, no error and no other verb's output has one.
//   - A file that holds a secret is created with mode 0600 and never replaces
//     another.
//   - A setting has the same name everywhere. For example, --node-id is
//     HOLDFAST_NODE_ID in the environment, node-id in the configuration file,
//     and NodeID in Go.
package main
