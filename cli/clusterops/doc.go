// Package clusterops shows and changes a running cluster through the HTTP API of its nodes: status, membership, rolling
// restarts, cluster key rotation and webhooks. It implements `holdfast cluster`, `holdfast cluster-key rotate` and
// `holdfast webhooks`.
//
// The rules that decide whether a cluster is healthy are in package health. An interrupted change can be continued by
// calling the same function again.
package clusterops
