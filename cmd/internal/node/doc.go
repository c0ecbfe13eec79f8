// Package node is the server: its configuration, and one running node made of
// storage, fsm, cluster and api.
//
// Open is the only function that knows all of these packages. It opens them in the order of their dependencies and connects
// them through the interfaces that they declare. Close closes them in reverse.
//
//	Config.Validate   all faults at once                       config.go, packages.go
//	Open              storage → fsm.Machine → cluster.Node →
//	                  fsm.Sessions → api.Server, redis.Server  server.go, opensessions.go, redisport.go
//	Run               ready, serve, drain                      run.go, drain.go
//
// # Tracing
//
// Only this package imports OpenTelemetry. Packages api and cluster each declare the Tracer that they need, with standard types
// only, which keeps OpenTelemetry and its dependency on net/http out of the lower layers. arch_test.go checks this.
//
// The exporter in otlp.go is our own. The library's exporter would add grpc, genproto and protobuf, about 60 packages, for one
// POST, and every collector accepts JSON on the same port and path.
//
// A trace does not continue on the leader, because a batch mixes the commands of many requests. The span "forward" covers the
// leader's work. Spans never contain a path, query, header, body, address, user or error text, because callers may put tokens
// there.
package node
