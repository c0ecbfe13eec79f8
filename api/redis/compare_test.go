package redis_test

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// conversations are commands that are sent to Redis and to this server. Both must give the same replies. Each line is a
// command as one would type it.
var conversations = map[string]string{
	"strings": `
		GET a
		SET a 1
		GET a
		get a b
		SET a
		SET a 2 NX
		SET a 2 XX
		SET b 2 XX
		SET b 2 NX GET
		SET b 3 GET
		SET b 3 NX XX
		SET b 3 EX
		SET b 3 EX 0
		SET b 3 EX -1
		SET b 3 EX x
		SET b 3 EX 10 PX 10
		SET b 3 EX 10 KEEPTTL
		SET b 3 EX 9223372036854775807
		SET b 3 PX 9223372036854775807
		SET b 3 FOO
		SET b 3 EX 100
		TTL b
		SET b 4 KEEPTTL
		TTL b
		SET b 5
		TTL b
		SET b 6 PXAT 1
		EXISTS b
		SET b 6 EXAT 99999999999
		EXPIRETIME b
		PEXPIRETIME b
		SETEX b 10 x
		SETEX b 0 x
		SETEX b x x
		PSETEX b 100000 x
		PSETEX b 0 x
		TTL b
		SETNX b x
		SETNX c ""
		GET c
		STRLEN b
		STRLEN nothing
		MGET a b c d
		MSET a 1 b
		MSET a 1 b 2
		MGET a b
		GETSET a 5
		GETSET none 5
		GETDEL a
		GETDEL a
		GETEX b
		GETEX b EX 100
		TTL b
		GETEX b PERSIST
		TTL b
		GETEX b EX 0
		GETEX b PERSIST EX 10
		GETEX b KEEPTTL
		GETEX a EX 10`,
	"counters": `
		INCR a
		INCRBY a 5
		DECR a
		DECRBY a 10
		INCRBY a x
		INCRBY a 1.5
		DECRBY a -9223372036854775808
		SET a 9223372036854775807
		INCR a
		SET a " 1"
		INCR a
		SET a 1 EX 100
		INCR a
		TTL a`,
	"hashes": `
		HSET h a 1 b 2
		HSET h a 1 b
		HSET h a 3 c 4
		HGET h a
		HGET h x
		HGET none x
		HMGET h a x c
		HMGET none a b
		HGETALL h
		HGETALL none
		HKEYS h
		HVALS h
		HLEN h
		HLEN none
		HEXISTS h a
		HEXISTS h x
		HEXISTS none x
		HSETNX h a 9
		HSETNX h z 9
		HMSET h z 10
		HMSET h z
		HINCRBY h z 5
		HINCRBY h new 5
		HINCRBY h new x
		HSET h text x
		HINCRBY h text 1
		HSET h text 9223372036854775807
		HINCRBY h text 1
		HDEL h text new none
		HDEL none a
		HDEL h a b c z
		EXISTS h
		HDEL h`,
	"kinds": `
		SET s 1
		HSET h a 1
		TYPE s
		TYPE h
		TYPE none
		GET h
		MGET s h
		INCR h
		STRLEN h
		GETSET h 1
		GETDEL h
		GETEX h
		SET h 1 GET
		HGET s a
		HMGET s a
		HGETALL s
		HSET s a 1
		HSETNX s a 1
		HINCRBY s a 1
		HDEL s a
		SADD s a
		SMEMBERS s
		SADD set a b a
		SADD set b c
		TYPE set
		SCARD set
		SCARD none
		SISMEMBER set a
		SMISMEMBER set x c
		SSCAN set 0 MATCH c COUNT 100
		SSCAN set 0 TYPE set
		GET set
		INCR set
		STRLEN set
		HSET set a 1
		HGETALL set
		HDEL set a
		HINCRBY set a 1
		HSET hash a 1
		SADD hash a
		SREM hash a
		MULTI
		SREM set a b x
		RENAME set moved
		SMEMBERS moved
		EXEC
		SREM moved c
		EXISTS moved
		HLEN s
		HEXISTS s a
		HKEYS s
		SETNX h 1
		SET h 1
		TYPE h`,
	"expiry": `
		EXPIRE none 10
		SET a 1
		TTL a
		PTTL a
		TTL none
		PTTL none
		EXPIRETIME a
		EXPIRETIME none
		EXPIRE a 100
		TTL a
		EXPIRE a 200 NX
		EXPIRE a 200 XX
		EXPIRE a 100 GT
		EXPIRE a 300 GT
		EXPIRE a 400 LT
		EXPIRE a 50 LT
		EXPIRE a 50 NX XX
		EXPIRE a 50 GT LT
		EXPIRE a 50 NX GT
		EXPIRE a 50 FOO
		EXPIRE a 50 XX LT
		EXPIRE a x
		EXPIRE a 9223372036854775807
		PEXPIRE a 9223372036854775807
		EXPIRE a -9223372036854775807
		EXPIREAT a 99999999999
		EXPIRETIME a
		PEXPIREAT a 99999999999000
		PEXPIRETIME a
		PERSIST a
		PERSIST a
		PERSIST none
		EXPIRE a 100 XX LT
		EXPIRE a 100 LT
		EXPIRE a 200 GT
		PEXPIRE a 100000
		TTL a
		EXPIRE a 0
		EXISTS a
		SET a 1
		EXPIRE a -1
		EXISTS a
		SET a 1
		EXPIREAT a 1
		EXISTS a
		SET a 1
		PERSIST a
		EXPIRE a 100 GT`,
	"keys": `
		MSET a 1 b 2 c 3
		EXISTS a b a none
		TOUCH a b a none
		DEL a a none
		UNLINK b none
		DEL none
		KEYS *
		DBSIZE
		SCAN 0
		SCAN 0 MATCH c* COUNT 100
		SCAN 0 MATCH x* COUNT 100
		SCAN 0 TYPE string COUNT 100
		SCAN 0 TYPE hash COUNT 100
		SCAN x
		SCAN 0 COUNT
		SCAN 0 COUNT 0
		SCAN 0 COUNT x
		SCAN 0 FOO x
		RENAME none x
		RENAME c c
		RENAME c d
		GET d
		EXPIRE d 100
		HSET h a 1
		RENAME d h
		GET h
		TTL h
		RENAMENX none x
		SET x 1
		RENAMENX h x
		RENAMENX h y
		RENAMENX y y
		TTL y
		FLUSHDB FOO
		FLUSHDB ASYNC
		DBSIZE
		FLUSHDB SYNC
		FLUSHDB
		SET x 1
		SELECT 1
		SET y 1
		FLUSHALL FOO
		FLUSHALL
		DBSIZE
		SELECT 0
		DBSIZE`,
	"patterns": `
		MSET hello 1 hallo 2 hxllo 3 hllo 4 heeeello 5 h*llo 6 h[llo 7
		KEYS h?llo
		KEYS h*o
		KEYS h[ae]llo
		KEYS h[^e]llo
		KEYS h[a-e]llo
		KEYS h[e-a]llo
		KEYS h\\*llo
		KEYS h[\\*]llo
		KEYS h[
		KEYS h[a
		KEYS h\\[llo
		KEYS [
		KEYS *l*l*
		KEYS *x*y*
		KEYS **
		KEYS ""
		KEYS h[]llo
		KEYS h[^]llo`,
	"transactions": `
		EXEC
		DISCARD
		MULTI
		SET a 1
		INCR a
		GET a
		MULTI
		WATCH a
		EXEC
		MULTI
		FOO bar
		SET a 2
		EXEC
		MULTI
		GET
		EXEC
		GET a
		MULTI
		SET a x
		INCR a
		HSET a b c
		SET a y EX x
		GET a
		PING
		ECHO hi
		EXEC
		MULTI
		EXEC
		MULTI
		SET a 9
		DISCARD
		GET a
		WATCH a b
		UNWATCH
		WATCH a b
		MULTI
		GET a
		GETDEL a
		GET a
		EXEC
		WATCH a
		SET a 1
		MULTI
		SET a 2
		EXEC
		GET a
		WATCH a
		MULTI
		SET a 3
		TTL a
		EXPIRE a 100
		TTL a
		RENAME a b
		GET b
		EXEC
		WATCH none
		SET other 1
		MULTI
		SET b 4
		SETNX b 5
		DEL b
		EXEC
		MULTI
		GET b
		EXISTS other
		EXEC
		MULTI
		SET b 6
		CLIENT NOTHING
		CLIENT SETNAME
		EXEC
		MULTI
		SET b 7
		EXEC now
		GET b`,
	"connection": `
		PING
		PING hello
		PING a b
		ECHO hello
		ECHO
		FOO
		FOO bar "b a z" ""
		"foo\r\nbar" x
		SELECT 1
		SET a 1
		SELECT 0
		GET a
		SELECT 1
		GET a
		SELECT 16
		SELECT -1
		SELECT x
		CLIENT GETNAME
		CLIENT SETNAME me
		CLIENT GETNAME
		CLIENT SETNAME "a b"
		CLIENT SETNAME
		CLIENT FOO
		CLIENT
		CLIENT NO-EVICT on
		CLIENT NO-EVICT x
		CONFIG GET databases
		CONFIG GET maxmemory-pol*
		CONFIG GET nothing
		CONFIG GET save appendonly-none
		CONFIG GET
		CONFIG FOO
		COMMAND FOO
		AUTH a b c d
		AUTH wrong
		AUTH default wrong
		AUTH someone secret
		AUTH secret
		AUTH default secret
		HELLO x
		HELLO 4
		HELLO 1
		HELLO 3 FOO
		HELLO 3 AUTH a
		HELLO 3 AUTH default wrong
		HELLO 3 SETNAME "a b"
		ROLE
		WAIT x 1
		WAIT 1 x
		WAIT 1 -1
		RESET
		GET a
		PING
		HELLO 3
		HELLO 3 AUTH default wrong
		FOO
		GET
		QUIT`,
	"differences": `
		MSET a 1 s 1
		HSET h f 1
		DELEX a
		DELEX s IFEQ x
		DELEX s IFNE 1
		DELEX s IFEQ 1
		DELEX h IFEQ 1
		DELEX h IFDEQ 1
		CLIENT SETINFO LIB-NAME x
		CLIENT SETINFO FOO x
		EVAL "return 1" 0
		LPUSH l 1
		CONFIG SET save x
		MULTI
		SELECT 2
		DBSIZE
		EXEC
		WAIT 0 0
		SUBSCRIBE news`,
	"subscriptions": `
		SUBSCRIBE
		PSUBSCRIBE *
		UNSUBSCRIBE +x
		SUBSCRIBE +switch-master
		GET a
		PING
		PING hi
		PUNSUBSCRIBE
		UNSUBSCRIBE
		UNSUBSCRIBE
		PUNSUBSCRIBE none
		GET a`,
	"scripts": `
		EVALSHA 0000000000000000000000000000000000000000 0
		EVALSHA 00 x
		EVAL "return 1" x
		EVAL "return 1" 1
		EVAL "return 1" -1
		EVAL
		SCRIPT EXISTS 0000000000000000000000000000000000000000
		SCRIPT EXISTS
		SCRIPT FOO
		SET lock me
		EVAL "if redis.call('get',KEYS[1]) == ARGV[1] then return redis.call('del',KEYS[1]) else return 0 end" 1 lock you
		SCRIPT LOAD "if redis.call(\"get\",KEYS[1]) == ARGV[1] then return redis.call(\"del\",KEYS[1]) else return 0 end"
		SCRIPT EXISTS b70c2384248f88e6b75b9f89241a180f856ad852
		EVALSHA B70C2384248f88e6b75b9f89241a180f856ad852 1 lock me
		EVALSHA b70c2384248f88e6b75b9f89241a180f856ad852 1 lock me`,
}

// differences says which replies differ on purpose, and why. The key is the conversation and the command.
var differences = map[string]struct{ reply, why string }{
	`differences: DELEX a`:                   {"(integer) 1", "Redis has DELEX since version 8.4"},
	`differences: DELEX s IFEQ x`:            {"(integer) 0", "Redis has DELEX since version 8.4"},
	`differences: DELEX s IFNE 1`:            {"(integer) 0", "Redis has DELEX since version 8.4"},
	`differences: DELEX s IFEQ 1`:            {"(integer) 1", "Redis has DELEX since version 8.4"},
	`differences: DELEX h IFEQ 1`:            {"(error) WRONGTYPE Operation against a key holding the wrong kind of value", "Redis has DELEX since version 8.4"},
	`differences: DELEX h IFDEQ 1`:           {"(error) ERR DELEX supports only the conditions IFEQ and IFNE", "Redis has DELEX since version 8.4"},
	`differences: CLIENT SETINFO LIB-NAME x`: {"OK", "Redis has it since version 7.2"},
	`differences: CLIENT SETINFO FOO x`:      {"(error) ERR Unrecognized option 'FOO'", "Redis has it since version 7.2"},
	`differences: EVAL "return 1" 0`: {
		"(error) ERR this script is not supported: Holdfast runs the scripts of common session layers and locks, and no other Lua",
		"there is no interpreter",
	},
	`differences: SUBSCRIBE news`:    {"(error) ERR unknown command 'SUBSCRIBE', with args beginning with: 'news' ", "there are no messages"},
	`differences: LPUSH l 1`:         {"(error) ERR unknown command 'LPUSH', with args beginning with: 'l' '1' ", "there are no lists"},
	`differences: CONFIG SET save x`: {"(error) ERR unknown subcommand 'SET'. Try CONFIG HELP.", "operators configure a node with flags"},
	`differences: SELECT 2`:          {"(error) ERR Command not allowed inside a transaction", "a transaction changes one namespace"},
	`differences: DBSIZE`:            {"(error) ERR Command not allowed inside a transaction", "it concerns all keys"},
	`differences: EXEC`:              {"(error) EXECABORT Transaction discarded because of previous errors.", "SELECT was rejected"},
	`differences: WAIT 0 0`:          {"(integer) 1", "each write is on a majority of the nodes"},
}

func TestCompatibility_RepliesMatchRedis(t *testing.T) {
	socket, ours := redisServer(t), serve(t, nil)
	for name, text := range conversations {
		for _, protocol := range []string{"2", "3"} {
			t.Run(name+"/RESP"+protocol, func(t *testing.T) {
				redis, holdfast := connect(t, "unix", socket), connect(t, "tcp", ours.addr)
				for _, c := range []*connection{redis, holdfast} {
					c.do("HELLO", protocol, "AUTH", "default", password)
					c.want("OK", "FLUSHDB")
				}
				for line := range strings.Lines(strings.TrimSpace(text)) {
					line = strings.TrimSpace(line)
					want, got := redis.line(line), holdfast.line(line)
					if d, known := differences[name+": "+line]; known {
						if got != d.reply || got == want {
							t.Errorf("%s\n     got %s\nexpected %s, because %s", line, got, d.reply, d.why)
						}
						continue
					}
					if !alike(want, got) {
						t.Errorf("%s\n     got %s\nRedis: %s", line, got, want)
					}
				}
			})
		}
	}
}

// streams are bytes after which the server may close the connection.
var streams = map[string]string{
	"a pipeline":               "*1\r\n$4\r\nPING\r\n*2\r\n$3\r\nGET\r\n$4\r\nnone\r\nPING\r\n*1\r\n$4\r\nQUIT\r\n*1\r\n$4\r\nPING\r\n",
	"empty commands":           "\r\n*0\r\n*-1\r\n\r\nQUIT\r\n",
	"no argument":              "PING\r\n*1\r\n:1\r\nPING\r\n",
	"an invalid count":         "*x\r\n",
	"an invalid length":        "*1\r\n$x\r\n",
	"a negative length":        "*1\r\n$-5\r\n",
	"an open quote":            "GET \"a\r\n",
	"an HTTP request":          "POST / HTTP/1.1\r\nHost: a\r\n\r\nPING\r\n",
	"an HTTP request by GET":   "GET / HTTP/1.1\r\nHost: a\r\n\r\nPING\r\n",
	"a transaction that quits": "MULTI\r\nSET x 1\r\nQUIT\r\n",
}

func TestCompatibility_RawStreamsMatchRedis(t *testing.T) {
	socket, ours := redisServer(t), serve(t, nil)
	for _, authenticated := range []bool{true, false} {
		for name, stream := range streams {
			t.Run(fmt.Sprintf("%s/%t", name, authenticated), func(t *testing.T) {
				var replies [2]string
				for i, c := range []*connection{connect(t, "unix", socket), connect(t, "tcp", ours.addr)} {
					if authenticated {
						c.want("OK", "AUTH", password)
					}
					must.Get(io.WriteString(c, stream))(t)
					all, err := io.ReadAll(c.Conn)
					if replies[i] = string(all); err != nil {
						t.Errorf("after %q: %v", all, err)
					}
				}
				if replies[0] != replies[1] {
					t.Errorf("got   %q\nRedis %q", replies[1], replies[0])
				}
			})
		}
	}
}

// line sends a command as text and returns the reply.
func (c *connection) line(command string) string {
	c.t.Helper()
	must.Get(fmt.Fprintf(c, "%s\r\n", command))(c.t)
	return c.next()
}

var listOfTexts = regexp.MustCompile(`^\[(?:"[^"]*" ?)*\]$`)

// alike reports whether two replies are equal. Redis lists keys in any order. Remaining lives may differ by a few seconds,
// because a busy machine may pause between two commands.
func alike(a, b string) bool {
	return coarse(a) == coarse(b) || listOfTexts.MatchString(a) && listOfTexts.MatchString(b) && sorted(a) == sorted(b)
}

var seconds = regexp.MustCompile(`\(integer\) ([0-9]{2,3})\b`)

// coarse rounds the numbers that may be remaining lives in seconds. 95 to 100 become the same, for example.
func coarse(reply string) string {
	return seconds.ReplaceAllStringFunc(reply, func(number string) string {
		n, _ := strconv.Atoi(strings.TrimPrefix(number, "(integer) "))
		return fmt.Sprintf("(about %d)", (n+5)/10*10)
	})
}

func sorted(list string) string {
	words := strings.Fields(strings.Trim(list, "[]"))
	slices.Sort(words)
	return strings.Join(words, " ")
}
