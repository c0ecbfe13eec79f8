// Package simulate runs complete clusters in one process with fake time (testing/synctest) and injects faults. A failover
// that takes a second of simulated time takes only a few hundredths of a second of real time. The package consists of tests
// only; `make simulate FOR=10m` makes long runs.
//
// Each run has a seed, which determines the size of the cluster, the order of the faults, and the requests of the clients.
// A run consists of these parts:
//
//	clients (internal/testing/chaos/traffic)                         invariants (internal/testing/chaos/check)
//	   │ transport: converts errors like package api           ▲ history
//	   ▼                                                       │
//	service.Sessions ─ cluster.Node ─ hashicorp/raft ─ service.Machine ┴ storage.Table ─ bbolt       × 3 or 5
//	                    │                │                                │
//	                 simnet          logDisk                         tableDisk
//
// TestPairs checks the status line instead. It combines each kind of slowness with each loss of a node, and measures how long
// logins fail.
//
// # What is simulated
//
// All packages below the HTTP API are the real ones, and so is table.db, the file with a node's sessions. The following
// parts are simulated:
//
//   - The network: package simnet does not lose single packets. It can cut or delay one direction of a
//     link, and end connections.
//   - The disk of the log: logDisk keeps the content of raft.db in memory. A power cut during a write keeps or loses the
//     write at random, so a run can reveal that a node acknowledges writes before they are synced.
//   - The syncs of table.db: the file is on a RAM disk, and a power cut prevents every flush that has not begun.
//   - Gossip always knows all nodes. There are no certificates, no HTTP requests and no restores.
//   - A paused process (SIGSTOP): its disk hangs, its links are cut and its clients wait. Unlike in reality, its timers
//     continue.
//
// scripts/chaos tests these parts with real processes.
//
// # How to analyse a failure
//
// A failed run prints its seed, every fault with its time and observed effect, all leaders, and the end of each node's log.
// For each violated invariant it prints a short example. To repeat a run:
//
//	go test ./tests/simulate -run 'TestSimulation/seed=7' -count=5
//
// The faults and requests are then the same, but their results can differ, because neither the scheduler nor the random
// numbers of hashicorp/raft have a seed. With -v, successful runs print the same information. With HOLDFAST_TEST_LOG=1, the
// nodes' logs are printed during the run.
package simulate
