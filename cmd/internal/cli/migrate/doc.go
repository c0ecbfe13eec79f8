// Package migrate copies sessions from other stores into a cluster.
//
// It is a client of both sides and knows nothing about how a node stores values. A migration can be interrupted and
// repeated at any time: it looks at what the cluster has, and writes only what is missing or older there.
package migrate
