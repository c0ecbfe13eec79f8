package redis

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/session"
)

// client is what a client has told about itself, and the namespace that it uses.
type client struct {
	user      string // "default", or the name of a namespace
	database  int
	namespace string
	name      string // CLIENT SETNAME
	library   [2]string
}

const defaultUser = "default"

// authCommands are the commands with which a connection begins.
func authCommands() []*command {
	return []*command{
		{name: "auth", arity: -2, flags: beforeAuth | noMulti, run: (*conn).runAuth},
		{name: "hello", arity: -1, flags: beforeAuth | noMulti, run: (*conn).runHello},
		{name: "select", arity: 2, flags: noMulti, run: (*conn).runSelect},
		{name: "quit", arity: -1, flags: beforeAuth | immediate | whileSubscribed, run: func(c *conn, _ [][]byte) {
			c.out.Simple("OK")
			c.closing = true
		}},
		{name: "reset", arity: 1, flags: beforeAuth | immediate | whileSubscribed, run: (*conn).runReset},
	}
}

func (c *conn) runAuth(args [][]byte) {
	user, password := defaultUser, string(args[len(args)-1])
	if len(args) > 3 {
		c.out.Error(errSyntax)
		return
	}
	if len(args) == 3 {
		user = string(args[1])
	}
	if !c.authenticate(user, password) {
		c.out.Error(errWrongPassword)
		return
	}
	c.out.Simple("OK")
}

// authenticate checks a password, and that it permits the user's namespace. A wrong one takes a while, so that a client
// which repeats it in a loop costs little.
func (c *conn) authenticate(user, password string) bool {
	user = cmp.Or(user, defaultUser) // redis-cli sends an empty name for an address such as redis://:password@host
	grant, ok := c.srv.cfg.Credentials(password)
	next := client{user: user, name: c.client.name, library: c.client.library, database: c.client.database}
	if ok && !next.selectDatabase(&grant, next.database) {
		ok = next.selectDatabase(&grant, 0)
	}
	if !ok {
		select {
		case <-time.After(wrongPasswordDelay):
		case <-c.srv.ctx.Done():
		}
		c.wrongPasswords++
		c.closing = c.closing || c.wrongPasswords >= maxWrongPasswords
		return false
	}
	c.client = next
	c.parser.Limits = clientLimits
	c.grant.Store(&grant)
	c.waits.reset(session.WithCredential(c.ctx, grant.Credential))
	if grant.revoked() { // CloseRevoked may have missed this connection
		c.close()
	}
	return true
}

// authenticated reports whether the client has a valid key. If the key was revoked, the connection ends, even if CloseRevoked has
// not closed it yet.
func (c *conn) authenticated() bool {
	grant := c.grant.Load()
	switch {
	case grant == nil:
		return false
	case grant.revoked():
		c.closing = true
		return false
	case grant.NoteUse != nil:
		grant.NoteUse()
	}
	return true
}

// selectDatabase changes the namespace. It reports false if the grant has no such database.
func (cl *client) selectDatabase(grant *Grant, n int) bool {
	switch {
	case cl.user != defaultUser:
		if n != 0 || !slices.Contains(grant.Namespaces, cl.user) {
			return false
		}
		cl.namespace = cl.user
	case n < 0 || n >= len(grant.Namespaces):
		return false
	default:
		cl.namespace = grant.Namespaces[n]
	}
	cl.database = n
	return true
}

func (c *conn) runSelect(args [][]byte) {
	n, ok := parseInt(args[1])
	switch {
	case !ok || n != int64(int32(n)):
		c.out.Error(errNotInteger)
	case !c.client.selectDatabase(c.grant.Load(), int(n)):
		c.out.Error(errNoDatabase)
	default:
		c.out.Simple("OK")
	}
}

func (c *conn) runReset([][]byte) {
	c.grant.Store(nil)
	c.client, c.queue, c.watched, c.subscriptions = client{}, nil, nil, nil
	c.awaitsMaster.Store(false)
	c.out.RESP3, c.parser.Limits, c.limited = false, strangerLimits, true
	_ = c.net.SetReadDeadline(time.Now().Add(authTimeout))
	c.out.Simple("RESET")
}

// runHello selects the protocol. It can also authenticate and name the connection.
func (c *conn) runHello(args [][]byte) {
	resp3 := c.out.RESP3
	if len(args) > 1 {
		version, ok := parseInt(args[1])
		switch {
		case !ok:
			c.out.Error("ERR Protocol version is not an integer or out of range")
			return
		case version != 2 && version != 3:
			c.out.Error(errNoProtocol)
			return
		}
		resp3 = version == 3
	}
	var user, password, name string
	authenticates, names := false, false
	for rest := args[min(2, len(args)):]; len(rest) > 0; {
		switch option := strings.ToLower(string(rest[0])); {
		case option == "auth" && len(rest) > 2:
			authenticates, user, password, rest = true, string(rest[1]), string(rest[2]), rest[3:]
		case option == "setname" && len(rest) > 1:
			names, name, rest = true, string(rest[1]), rest[2:]
		default:
			c.out.Error("ERR Syntax error in HELLO option '" + string(rest[0]) + "'")
			return
		}
	}
	switch {
	case names && !validName(name):
		c.out.Error(errClientName)
		return
	case authenticates && !c.authenticate(user, password):
		c.out.Error(errWrongPassword)
		return
	case c.grant.Load() == nil:
		c.out.Error(errNoAuthHello)
		return
	}
	if names {
		c.client.name = name
	}
	c.out.RESP3 = resp3
	c.writeHello(&c.out)
}

func (c *conn) writeHello(w *resp.Writer) {
	w.Map(7)
	for _, pair := range [][2]string{{"server", "redis"}, {"version", redisVersion}} {
		w.String(pair[0])
		w.String(pair[1])
	}
	w.String("proto")
	w.Int(2 + oneIf(w.RESP3))
	w.String("id")
	w.Int(c.id)
	for _, pair := range [][2]string{{"mode", "standalone"}, {"role", "master"}} {
		w.String(pair[0])
		w.String(pair[1])
	}
	w.String("modules")
	w.Array(0)
}

const errClientName = "ERR Client names cannot contain spaces, newlines or special characters."

// validName reports whether a text can be the name of a connection.
func validName(name string) bool {
	for i := range len(name) {
		if name[i] < '!' || name[i] > '~' {
			return false
		}
	}
	return len(name) <= maxNameBytes
}

// clientCommand is CLIENT.
func clientCommand() *command {
	return group("client", map[string]subcommand{
		"id":      {2, func(c *conn, _ [][]byte) { c.out.Int(c.id) }},
		"getname": {2, func(c *conn, _ [][]byte) { writeText(&c.out, c.client.name) }},
		"info":    {2, func(c *conn, _ [][]byte) { c.out.Text(c.describe() + "\n") }},
		"setname": {3, func(c *conn, args [][]byte) {
			if name := string(args[2]); validName(name) {
				c.client.name = name
				c.out.Simple("OK")
				return
			}
			c.out.Error(errClientName)
		}},
		"setinfo": {4, func(c *conn, args [][]byte) {
			which := slices.Index([]string{"lib-name", "lib-ver"}, strings.ToLower(string(args[2])))
			switch value := string(args[3]); {
			case which < 0:
				c.out.Error("ERR Unrecognized option '" + string(args[2]) + "'")
			case !validName(value):
				c.out.Error("ERR " + strings.ToLower(string(args[2])) + " cannot contain spaces, newlines or special characters.")
			default:
				c.client.library[which] = value
				c.out.Simple("OK")
			}
		}},
		// These concern eviction, which does not exist here.
		"no-evict": {3, (*conn).acceptSwitch},
		"no-touch": {3, (*conn).acceptSwitch},
	})
}

func (c *conn) acceptSwitch(args [][]byte) {
	if value := strings.ToLower(string(args[2])); value != "on" && value != "off" {
		c.out.Error(errSyntax)
		return
	}
	c.out.Simple("OK")
}

// describe returns the line of CLIENT INFO.
func (c *conn) describe() string {
	return "id=" + strconv.FormatInt(c.id, 10) + " addr=" + c.net.RemoteAddr().String() + " laddr=" + c.net.LocalAddr().String() +
		" name=" + c.client.name + " db=" + strconv.Itoa(c.client.database) + " user=" + c.client.user +
		" resp=" + strconv.FormatInt(2+oneIf(c.out.RESP3), 10) + " lib-name=" + c.client.library[0] + " lib-ver=" + c.client.library[1]
}

// writeText writes a text, or null if it is empty.
func writeText(w *resp.Writer, text string) {
	if text == "" {
		w.Null()
		return
	}
	w.String(text)
}
