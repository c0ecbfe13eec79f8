package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
)

const (
	writeKeys  = 250       // keys that are written together
	writeBytes = 256 << 10 // of their values; a larger value is written alone
	retryTime  = time.Minute
	retryPause = 500 * time.Millisecond
	// clockError is the inaccuracy of an expiry that is read as a time to live.
	clockError = time.Second
)

// redisTarget writes entries to the Redis port of a node.
type redisTarget struct {
	address   *url.URL
	server    *redisServer // nil if there is no connection
	overwrite bool
	dryRun    bool
	result    *Result
}

func (t *redisTarget) close() {
	if t.server != nil {
		t.server.Close()
		t.server = nil
	}
}

// write copies those entries that are missing in the cluster, or older there.
func (t *redisTarget) write(ctx context.Context, entries []redisEntry) error {
	for len(entries) > 0 {
		end := 1
		for size := entries[0].size(); end < min(len(entries), writeKeys); end++ {
			if size += entries[end].size(); size > writeBytes {
				break
			}
		}
		if err := t.writeTogether(ctx, entries[:end]); err != nil {
			return err
		}
		entries = entries[end:]
	}
	return nil
}

// errConflict is the error if a client has changed one of the keys between reading and writing it.
var errConflict = errors.New("other clients keep changing the same keys")

// writeTogether writes entries in one transaction. It begins again if the node dies or has no leader, or if a client has
// changed one of the keys meanwhile.
func (t *redisTarget) writeTogether(ctx context.Context, entries []redisEntry) error {
	for began := time.Now(); ; {
		err := t.try(ctx, entries)
		reply, isReply := errors.AsType[resp.Error](err)
		again := isReply && isLeaderless(string(reply)) || errors.Is(err, errNoConnection) || errors.Is(err, errConflict)
		if !again || time.Since(began) > retryTime {
			return err
		}
		t.close() // a new connection has no transaction
		if !lifecycle.Pause(ctx, retryPause) {
			return ctx.Err()
		}
	}
}

// isLeaderless reports whether an error reply means that the node has waited for a leader in vain.
func isLeaderless(text string) bool { return strings.HasPrefix(text, "LOADING") }

// try compares the entries with those in the cluster, and writes them where necessary.
func (t *redisTarget) try(ctx context.Context, entries []redisEntry) (err error) {
	if err := t.connect(ctx); err != nil {
		return err
	}
	changes, err := t.compare(ctx, entries)
	if err != nil {
		return err
	}
	if !t.dryRun {
		if err := t.apply(ctx, changes); errors.Is(err, errAborted) && len(entries) > 1 {
			// In the end, an entry that the node rejects is alone.
			half := len(entries) / 2
			if err := t.writeTogether(ctx, entries[:half]); err != nil {
				return err
			}
			return t.writeTogether(ctx, entries[half:])
		} else if err != nil && !errors.Is(err, errAborted) {
			return err
		}
	}
	for i := range changes {
		t.result.add(&entries[i], &changes[i])
	}
	return nil
}

func (t *redisTarget) connect(ctx context.Context) (err error) {
	if t.server == nil {
		t.server, err = openRedis(ctx, t.address)
	}
	return err
}

// requireNode returns an error if the server is not a node, so that nothing is written into the application's Redis if
// both addresses are confused.
func (t *redisTarget) requireNode(ctx context.Context) error {
	kind, err := t.server.kind(ctx)
	if err == nil && kind != holdfastNode {
		return fmt.Errorf("%s is not a node of Holdfast: --from is the Redis server, and --to the Redis port of a node. To leave Holdfast, add --to-redis", t.address.Host)
	}
	return err
}

// outcome says what happens to an entry.
type outcome int

const (
	copied outcome = iota
	unchanged
	kept // the cluster has a newer value
	rejected
	deleted // the cluster ignores writes to the key, because of a final delete
)

// change is what the migration does with one entry.
type change struct {
	outcome  outcome
	reason   string     // why it is rejected
	commands [][]string // which write it, if it is to be copied
}

// compare reads the entries' keys in the cluster, and decides what to do with each entry. It watches the keys, so that the
// following transaction fails if a client changes one of them.
func (t *redisTarget) compare(ctx context.Context, entries []redisEntry) ([]change, error) {
	watch := []string{"WATCH"}
	var commands [][]string
	for i := range entries {
		watch = append(watch, entries[i].key)
		commands = append(commands, entries[i].readCommands()...)
	}
	replies, err := t.server.pipeline(ctx, append([][]string{{"UNWATCH"}, watch}, commands...))
	if err != nil {
		return nil, err
	}
	for i, reply := range replies {
		if reply.Kind == resp.ErrorKind && !strings.HasPrefix(reply.Text, "WRONGTYPE") {
			return nil, t.server.rejected(append([][]string{{"UNWATCH"}, watch}, commands...)[i][0], reply)
		}
	}
	replies = replies[2:]
	changes := make([]change, len(entries))
	for i := range entries {
		ttl, value := replies[2*i], replies[2*i+1]
		there := &redisEntry{key: entries[i].key, isSet: entries[i].isSet}
		if entries[i].fields != nil {
			there.fields = make(map[string]string)
		}
		otherType := value.Kind == resp.ErrorKind
		if !there.set(ttl, value) && !otherType {
			there = nil
		}
		changes[i] = t.decide(&entries[i], there, otherType)
	}
	return changes, nil
}

// decide compares an entry with the one that the cluster has, or with nil if it has none.
//
// Redis does not tell when a key was changed. But frameworks renew the expiry of a session whenever they save it, so of two
// different values, the one that expires later is the newer one.
func (t *redisTarget) decide(from, there *redisEntry, otherType bool) change {
	switch {
	case there == nil:
	case otherType && from.fields != nil:
		return change{outcome: rejected, reason: "the cluster has a string with this name"}
	case from.isSet && !t.overwrite: // both sides may have added members, and an index must list every session
		return from.addMissing(there)
	case !otherType && from.sameValue(there) && !from.expiresAfter(there):
		return change{outcome: unchanged}
	case !t.overwrite && !from.expiresAfter(there):
		return change{outcome: kept}
	}
	return change{outcome: copied, commands: from.writeCommands(there)}
}

// addMissing returns the change that leaves the union of two sets, with the later expiry.
func (e *redisEntry) addMissing(there *redisEntry) change {
	union := *e
	union.fields = maps.Clone(there.fields)
	maps.Copy(union.fields, e.fields)
	if !e.expiresAfter(there) {
		if union.expires = there.expires; union.sameValue(there) {
			return change{outcome: unchanged}
		}
	}
	return change{outcome: copied, commands: union.writeCommands(there)}
}

// expiresAfter reports whether an entry expires later than the one in the cluster.
func (e *redisEntry) expiresAfter(there *redisEntry) bool {
	if e.expires.IsZero() || there.expires.IsZero() {
		return e.expires.IsZero() && !there.expires.IsZero()
	}
	return e.expires.After(there.expires.Add(clockError))
}

// mayHaveExpired reports whether a key that is gone may simply have expired.
func mayHaveExpired(expires time.Time) bool {
	return !expires.IsZero() && time.Until(expires) <= clockError
}

// writeCommands returns the commands that replace the entry in the cluster, which is nil if there is none. They do not
// delete a hash before they write it, because a node may remember the deletion and ignore the write.
//
// PERSIST keeps a node from taking a new expiry for a renewal. With the renewal's slack, the copy would look newer than
// the source's next change.
func (e *redisEntry) writeCommands(there *redisEntry) [][]string {
	ttl := strconv.FormatInt(max(time.Until(e.expires).Milliseconds(), 1), 10)
	if e.fields == nil {
		set := []string{"SET", e.key, e.text}
		if !e.expires.IsZero() {
			set = append(set, "PX", ttl)
		}
		if there != nil && there.text == e.text {
			return [][]string{{"PERSIST", e.key}, set}
		}
		return [][]string{set}
	}
	set, remove := []string{"HSET", e.key}, []string{"HDEL", e.key}
	if e.isSet {
		set, remove = []string{"SADD", e.key}, []string{"SREM", e.key}
	}
	for name, value := range e.fields {
		if set = append(set, name); !e.isSet {
			set = append(set, value)
		}
	}
	commands := [][]string{set}
	if there != nil {
		for name := range there.fields {
			if _, stays := e.fields[name]; !stays {
				remove = append(remove, name)
			}
		}
	}
	if len(remove) > 2 {
		commands = append(commands, remove)
	}
	if there != nil {
		commands = append(commands, []string{"PERSIST", e.key})
	}
	if !e.expires.IsZero() {
		commands = append(commands, []string{"PEXPIRE", e.key, ttl})
	}
	return commands
}

// errAborted is the error if the node has rejected a whole transaction, because of one command or of its size.
var errAborted = errors.New("the transaction was rejected")

// apply executes the changes in one transaction. It sets the outcome of those that the node rejects.
func (t *redisTarget) apply(ctx context.Context, changes []change) error {
	commands := [][]string{{"MULTI"}}
	// After a final delete, writes report success and change nothing. Only a read after the transaction shows that.
	var checks [][]string
	for i := range changes {
		if own := changes[i].commands; len(own) > 0 {
			commands, checks = append(commands, own...), append(checks, []string{"EXISTS", own[0][1]})
		}
	}
	if len(commands) == 1 {
		return nil
	}
	replies, err := t.server.pipeline(ctx, slices.Concat(commands, [][]string{{"EXEC"}}, checks))
	if err != nil {
		return err
	}
	results, exists := replies[len(commands)], replies[len(commands)+1:]
	switch {
	case results.Kind == resp.NullKind:
		return errConflict
	case results.Kind == resp.ErrorKind:
		// If the node has rejected a command before EXEC, that reply has the reason.
		first := replies[slices.IndexFunc(replies, isError)]
		tooLarge := strings.HasPrefix(results.Text, "ERR the value or the command is too large")
		switch {
		case strings.HasPrefix(results.Text, "ERR") && !tooLarge: // the outcome is unknown; the next comparison shows it
			return fmt.Errorf("%w: %w", errNoConnection, t.server.rejected("EXEC", results))
		case !strings.HasPrefix(results.Text, "EXECABORT") && !tooLarge || isLeaderless(first.Text):
			return t.server.rejected("EXEC", first)
		}
		for i := range changes {
			changes[i].outcome, changes[i].reason = rejected, first.Text
		}
		return errAborted
	case len(results.List) != len(commands)-1:
		return resp.ProtocolError("the reply to EXEC has the wrong length")
	}
	at := 0
	for i := range changes {
		own := results.List[at : at+len(changes[i].commands)]
		at += len(own)
		if len(own) == 0 {
			continue
		}
		if failed := slices.IndexFunc(own, isError); failed >= 0 {
			changes[i].outcome, changes[i].reason = rejected, own[failed].Text
		} else if !isError(exists[0]) && exists[0].Int() == 0 {
			changes[i].outcome = deleted
		}
		exists = exists[1:]
	}
	return nil
}

func isError(r resp.Reply) bool { return r.Kind == resp.ErrorKind }
