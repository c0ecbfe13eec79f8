package load

import (
	"bytes"
	"encoding/json"
	"testing"
)

func TestSamples_AreJSONOfRequestedSize(t *testing.T) {
	for _, size := range []int{0, minDocumentBytes, 200, 350, 5000, MaxDataBytes} {
		lengths, different := map[int]bool{}, map[string]bool{}
		samples := NewSamples(1, size)
		for i := range uint64(2000) {
			data := samples.At(i).Data
			if different[string(data)] {
				continue // sessions share the documents
			}
			var members map[string]any
			if err := json.Unmarshal(data, &members); err != nil {
				t.Fatalf("%d bytes: %v in %s", size, err, data)
			}
			// Patches change these members, so their size must not depend on whether they were there before.
			if members["needs_onboarding"] != true || members["subscription_plan"] != "free" {
				t.Fatalf("%d bytes: %s", size, data)
			}
			if size > 0 && len(data) != size || size == 0 && (len(data) < minSampleBytes || len(data) > maxSampleBytes || len(members) < 8) {
				t.Fatalf("%d bytes: the data have %d bytes and %d members", size, len(data), len(members))
			}
			lengths[len(data)], different[string(data)] = true, true
		}
		if size == 0 && (len(lengths) < 50 || len(different) < 200) {
			t.Errorf("2000 sessions have %d lengths and %d documents", len(lengths), len(different))
		}
	}
}

func TestSamples_UsersAreSpreadAndUnordered(t *testing.T) {
	const sessions = 100_000
	samples := NewSamples(7, 0)
	different, owners := map[uint64]bool{}, map[string]bool{}
	ascending, previous := 0, uint64(0)
	for i := range uint64(sessions) {
		sample := samples.At(i)
		different[sample.user] = true
		if sample.user > previous {
			ascending++
		}
		previous = sample.user
		var owner struct {
			User   string `json:"user_id"`
			Tenant string `json:"tenant_id"`
		}
		if err := json.Unmarshal(append(sample.AppendOwner([]byte{'{'}), '}'), &owner); err != nil || owner.User == "" {
			t.Fatalf("%+v, %v", owner, err)
		}
		owners[owner.Tenant] = true
	}
	if len(different) < .99*sessions {
		t.Errorf("%d sessions have only %d users", sessions, len(different))
	}
	if ascending < .49*sessions || ascending > .51*sessions || len(owners) != tenants {
		t.Errorf("%d of %d ids are greater than the one before; %d tenants", ascending, sessions, len(owners))
	}
}

func TestSamples_DependOnlyOnSeedAndNumber(t *testing.T) {
	a, b, other := NewSamples(1, 0), NewSamples(1, 0), NewSamples(1<<32, 0)
	same := 0
	for i := range uint64(1000) {
		if a.At(i).user != b.At(i).user || !bytes.Equal(a.At(i).Data, b.At(i).Data) {
			t.Fatalf("session %d differs between two runs with one seed", i)
		}
		if a.At(i).user == other.At(i).user {
			same++
		}
	}
	if same > 10 {
		t.Errorf("another seed has the same user for %d of 1000 sessions", same)
	}
}
