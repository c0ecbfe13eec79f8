// Package harness starts real nodes and other processes for tests and for the programs in scripts, and ends them when the
// calling program ends. It also finds free addresses, and waits for conditions.
package harness
