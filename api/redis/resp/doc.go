// Package resp encodes and decodes RESP2 and RESP3, the protocol of Redis.
//
//	server: bytes ─▶ Parser ─▶ arguments of a command        Writer ─▶ bytes of the reply
//	client: Client.Do and Client.Send ─▶ bytes of a command, Client.Receive ─▶ Reply
//
// The package knows no commands. Whatever the other side sends, it allocates memory only for bytes that have arrived, and
// within the given limits.
package resp
