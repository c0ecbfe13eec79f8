// Package remote sends the requests of holdfast commands to running nodes. It tries
// the next node when one cannot serve.
//
// Requests carry an API key or, if the operator has none but can read the cluster key,
// a signature that is made with it.
//
// The API key is sent to no other host: the client follows no redirect and uses no
// proxy.
package remote
