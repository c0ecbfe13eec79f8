package fsm_test

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/fsm/format"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// modelledValue is the expected state of a value.
type modelledValue struct {
	session.Value
	life int // changes if the value is deleted and created again; 0 if there is none
}

// valueTrial is a trial whose model also has values.
type valueTrial struct {
	*trial
	values map[string]modelledValue
	kept   map[string]modelledValue // values of the last archive
	saved  []byte
}

var modelKeys = []string{"a", "b", "sess:c"}

// value returns what is stored under a key, if it has not expired.
func (r *valueTrial) value(key string) modelledValue {
	if v := r.values[key]; v.LiveAt(r.now) {
		return v
	}
	return modelledValue{}
}

// draw returns a random operation.
func (r *valueTrial) draw(t *rapid.T) session.ValueOp {
	op := session.ValueOp{
		Kind: session.ValueOpKind(rapid.IntRange(int(session.SetValue), int(session.PutValue)).Draw(t, "kind")),
		Key:  rapid.SampledFrom(modelKeys).Draw(t, "key"),
		Data: []byte(rapid.SampledFrom([]string{"", "x", "41"}).Draw(t, "data")),
		By:   int64(rapid.IntRange(-2, 2).Draw(t, "by")),
		If:   session.ValueCondition(max(0, rapid.IntRange(-6, int(session.IfEarlier)).Draw(t, "if"))),
		Expiry: session.ValueExpiry{
			Mode: session.ValueExpiryMode(rapid.IntRange(0, int(session.ExpiresAt)).Draw(t, "mode")),
			TTL:  time.Duration(rapid.SampledFrom([]int{-1, 0, 1, 30, 7200}).Draw(t, "ttl")) * time.Second,
		},
		Final: rapid.IntRange(0, 3).Draw(t, "final") == 3,
	}
	op.Expiry.At = r.now.Add(op.Expiry.TTL)
	names := rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"f", "g", "h"}), 1, 3, rapid.ID).Draw(t, "fields")
	switch op.Kind {
	case session.AddToValue, session.PutValue:
		if rapid.Bool().Draw(t, "string") {
			return op
		}
	case session.SetFields, session.DeleteFields:
	default:
		return op
	}
	if op.Kind == session.AddToValue || op.If == session.IfNoValue {
		names = names[:1]
	}
	for _, name := range names {
		op.Fields = append(op.Fields, session.ValueField{Name: name, Data: op.Data})
	}
	return op
}

// execute applies an operation to the model, and returns the expected result. That
// session.Value.Change is right is checked by TestValue_ChangeAppliesEachOperation in package session.
func (r *valueTrial) execute(op *session.ValueOp) session.ValueResult {
	v := r.value(op.Key)
	v.Fields = slices.Clone(v.Fields)
	if v.life == 0 {
		r.lives++
		v.life = r.lives
	}
	result, _ := v.Change(op, r.now)
	if !format.IsValue(v.Kind) {
		v.life = 0
	}
	r.values[op.Key] = v
	return result
}

func (r *valueTrial) valueActions() map[string]func(*rapid.T) {
	ctx := context.Background()
	return map[string]func(*rapid.T){
		"change values": func(t *rapid.T) {
			m := r.any(t)
			c := session.ChangeValues{Namespace: "app"}
			stale := false
			if rapid.IntRange(0, 3).Draw(t, "guarded") == 3 {
				key := rapid.SampledFrom(modelKeys).Draw(t, "guard")
				read, err := m.ReadValues(ctx, session.ReadValues{Namespace: "app", Keys: []string{key}, Strong: true})
				expect(t, err, true, "")
				c.Guards = []session.ValueGuard{{Key: key, Revision: read.Values[0].Revision}}
				if stale = rapid.Bool().Draw(t, "stale"); stale {
					c.Guards[0].Revision++
				}
			}
			var want []session.ValueResult
			for range rapid.IntRange(1, 4).Draw(t, "operations") {
				op := r.draw(t)
				c.Ops = append(c.Ops, op)
				if !stale {
					want = append(want, r.execute(&op))
				}
			}
			got, err := m.ChangeValues(ctx, c)
			if expect(t, err, !stale, session.CodeVersionConflict); !slices.Equal(got, want) {
				t.Fatalf("%+v has the results %+v, want %+v", c.Ops, got, want)
			}
		},
		"flush the values": func(t *rapid.T) {
			expect(t, r.any(t).FlushValues(ctx, "app"), true, "")
			maps.DeleteFunc(r.values, func(_ string, v modelledValue) bool { return v.Kind != session.FinallyDeleted })
		},
		"save the values": func(t *rapid.T) { r.saved, r.kept = r.any(t).Saved(), maps.Clone(r.values) },
		"restore the values": func(t *rapid.T) {
			if r.saved == nil {
				t.Skip("nothing to restore")
			}
			r.log.ResponsesLost = 0
			mode := rapid.SampledFrom([]string{"", "revert"}).Draw(t, "mode")
			_, err := r.any(t).RestoreFrom(r.saved, mode)
			expect(t, err, true, "")
			for key, then := range r.kept {
				if now := r.value(key); mode == "revert" && now.life != 0 && now.life == then.life {
					now.Kind, now.Data, now.Fields = then.Kind, then.Data, then.Fields
					r.values[key] = now
				}
			}
		},
		"": r.agreeOnValues,
	}
}

func (r *valueTrial) agreeOnValues(t *rapid.T) {
	r.log.T = t
	m, ctx := r.any(t), context.Background()
	read, err := m.ReadValues(ctx, session.ReadValues{Namespace: "app", Keys: modelKeys, Strong: rapid.Bool().Draw(t, "strong")})
	expect(t, err, true, "")
	var keys []string
	for i, key := range modelKeys {
		want, got := r.value(key).Value, read.Values[i]
		if !format.IsValue(want.Kind) {
			want = session.Value{}
		} else {
			keys = append(keys, key)
			want.Revision = max(got.Revision, 1) // the model does not know it
		}
		if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
			t.Fatalf("%s: %s", key, diff)
		}
	}
	if got := m.Scanned(rapid.IntRange(1, 3).Draw(t, "page")); !slices.Equal(got, keys) {
		t.Fatalf("the keys are %q, want %q", got, keys)
	}
	r.log.Check()
}

func TestModel_ValuesMatchThroughCrashes(t *testing.T) {
	checkTrials(t, func(t *rapid.T, dir string) {
		r := &valueTrial{trial: &trial{model: newModel(), log: OpenLog(t, dir, 2).Deferring(1)}, values: map[string]modelledValue{}}
		defer r.log.Close()
		// A cluster that has never had an item rejects a restore without further parameters.
		r.log.Members[0].Change(SetOp("first", "", 0))
		r.log.Members[0].Change(session.ValueOp{Kind: session.DeleteValue, Key: "first"})
		actions := r.valueActions()
		all := r.trial.actions()
		for _, name := range []string{
			"sweep a little", "sweep", "lose the next answer", "time passes", "flush", "restart", "replace the follower by an archive", "a third machine takes an archive",
		} {
			actions[name] = all[name]
		}
		t.Repeat(actions)
	})
}
