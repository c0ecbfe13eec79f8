package migrate

import (
	"context"
	"maps"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/session"
)

const (
	scanCount = 1000    // buckets of the server's table that one SCAN looks at
	readKeys  = 300     // values that are read together
	readBytes = 4 << 20 // of the strings among them
)

// The types of keys that are copied, as TYPE names them, and the response for a key that does not exist.
const (
	stringType  = "string"
	hashType    = "hash"
	setType     = "set"
	missingType = "none"
)

// redisEntry is a key with its value.
type redisEntry struct {
	key     string
	text    string            // of a string
	fields  map[string]string // of a hash, or the members of a set; nil for a string
	isSet   bool
	expires time.Time // by this machine's clock; zero if the key never expires
}

// size returns the number of bytes in the value.
func (e *redisEntry) size() int {
	size := len(e.text)
	for name, value := range e.fields {
		size += len(name) + len(value)
	}
	return size
}

func (e *redisEntry) sameValue(other *redisEntry) bool {
	return e.text == other.text && (e.fields == nil) == (other.fields == nil) && maps.Equal(e.fields, other.fields)
}

// readCommands returns the commands that read an entry: one for its time to live, and one for its value.
func (e *redisEntry) readCommands() [][]string {
	get := "GET"
	if e.isSet {
		get = "SMEMBERS"
	} else if e.fields != nil {
		get = "HGETALL"
	}
	return [][]string{{"PTTL", e.key}, {get, e.key}}
}

// set stores the replies to readCommands. It reports false if there is no such key.
func (e *redisEntry) set(ttl, value resp.Reply) bool {
	if ms := ttl.Int(); ms > 0 {
		e.expires = time.Now().Add(min(time.Duration(ms), math.MaxInt64/time.Millisecond) * time.Millisecond)
	} else if ms != -1 { // -1 is the response for a key that never expires
		return false
	}
	if e.fields == nil {
		e.text = value.Text
		return value.Kind != resp.NullKind
	}
	for i := 0; e.isSet && i < len(value.List); i++ {
		e.fields[value.List[i].Text] = ""
	}
	for i := 0; !e.isSet && i+1 < len(value.List); i += 2 {
		e.fields[value.List[i].Text] = value.List[i+1].Text
	}
	return len(value.List) > 0
}

// redisSource reads the keys of a Redis server or a node page by page.
type redisSource struct {
	server     *redisServer
	match      string // pattern of the keys; empty for all
	copiesSets bool   // the target supports them
	result     *Result
}

// scan returns the keys at a cursor, and the cursor of the next page, which is "0" after the last one.
func (s *redisSource) scan(ctx context.Context, cursor string) (keys []string, next string, err error) {
	command := []string{"SCAN", cursor, "COUNT", strconv.Itoa(scanCount)}
	if s.match != "" {
		command = append(command, "MATCH", s.match)
	}
	reply, err := s.server.do(ctx, command...)
	if err != nil {
		return nil, "", err
	}
	if len(reply.List) != 2 {
		return nil, "", resp.ProtocolError("the reply to SCAN has no cursor")
	}
	for _, key := range reply.List[1].List {
		keys = append(keys, key.Text)
	}
	return keys, reply.List[0].Text, nil
}

// read calls use with the strings and hashes among the keys, some at a time. It counts the others.
func (s *redisSource) read(ctx context.Context, keys []string, use func([]redisEntry) error) error {
	var commands [][]string
	for _, key := range keys {
		// One of STRLEN and HLEN fails, depending on the type.
		commands = append(commands, []string{"TYPE", key}, []string{"STRLEN", key}, []string{"HLEN", key}, []string{"SCARD", key})
	}
	about, err := s.server.pipeline(ctx, commands)
	if err != nil {
		return err
	}
	var wanted []redisEntry
	size := 0
	for i, key := range keys {
		kind, bytes, fields := about[4*i], about[4*i+1].Int(), max(about[4*i+2].Int(), about[4*i+3].Int())
		switch {
		case kind.Kind == resp.ErrorKind:
			return s.server.rejected("TYPE", kind)
		case kind.Text == missingType:
			continue // deleted or expired meanwhile
		case kind.Text != stringType && kind.Text != hashType && (kind.Text != setType || !s.copiesSets):
			s.result.leaveOut(kind.Text, key)
			continue
		case len(key) > session.MaxValueKeyBytes || bytes > session.MaxValueBytes || fields > session.MaxValueFields:
			s.result.reject("too large", &redisEntry{key: key, isSet: kind.Text == setType})
			continue
		}
		entry := redisEntry{key: key, isSet: kind.Text == setType}
		if kind.Text != stringType {
			entry.fields = make(map[string]string, fields)
		}
		wanted = append(wanted, entry)
		if size += int(bytes); len(wanted) == readKeys || size >= readBytes {
			if err := s.readValues(ctx, wanted, use); err != nil {
				return err
			}
			wanted, size = nil, 0
		}
	}
	return s.readValues(ctx, wanted, use)
}

func (s *redisSource) readValues(ctx context.Context, entries []redisEntry, use func([]redisEntry) error) error {
	var commands [][]string
	for i := range entries {
		commands = append(commands, entries[i].readCommands()...)
	}
	replies, err := s.server.pipeline(ctx, commands)
	if err != nil {
		return err
	}
	var found []redisEntry
	for i, entry := range entries {
		ttl, value := replies[2*i], replies[2*i+1]
		switch {
		case isError(ttl):
			return s.server.rejected("PTTL", ttl)
		case isError(value) && !strings.HasPrefix(value.Text, "WRONGTYPE"):
			return s.server.rejected(commands[2*i+1][0], value)
		case isError(value): // the type has changed since TYPE
			s.result.reject(value.Text, &entry)
		case !entry.set(ttl, value): // deleted or expired since TYPE
		case entry.size() > session.MaxValueBytes:
			s.result.reject("too large", &entry)
		default:
			found = append(found, entry)
		}
	}
	return use(found)
}
