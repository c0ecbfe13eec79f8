// Package httpconn accepts the connections of an HTTP server.
//
//	Listener  →  Conn (with TLS: after the handshake)  →  http.Server
//	(limit)      (checks the heads)
//
// It limits their number, rejects request heads that a proxy may read differently than net/http, and lets a server stop
// without the loss of a request. It does not know what a request asks for.
package httpconn
