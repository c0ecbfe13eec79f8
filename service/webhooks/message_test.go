package webhooks

import (
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/session"
)

func TestMessage_IDHasClusterPrefixAfterUpgrade(t *testing.T) {
	event := eventMessage(&session.Event{ID: session.EventID{Index: 18, Ordinal: 2}, Type: session.EventRevoked})
	missed := (&gap{From: "5-0", To: "18-0"}).message()
	for _, c := range []struct {
		after         uint64
		event, missed string
	}{
		{0, "18-2", "missed-5-0-18-0"},
		{18, "18-2", "missed-5-0-18-0"},
		{17, "00000000000000ab-18-2", "00000000000000ab-missed-5-0-18-0"},
	} {
		if got, gap := event.named(0xab, c.after).id, missed.named(0xab, c.after).id; got != c.event || gap != c.missed {
			t.Errorf("after %d: %s and %s", c.after, got, gap)
		}
	}
}

func TestMessage_IncludesDeviceIfKnown(t *testing.T) {
	known := eventMessage(&session.Event{Type: session.EventSuspicious, Device: session.Device{IP: "192.0.2.1", UserAgent: "curl/8.0"}})
	if want := `"device":{"ip":"192.0.2.1","user_agent":"curl/8.0","name":"curl","first_ip":null,"label":null}`; !strings.Contains(string(known.body), want) {
		t.Errorf("got %s", known.body)
	}
	if unknown := eventMessage(&session.Event{Type: session.EventSuspicious}); strings.Contains(string(unknown.body), "device") {
		t.Errorf("without a device: %s", unknown.body)
	}
}
