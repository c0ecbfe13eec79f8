// Package devcluster runs a whole cluster on one machine for development: real server processes on loopback, and a small
// load balancer in front of them. With --chaos, it kills leaders while package load sends requests through the balancer,
// and counts the requests that failed.
package devcluster
