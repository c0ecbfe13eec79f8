// Package sessionops lists, shows and revokes sessions, follows their events and prints the audit trail through the HTTP API
// of running nodes. It implements `holdfast sessions`, `holdfast events` and `holdfast audit`.
//
// It never prints a token. If an operator gives a token instead of an id, only the id in the token is used.
package sessionops
