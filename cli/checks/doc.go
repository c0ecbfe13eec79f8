// Package checks finds out what is wrong: on this machine, with the rights and the settings of a server, and by asking the nodes of
// a cluster. `holdfast doctor`, `check` and `rescue` use it, and a server that has failed. Package health has the rules by which
// the state of a cluster is judged.
//
// Nothing here changes a node or a cluster.
package checks
