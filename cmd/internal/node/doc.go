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
package node
