// Package check reports for each invariant whether a history violates it. The variable promises lists the invariants I1 to
// I25. The checks use only the responses that clients got and what observers of the cluster saw, so they work for real and for
// simulated clusters.
//
// A strong read returns the latest state. A local read returns the state of the node that responds, which may be older.
//
// Example:
//
//	to := history.NewRecorder(maxStaleness, "n1", "n2", "n3")
//	clients := traffic.New(transport, to, seed)
//	clients.Run(ctx, traffic.Load{Profile: traffic.Shoppers, Clients: 16, Rate: 500}) // several may run concurrently
//	err := clients.Settle(ctx)                                                        // after all faults have healed
//	err = check.Judge(to.History(), check.Demands{Responses: 10_000, LeaderChanges: 3, Faults: 3}).Err()
//
// Every write makes a new version, and the responses contain the versions. That shows the order of the writes, so the rules check
// millions of requests in one pass.
//
// No rule may reject the behaviour of a correct cluster. Three facts limit what the rules can conclude:
//
//   - A request without a response may have been executed, or may be executed at any later time.
//   - A node may propose a write twice. It then responds with the current session (Op.Shown) and the index at which it read
//     that session. The index in a response is therefore never lower than the write's own index, but may be higher.
//   - Such a write can get the response "dead" although it was executed: the session may have ended before the node proposed the
//     write the second time.
//
// The same rules apply to items, except for I2, I10 and I11. An item is a value that an application stores under a key. It
// differs from a session in three ways:
//
//   - The response to a write always contains the result of that write, and "dead" means that nothing was done.
//   - A key can be created again after its item ended.
//   - A client may send the same request several times.
//
// A value of the Redis port is an item whose responses contain no version, no index and no remaining time. All its reads are
// strong.
package check
