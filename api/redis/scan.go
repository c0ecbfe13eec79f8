package redis

import (
	"context"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/session"
)

// scanCommands are the commands that concern all keys of a namespace.
func scanCommands() []*command {
	return []*command{
		{name: "scan", arity: -2, flags: noMulti, run: (*conn).runScan},
		{name: "keys", arity: 2, flags: noMulti, run: (*conn).runKeys},
		{name: "dbsize", arity: 1, flags: noMulti, run: func(c *conn, _ [][]byte) {
			n, err := await(c, func(ctx context.Context) (uint64, error) {
				return c.srv.cfg.Store.CountValues(ctx, c.client.namespace)
			})
			if err != nil {
				c.out.Error(c.srv.storeErrorText(err))
				return
			}
			c.out.Int(int64(n))
		}},
		{name: "flushdb", arity: -1, flags: noMulti, run: func(c *conn, args [][]byte) {
			c.flushNamespaces(args, []string{c.client.namespace})
		}},
		{name: "flushall", arity: -1, flags: noMulti, run: func(c *conn, args [][]byte) {
			if c.client.user != defaultUser {
				c.flushNamespaces(args, []string{c.client.user}) // its only database
				return
			}
			c.flushNamespaces(args, c.grant.Load().Namespaces)
		}},
	}
}

// scanPage returns the matching keys of one page, and the next cursor.
func (c *conn) scanPage(scan scanOptions) (keys []string, next uint64, fault string) {
	request := session.ScanValues{Namespace: c.client.namespace, Cursor: scan.cursor, Limit: int(min(scan.limit, 1<<20)), Strong: !c.srv.cfg.Local}
	if !c.reserve(&c.results, min(request.Limit, keysPage)*scannedKeyBytes) {
		return nil, 0, errLoading
	}
	page, err := await(c, func(ctx context.Context) (session.ValuesScanned, error) {
		return c.srv.cfg.Store.ScanValues(ctx, request)
	})
	if err != nil {
		return nil, 0, c.srv.storeErrorText(err)
	}
	var m matcher
	for _, key := range page.Keys {
		if (scan.kind == "" || scan.kind == kindName(key.Kind)) && m.matches(scan.pattern, key.Key) {
			keys = append(keys, key.Key)
		}
	}
	if m.exhausted() {
		return nil, 0, errPattern
	}
	return keys, page.Next, ""
}

const (
	defaultScanCount = 10
	keysPage         = 1000 // the most that the store scans at once
	scannedKeyBytes  = 256  // about how much memory the store needs for each of them
)

// scanOptions are the arguments of SCAN and SSCAN.
type scanOptions struct {
	cursor        uint64
	pattern, kind string
	limit         int64
}

// parseScan parses a cursor and the options that follow it.
func parseScan(args [][]byte, hasTypes bool) (o scanOptions, fault string) {
	cursor, err := strconv.ParseUint(string(args[0]), 10, 64)
	if err != nil {
		return o, "ERR invalid cursor"
	}
	o = scanOptions{cursor: cursor, pattern: "*", limit: defaultScanCount}
	for options := args[1:]; len(options) > 0; options = options[2:] {
		switch name := strings.ToLower(string(options[0])); {
		case len(options) == 1:
			return o, errSyntax
		case name == "match":
			o.pattern = string(options[1])
		case name == "type" && hasTypes:
			o.kind = strings.ToLower(string(options[1]))
		case name == "count":
			n, ok := parseInt(options[1])
			if !ok {
				return o, errNotInteger
			}
			if o.limit = n; n < 1 {
				return o, errSyntax
			}
		default:
			return o, errSyntax
		}
	}
	return o, ""
}

func (c *conn) runScan(args [][]byte) {
	scan, fault := parseScan(args[1:], true)
	if fault != "" {
		c.out.Error(fault)
		return
	}
	keys, next, fault := c.scanPage(scan)
	if fault != "" {
		c.out.Error(fault)
		return
	}
	c.out.Array(2)
	c.out.String(strconv.FormatUint(next, 10))
	writeStrings(&c.out, keys)
}

func writeStrings(w *resp.Writer, texts []string) {
	w.Array(len(texts))
	writeEach(w, texts...)
}

func writeEach(w *resp.Writer, texts ...string) {
	for _, text := range texts {
		w.String(text)
	}
}

func (c *conn) runKeys(args [][]byte) {
	pattern, size := string(args[1]), 0
	var keys []string
	for cursor := uint64(0); ; {
		page, next, fault := c.scanPage(scanOptions{cursor: cursor, pattern: pattern, limit: keysPage})
		if fault != "" {
			c.out.Error(fault)
			return
		}
		for _, key := range page {
			size += len(key)
		}
		if size > maxListedBytes {
			c.out.Error("ERR too many keys: list them with SCAN")
			return
		}
		keys, cursor = append(keys, page...), next
		if need := size + len(keys)*argumentBytes; !c.results.Fits(need) {
			keys, cursor, size = nil, 0, 0 // begins again, so that smaller reads get its slot during the wait
			if c.results.Release(); !c.reserve(&c.results, need) {
				c.out.Error(errLoading)
				return
			}
		} else if next == 0 {
			writeStrings(&c.out, keys)
			return
		}
	}
}

// flushNamespaces serves FLUSHDB and FLUSHALL.
func (c *conn) flushNamespaces(args [][]byte, namespaces []string) {
	c.loaded = nil // the connection deletes these sessions itself
	switch {
	case len(args) > 2 || len(args) == 2 && !strings.EqualFold(string(args[1]), "async") && !strings.EqualFold(string(args[1]), "sync"):
		c.out.Error(errSyntax)
		return
	case c.grant.Load().NoFlush:
		c.out.Error("NOPERM User " + c.client.user + " has no permissions to run the '" + strings.ToLower(string(args[0])) + "' command")
		return
	}
	for _, namespace := range namespaces {
		_, err := await(c, func(ctx context.Context) (struct{}, error) {
			return struct{}{}, c.srv.cfg.Store.FlushValues(ctx, namespace)
		})
		if err != nil {
			c.out.Error(c.srv.storeErrorText(err))
			return
		}
	}
	c.out.Simple("OK")
}
