package redis_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/session"
)

const (
	phpKey       = "PHPREDIS_SESSION:k3x9q0z7"
	phpValue     = `user|s:3:"ada";`
	laravelKey   = "shop_cache:Ab3xAb3xAb3xAb3xAb3xAb3xAb3xAb3xAb3xAb3x"
	laravelValue = `a:2:{s:6:"_token";s:1:"t";s:6:"_flash";a:0:{}}`
	flaskKey     = "session:kT3-x9Qz_7bVn2LpR8sYw4HdJ6mCf1GekT3-x9Qz_7b"
	flaskValue   = "\x82\xaa_permanent\xc3\xa4user\xa3ada"
)

func TestLateSave_NeedsKeyAndValue(t *testing.T) {
	for _, row := range []struct {
		key, value string
		patterns   []string
		dropped    bool
	}{
		{phpKey, phpValue, nil, true},
		{phpKey, `a:1:{s:4:"user";i:1;}`, nil, true},
		{phpKey, phpValue, []string{"shop:*"}, true},
		{phpKey, phpValue, []string{"none"}, false},
		{phpKey, "", nil, false},
		{phpKey + "_LOCK", "host|7", nil, false},
		{"other", phpValue, nil, false},
		{"sf_sk3x9", "_sf2_meta|a:0:{}", nil, true},
		{"sf_settings", phpValue, nil, false},
		{laravelKey, laravelValue, nil, true},
		{laravelKey, "cart", nil, false},
		{"page:" + strings.Repeat("0a1B", 10), laravelValue, nil, false},
		{flaskKey, flaskValue, nil, true},
		{flaskKey, flaskValue, []string{"none"}, false},
		{flaskKey, "\x80\x04\x8c\n_permanent\xaa_permanent", nil, false}, // a pickle of Flask-Session 0.6
		{"session:ada", flaskValue, nil, false},
	} {
		inFakeTime(t, func(c *redis.Config) { c.FinalDelete = row.patterns }, func(t *testing.T, _ *served, p *pipes) {
			slow, other := p.dial(t), p.dial(t)
			slow.want("OK", "SETEX", row.key, "3600", row.value)
			slow.do("GET", row.key)
			other.want("(integer) 1", "DEL", row.key)
			slow.want("OK", "SETEX", row.key, "3600", row.value)
			if dropped := other.do("GET", row.key) == "(nil)"; dropped != row.dropped {
				t.Errorf("%+v: dropped is %v", row, dropped)
			}
		})
	}
}

func TestLateSave_FollowsTheConnection(t *testing.T) {
	const save = "SETEX KEY 3600 new"
	for _, row := range []struct {
		commands string // of one connection, but LOGOUT is another's DEL
		stored   bool
	}{
		{"GET KEY, " + save, true},
		{"GET KEY, LOGOUT, " + save + ", " + save, false},
		{"GETEX KEY EX 3600, LOGOUT, " + save, false},
		{"GET KEY, EXPIRE KEY 3600, LOGOUT, " + save, false},
		{"GET KEY, LOGOUT, MULTI, " + save + ", EXEC", false},
		{"GET KEY, LOGOUT, MULTI, GET other, " + save + ", EXEC", false},
		{"GET KEY, LOGOUT, WATCH other, MULTI, " + save + ", EXEC", false},
		{"GET KEY, LOGOUT, SETEX KEY never new", false},
		{"LOGOUT, " + save, true},
		{"GET KEY, LOGOUT, GET KEY, " + save, true},
		{"GET KEY, LOGOUT, MULTI, GET KEY, " + save + ", EXEC", true},
		{"GET KEY, DEL KEY, " + save, true},
		{"GET KEY, GETDEL KEY, " + save, true},
		{"GET KEY, EXPIRE KEY 0, " + save, true},
		{"GET KEY, FLUSHDB, " + save, true},
		{"GET KEY, MULTI, DEL KEY, " + save + ", EXEC", true},
		{"MULTI, GET KEY, DEL KEY, EXEC, " + save, true},
		{"GET KEY, WAIT, " + save, true},
		{"EXPIRE KEY 3600, GET KEY, SETEX KEY 30 short, WAIT, " + save, true},
		{"EXPIRE KEY 3600, GET KEY, EXPIRE KEY 30, WAIT, " + save, true},
		{"EXPIRE KEY 3600, GETEX KEY EX 30, WAIT, " + save, true},
		{"EXPIRE KEY 3600, GET KEY, WAIT, LOGOUT, " + save, false},
		{"GETEX KEY EX 3600, WAIT, LOGOUT, " + save, false},
		{"GET KEY, SELECT 1, " + save, true},
	} {
		inFakeTime(t, nil, func(t *testing.T, _ *served, p *pipes) {
			c, other := p.dial(t), p.dial(t)
			c.want("OK", "SETEX", phpKey, "60", phpValue)
			for command := range strings.SplitSeq(row.commands, ", ") {
				switch command {
				case "LOGOUT":
					other.want("(integer) 1", "DEL", phpKey)
				case "WAIT": // until the session has expired
					time.Sleep(time.Minute)
				default:
					c.do(strings.Fields(strings.ReplaceAll(command, "KEY", phpKey))...)
				}
			}
			if stored := c.do("GET", phpKey) == `"new"`; stored != row.stored {
				t.Errorf("%s: stored is %v", row.commands, stored)
			}
		})
	}
}

func TestLateSave_FlaskDeletionIsFinalInEveryForm(t *testing.T) {
	for _, commands := range []string{"UNLINK other KEY", "MULTI, DEL KEY, EXEC", "MULTI, GET other, DEL KEY, EXEC"} {
		inFakeTime(t, nil, func(t *testing.T, _ *served, p *pipes) {
			c := p.dial(t)
			c.want("OK", "SET", flaskKey, flaskValue, "EX", "3600")
			for command := range strings.SplitSeq(commands, ", ") {
				c.do(strings.Fields(strings.ReplaceAll(command, "KEY", flaskKey))...)
			}
			c.want("OK", "SET", flaskKey, flaskValue, "EX", "3600")
			c.want("(nil)", "GET", flaskKey)
		})
	}
}

func TestLateSave_FailedReadKeepsTheDeletion(t *testing.T) {
	for failures, afterSave := range map[int]string{1: "(integer) 0", 1 << 30: "(integer) 1"} {
		inFakeTime(t, nil, func(t *testing.T, s *served, p *pipes) {
			c := p.dial(t)
			c.want("OK", "SET", flaskKey, flaskValue)
			s.store.Fail = func(method string) error {
				if failures--; method == "ReadValues" && failures >= 0 {
					return session.ErrNoLeader
				}
				return nil
			}
			c.want("(integer) 1", "DEL", flaskKey)
			s.store.Fail = nil
			c.want("(nil)", "GET", flaskKey)
			c.want("OK", "SET", flaskKey, flaskValue)
			c.want(afterSave, "EXISTS", flaskKey)
		})
	}
}

// guardRecorder is a store that notes whether the last write would respect `revoke-all --empty-redis`.
type guardRecorder struct {
	redis.Store
	guarded bool
}

func (r *guardRecorder) ChangeValues(ctx context.Context, c session.ChangeValues) ([]session.ValueResult, error) {
	r.guarded = c.Ops[0].Guarded
	return r.Store.ChangeValues(ctx, c)
}

func TestLateSave_FlaskRespectsEmptying(t *testing.T) {
	var r guardRecorder
	inFakeTime(t, func(c *redis.Config) { r.Store, c.Store = c.Store, &r }, func(t *testing.T, _ *served, p *pipes) {
		c := p.dial(t)
		for value, want := range map[string]bool{flaskValue: true, "\x80\x04pickle": false} {
			if c.want("OK", "SET", flaskKey, value, "EX", "3600"); r.guarded != want {
				t.Errorf("%q: guarded is %v", value, r.guarded)
			}
		}
	})
}
