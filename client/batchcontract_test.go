package holdfast_test

import (
	"encoding/json"
	"errors"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

func TestBatches_ReturnWhatSingleReadsReturn(t *testing.T) {
	cluster := nodes.StartOne(t)
	single, ctx := newClient(t, cluster, 0), t.Context()
	const text = "\"Zoë\" \\ <😀> \u2028 \x00 \n"
	created := must.Get(single.Create(ctx, holdfast.NewSession{UserID: "Zoë \"😀\"", Data: object{text: text, "n": json.Number("9007199254740993")}}))(t)
	ended := must.Get(single.Create(ctx, holdfast.NewSession{UserID: "bob"}))(t)
	must.Do(t, single.Session(ended.Token).Revoke(ctx))
	values := map[string]string{"a/b é": text, "binary": "\xff\x00\xfe"}
	for key, value := range values {
		must.Get(single.Items("carts").Set(ctx, key, []byte(value), time.Hour, holdfast.ContentType("text/x-cart")))(t)
	}
	for name, options := range map[string][]holdfast.Option{"local": nil, "strong": {holdfast.Strong()}} {
		t.Run(name, func(t *testing.T) {
			hf := newClient(t, cluster, 0)
			var sent atomic.Int64 // one batch has the sessions, and one the items; a retry doesn't wait for others
			alone := hf.ShareReads(func(calls int) bool { return (calls == 2 || sent.Load() >= 2) && sent.Add(1) > 0 })
			var reads sync.WaitGroup
			reads.Go(func() {
				got, err := hf.Session(created.Token).Get(ctx, options...)
				var data map[string]json.RawMessage
				if err != nil || got.Decode(&data) != nil || string(data["n"]) != "9007199254740993" || data[text] == nil ||
					got.UserID != "Zoë \"😀\"" || !got.CreatedAt.Equal(created.Session.CreatedAt) {
					t.Errorf("got %+v and %v", got, err)
				}
			})
			reads.Go(func() {
				if _, err := hf.Session(ended.Token).Get(ctx, options...); !errors.Is(err, holdfast.ErrSessionInvalid) {
					t.Errorf("an ended session: got %v", err)
				}
			})
			for key, value := range values {
				want := must.Get(single.Items("carts").Get(ctx, key))(t)
				reads.Go(func() {
					got, err := hf.Items("carts").Get(ctx, key, options...)
					if err == nil && got.TTL > time.Minute {
						got.TTL = want.TTL
					}
					if !reflect.DeepEqual(got, want) || string(got.Value) != value {
						t.Errorf("got %+v and %v, want %+v", got, err, want)
					}
				})
			}
			if reads.Wait(); name == "strong" && alone.Load() > 0 { // a node may ask for any local read to come alone
				t.Errorf("%d reads went alone", alone.Load())
			}
		})
	}
}
