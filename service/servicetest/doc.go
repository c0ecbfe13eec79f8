// Package servicetest runs the session service and its features on a replicated log in memory. Tests control the log's clock and its
// faults. When a test ends, the package checks the invariants of every member's table, and that all tables are equal.
//
// Only tests import this package. They use a dot import, because it supplies most of their vocabulary.
package servicetest
