// Package load sends requests to running Holdfast nodes over HTTP and measures the responses.
//
// It uses only the calls that create, read, patch and revoke a session, and knows nothing else about a node. It imports only
// the standard library, so that `holdfast bench`, `holdfast dev --chaos` and the programs in scripts can share it. Profile
// Checked also verifies that each response keeps the promises of the cluster.
//
// The package does not use http.Client, which needs more processor time for a small request than the node that serves it.
// On a machine that runs both, the measured rates would be only half as high. Instead, each client of this package has one
// keep-alive connection. It builds a request by hand, writes it in one call, and parses only what it needs of the response.
//
// Invariants:
//   - Every run ends. It ends when its duration or count is reached and the requests in progress have ended or timed out, or
//     immediately when its context ends.
//   - Every request that begins after the warm-up is counted exactly once: as an operation, as an error, or as abandoned if
//     the run was interrupted before the response.
//   - Each client has at most one request in progress. With Options.RatePerSecond, each request is due after a random time.
//     If the client is still busy then, it sends the request later, and the latency includes the delay. With profile Checked,
//     any idle client sends the request that is due. If no client is idle, the request is counted as skipped.
//   - Clients are spread evenly over the nodes. A client that loses its connection counts an error and continues with the
//     next node, as if there were a load balancer.
//   - Results never contain tokens.
package load
