// Package migrate copies sessions from other stores into a cluster, and back to Redis.
//
// It is a client of both sides and knows nothing about how a node stores values. A copy into the cluster can be
// interrupted and repeated at any time: it writes only what is missing or older there. A copy back never merges or deletes.
package migrate
