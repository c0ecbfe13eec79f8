package format

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/session"
)

// bodies returns random bodies, one of each type.
var bodies = []func(*rapid.T) CommandBody{
	draw[CreateBody], draw[PatchBody], draw[PatchUserBody], draw[ReserveBody], draw[RevokeBody], draw[RevokeUserBody], draw[TouchBody], draw[SweepBody],
	draw[RotateBody], draw[ReuseBody], draw[StepUpBody], draw[LogoutBody], draw[LevelBody], draw[RestoreBeginBody], draw[RestoreChunkBody],
	draw[RestoreEndBody], draw[ItemBody], draw[ChangeValuesBody], draw[FlushValuesBody], draw[BlindingBody], draw[PutDocumentBody], draw[AuditBody],
	draw[RejectionBody], draw[CreateKeyBody], draw[RevokeKeyBody], draw[NoteKeysBody], draw[RevokeAllBody], draw[RememberBody],
	draw[RestoreKeyBody],
}

func draw[T any, B interface {
	*T
	CommandBody
}](t *rapid.T) CommandBody {
	body := randomly[T]().Draw(t, "body")
	return B(&body)
}

// framed returns a command with a correct checksum.
func framed(raw []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, crc32.Checksum(raw, castagnoli)), raw...)
}

func TestCommand_RoundTrips(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := randomly[Envelope]().Draw(t, "envelope")
		e.Body, e.Version = nil, max(e.Version, FirstVersion)
		if e.Idem != nil {
			e.Idem.Secret = session.Secret{} // never in a command
		}
		for _, draw := range bodies {
			body := draw(t)
			for _, body := range []CommandBody{body, emptyLike(body)} {
				raw := EncodeCommand(e, body)
				wellSpelt(t, raw[crcLen:])
				got, err := decodeCommand(raw, body)
				if diff := cmp.Diff(spoken{e, body}, got, cmpopts.EquateEmpty()); diff != "" || err != nil {
					t.Fatal(diff, err)
				}
			}
		}
	})
}

func TestCommand_RejectsMalformed(t *testing.T) {
	id := fixed[session.ID](0x10)
	short := func(b []byte) []byte { return b[:len(b)-1] }
	type fields = map[uint64]any
	nest := func(levels int) (v any) {
		for range levels {
			v = []any{v}
		}
		return v
	}
	for name, c := range map[string]struct {
		value any
		body  CommandBody // nil if the value is a whole command
	}{
		"an unknown field":              {fields{1: 1, 2: 1, 9: 1}, nil},
		"a type that is too great":      {fields{1: 256, 2: 1}, nil},
		"a version that is too great":   {fields{1: 1, 2: 256}, nil},
		"a request id of two":           {fields{1: 1, 2: 1, 4: []uint64{1, 2}}, nil},
		"a request id of four":          {fields{1: 1, 2: 1, 4: []uint64{1, 2, 3, 4}}, nil},
		"a request id that is negative": {fields{1: 1, 2: 1, 4: []int64{1, -2, 3}}, nil},
		"an actor's unknown field":      {fields{1: 1, 2: 1, 6: fields{7: 1}}, nil},
		"an actor's short id":           {fields{1: 1, 2: 1, 6: fields{2: short(id[:])}}, nil},
		"a login's unknown field":       {fields{1: 1, 2: 1, 6: fields{4: fields{3: 1}}}, nil},
		"a login's text":                {fields{1: 1, 2: 1, 6: fields{4: fields{1: "\xff"}}}, nil},
		"an actor's text":               {fields{1: 1, 2: 1, 6: fields{5: "\xff"}}, nil},
		"a scope that is short":         {fields{1: 1, 2: 1, 7: fields{1: id[:]}}, nil},
		"a key's unknown field":         {fields{1: 1, 2: 1, 7: fields{3: 1}}, nil},
		"a body that nests too deep":    {fields{1: 1, 2: 1, 8: nest(6)}, nil},
		"a body's unknown field":        {fields{17: 1}, &CreateBody{}},
		"a body's short id":             {fields{1: short(id[:])}, &CreateBody{}},
		"a body's long id":              {fields{1: append(id[:], 0)}, &CreateBody{}},
		"a body's text":                 {fields{3: "\xc3\x28"}, &CreateBody{}},
		"bytes for text":                {fields{3: []byte("alice")}, &CreateBody{}},
		"text in an array":              {fields{13: []string{"a", "\xff"}}, &CreateBody{}},
		"too many texts":                {fields{13: make([]string, MaxElements+1)}, &CreateBody{}},
		"a touch of three":              {fields{1: []any{[]any{id[:], 1, ""}}}, &TouchBody{}},
		"a touch of five":               {fields{1: []any{[]any{id[:], 1, "", "", ""}}}, &TouchBody{}},
		"a touch's text":                {fields{1: []any{[]any{id[:], 1, "", "\xff"}}}, &TouchBody{}},
	} {
		raw, err := encoding.Marshal(c.value)
		if err != nil {
			t.Fatal(err)
		}
		if c.body == nil {
			_, err = DecodeEnvelope(framed(raw))
		} else {
			err = DecodeBody(&Envelope{Body: raw}, c.body)
		}
		if err == nil {
			t.Errorf("%s: %x is accepted", name, raw)
		}
	}
	for n, fits := range map[int]bool{MaxElements: true, MaxElements + 1: false} {
		_, err := decodeCommand(EncodeCommand(Envelope{}, &TouchBody{Touches: make([]Touch, n)}), &TouchBody{})
		if (err == nil) != fits {
			t.Errorf("%d touches: %v", n, err)
		}
	}
}

// FuzzDecodeCommand fuzzes envelopes with a correct checksum, and bodies of all types. What the decoder accepts must not
// change when it is encoded and decoded again.
func FuzzDecodeCommand(f *testing.F) {
	types := map[reflect.Type]CommandBody{}
	for _, all := range goldenFiles() {
		for _, g := range all {
			if c, ok := g.value.(spoken); ok && c.Body != nil {
				f.Add(g.raw[crcLen:])
				types[reflect.TypeOf(c.Body)] = c.Body
			}
		}
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		e, err := DecodeEnvelope(framed(raw))
		if err != nil {
			e = Envelope{Body: raw}
		}
		for _, like := range types {
			body := emptyLike(like)
			if DecodeBody(&e, body) != nil {
				continue
			}
			written := EncodeCommand(e, body)
			again, err := decodeCommand(written, like)
			if err != nil || !bytes.Equal(EncodeCommand(again.Envelope, again.Body), written) {
				t.Fatalf("%x is written as %x, and then in another way: %v", e.Body, written, err)
			}
		}
	})
}
