package holdfast

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

// randomize fills every field of a value, except for some that it leaves empty.
func randomize(v reflect.Value, random *rand.Rand) {
	if random.IntN(8) == 0 {
		return
	}
	var text strings.Builder
	for range random.IntN(40) {
		text.WriteRune([]rune("ab \"\\/<\n\x00é\u2028😀")[random.IntN(12)])
	}
	switch field := v.Addr().Interface().(type) {
	case *time.Time:
		*field = time.UnixMilli(random.Int64N(1 << 42)).UTC()
	case *json.RawMessage:
		*field, _ = json.Marshal(map[string]any{text.String(): []any{random.Uint64(), nil, text.String()}})
	case *bool:
		*field = true
	case *int:
		*field = random.Int()
	case *uint64:
		*field = random.Uint64()
	case *[]string:
		*field = strings.Fields(text.String())
	default:
		switch v.Kind() {
		case reflect.String:
			v.SetString(text.String())
		case reflect.Pointer:
			v.Set(reflect.New(v.Type().Elem()))
			randomize(v.Elem(), random)
		default:
			for i := range v.NumField() {
				randomize(v.Field(i), random)
			}
		}
	}
}

// Each result is compared only after many further ones, so that a decoder that reuses memory would show.
func TestDecodeSession_AgreesWithStandardLibrary(t *testing.T) {
	var decoders sync.WaitGroup
	for seed := range uint64(4) {
		decoders.Go(func() {
			random := rand.New(rand.NewPCG(seed, 0))
			var got, want []any
			for range 200 {
				var sent Created
				randomize(reflect.ValueOf(&sent).Elem(), random)
				body, err := json.Marshal(sent)
				a := &answer{body: body}
				got, want = append(got, orError(decodeSession[Created](a, err))), append(want, orError(decode[Created](a, err)))
				got, want = append(got, orError(decodeSession[sessionAnswer](a, err))), append(want, orError(decode[sessionAnswer](a, err)))
			}
			runtime.GC()
			for i := range got {
				if _, failed := want[i].(error); failed || !reflect.DeepEqual(got[i], want[i]) {
					t.Errorf("seed %d, answer %d: got %+v, want %+v", seed, i, got[i], want[i])
				}
			}
		})
	}
	decoders.Wait()
}

func orError(v any, err error) any {
	if err != nil {
		return err
	}
	return v
}
