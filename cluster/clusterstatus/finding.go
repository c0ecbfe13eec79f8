package clusterstatus

// Level is the severity of a finding. In JSON, it is "ok", "warn" or "fail".
type Level int

// The levels, from harmless to worst.
const (
	OK Level = iota
	Warn
	Bad
)

func (l Level) String() string { return [...]string{OK: "ok", Warn: "warn", Bad: "fail"}[l] }

// MarshalText implements encoding.TextMarshaler.
func (l Level) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. A level that this release does not know is a warning.
func (l *Level) UnmarshalText(text []byte) error {
	switch string(text) {
	case "ok":
		*l = OK
	case "fail":
		*l = Bad
	default:
		*l = Warn
	}
	return nil
}

// Finding is the result of one check.
type Finding struct {
	Level   Level    `json:"level"`
	Subject string   `json:"subject"` // a word or two that do not depend on the result, such as "disk"
	Text    string   `json:"text"`
	Remedy  string   `json:"remedy,omitempty"`     // what to do; empty if nothing is wrong
	Steps   []string `json:"steps,omitempty"`      // the remedy as several lines, if it needs commands
	Webhook string   `json:"webhook_id,omitempty"` // the webhook that the finding is about
}
