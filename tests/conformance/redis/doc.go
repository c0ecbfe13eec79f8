// Package redis tests that applications for Redis run unchanged on Holdfast. It contains only tests.
//
// The same small shop is written for several frameworks, with the current releases of their Redis clients: shops_test.go lists
// them, and docs/redis.md explains their settings. The tests visit the shops as browsers do, also while nodes are killed. docs/proof.md
// lists the other frameworks, which were tried by hand.
package redis
