package operator

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/api/internal/request"
)

// maxChangedBytes limits the names of changed keys in the details of an entry.
const maxChangedBytes = 1 << 10

// auditedDetails encodes the details of an entry, and masks secrets in them. It decodes the values from the body first: in
// the body, escapes such as \u0068 can hide a secret and make a text six times as long.
func auditedDetails(details map[string]any) ([]byte, error) {
	for name, value := range details {
		raw, ok := value.(json.RawMessage)
		if !ok {
			continue
		}
		var decoded any
		if json.Unmarshal(raw, &decoded) != nil {
			delete(details, name) // the handler refuses the value
			continue
		}
		if text, ok := decoded.(string); ok {
			decoded = request.Clip(text)
		}
		details[name] = decoded
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(details); err != nil {
		return nil, err
	}
	return request.Secrets.ReplaceAll(bytes.TrimSuffix(text.Bytes(), []byte("\n")), []byte("***")), nil
}

// ChangedKeys returns the names of the members that a patch changes. If they are too long for an entry, the last text says
// how many are missing.
func changedKeys(members map[string]json.RawMessage) []string {
	names := slices.Sorted(maps.Keys(members))
	room := maxChangedBytes
	for i, name := range names {
		names[i] = request.Clip(name)
		text, err := json.Marshal(names[i])
		if room -= len(text) + len(","); err != nil || room < 0 {
			return append(names[:i], fmt.Sprintf("… and %d more", len(names)-i))
		}
	}
	return names
}
