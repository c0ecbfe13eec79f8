package peers

import (
	"context"
	"errors"
	"reflect"
	"testing"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/session"
)

// wire is a cluster whose member n1 is a Mux. Member n2 is down.
type wire struct {
	respond func(context.Context, string, []byte) ([]byte, error)
}

func (wire) MemberIDs() []string { return []string{"n1", "n2"} }

func (w wire) Query(ctx context.Context, member, topic string, body []byte) ([]byte, error) {
	switch member {
	case "n1":
		return w.respond(ctx, topic, body)
	case "n2":
		return nil, errors.New("connection refused")
	}
	return nil, cluster.ErrUnknownMember
}

func newWire() wire {
	var m Mux
	Handle(&m, Keys, func(context.Context, Nothing) ([]string, error) { return []string{"shop"}, nil })
	Handle(&m, ArchiveNow, func(context.Context, Nothing) (Nothing, error) { return nil, nil })
	Handle(&m, Archive, func(_ context.Context, name string) (int, error) {
		if name == "broken" {
			return 0, errors.New("internal detail")
		}
		return 0, session.ErrOverloaded.With("busy with %s", name)
	})
	return wire{m.Seal()}
}

func TestMux_KeepsReleasedJSON(t *testing.T) {
	for _, c := range [][3]string{
		{"keys", `null`, `{"value":["shop"]}`},
		{"archive-now", `null`, `{"value":null}`},
		{"archive", `"a"`, `{"code":"overloaded","detail":"busy with a"}`},
	} {
		if got, err := newWire().respond(t.Context(), c[0], []byte(c[1])); string(got) != c[2] {
			t.Errorf("%s: got %s, %v; want %s", c[0], got, err, c[2])
		}
	}
}

func TestHandle_PanicsAfterSeal(t *testing.T) {
	var m Mux
	m.Seal()
	defer func() {
		if recover() == nil {
			t.Error("a topic was registered while members could already ask")
		}
	}()
	Handle(&m, Keys, func(context.Context, Nothing) (Nothing, error) { return nil, nil })
}

func TestAsk_ErrorsForClients(t *testing.T) {
	silent := session.ErrChangeRefused.With("silent")
	for _, c := range []struct {
		member   string
		topic    Topic
		question any
		want     session.Code
	}{
		{"n1", Archive, "a", session.CodeOverloaded},
		{"n1", Archive, "broken", silent.Code},
		{"n1", Archive, 7, silent.Code},
		{"n1", Figures, nil, silent.Code},
		{"n2", Archive, "a", silent.Code},
		{"n4", Archive, "a", session.CodeNotFound},
	} {
		_, err := Ask[int](t.Context(), newWire(), c.member, c.topic, c.question)
		if got := ForClient(err, silent); session.CodeOf(got) != c.want {
			t.Errorf("%s, %s, %v: got %v, want %s", c.member, c.topic, c.question, got, c.want)
		}
	}
}

func TestAskAll_ReportsEveryMember(t *testing.T) {
	want := []Response[[]string]{{"n1", []string{"shop"}, nil}, {"n2", nil, errSilent}}
	if got := AskAll[[]string](t.Context(), newWire(), Keys); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
