package redis

import (
	"bytes"
	"time"

	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/session"
)

// evaluation is one execution of a script. A script that only changes values has no view and no writer.
type evaluation struct {
	st   *step
	keys []string // KEYS, at least one
	args [][]byte // ARGV
	v    *view
	w    *resp.Writer
}

// arg returns an argument, from 0 on. A missing one is empty.
func (e *evaluation) arg(i int) []byte {
	if i < len(e.args) {
		return e.args[i]
	}
	return nil
}

func (e *evaluation) value(i int) *session.Value { return e.v.value(e.keys[i]) }

// remaining returns the reply to PTTL.
func (e *evaluation) remaining(i int) int64 {
	if v := e.value(i); v.Kind != session.NoValue {
		return remaining(v, e.v.now)
	}
	return -2
}

// held reports whether all keys hold the first argument. It writes an error and returns ok == false if one is no string.
func (e *evaluation) held() (held, ok bool) {
	held = len(e.args) > 0
	for i := range e.keys {
		v := e.value(i)
		if v.Kind.Conflicts(session.StringValue) {
			e.w.Error(errWrongType)
			return false, false
		}
		held = held && v.Kind == session.StringValue && bytes.Equal(v.Data, e.args[0])
	}
	return held, true
}

// ifHeld calls f if all keys hold the first argument, and writes null otherwise.
func (e *evaluation) ifHeld(f func()) {
	if held, ok := e.held(); ok && held {
		f()
	} else if ok {
		e.w.Null()
	}
}

// free reports whether no key exists.
func (e *evaluation) free() bool {
	for i := range e.keys {
		if e.value(i).Kind != session.NoValue {
			return false
		}
	}
	return true
}

func (e *evaluation) deleteAll() {
	for _, key := range e.keys {
		e.v.change(session.ValueOp{Kind: session.DeleteValue, Key: key})
	}
}

// change executes an operation. If it fails, change writes an error and reports false, and the script ends.
func (e *evaluation) change(op session.ValueOp) (result int64, ok bool) {
	done := e.v.change(op)
	if fault := faultText(&op, done.Fault); fault != "" {
		e.w.Error(fault)
		return 0, false
	}
	return done.Number, true
}

func (e *evaluation) expiry(i int, unit time.Duration) (session.ValueExpiry, string) {
	n, ok := parseInt(e.arg(i))
	if !ok {
		return session.ValueExpiry{}, errNotInteger
	}
	return e.st.anyExpiry(n, unit, false)
}

// expireAll lets all keys live for the time in an argument. It writes an error and reports false if that is no time.
func (e *evaluation) expireAll(i int, unit time.Duration) bool {
	expiry, fault := e.expiry(i, unit)
	if fault != "" {
		e.w.Error(fault)
		return false
	}
	for _, key := range e.keys {
		e.v.change(session.ValueOp{Kind: session.ExpireValue, Key: key, Expiry: expiry})
	}
	return true
}

// setAll stores the first argument in all keys, for the milliseconds in another argument. It writes an error and reports false
// if that is no time.
func (e *evaluation) setAll(i int) bool {
	expiry, fault := e.expiry(i, time.Millisecond)
	if fault != "" {
		e.w.Error(fault)
		return false
	}
	for _, key := range e.keys {
		e.v.change(session.ValueOp{Kind: session.SetValue, Key: key, Data: e.arg(0), Expiry: expiry})
	}
	return true
}
