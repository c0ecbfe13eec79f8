package sessionops

import (
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/internal/output"
)

// loginTime returns when the user logged in, or "" for a linked login that Holdfast hasn't seen begin, as after an
// import.
func (s *sessionView) loginTime() string {
	if s.Store != "" && (s.Device.FirstIP == "" || !s.isNearLink(s.CreatedAt)) {
		return ""
	}
	return s.CreatedAt.Format(output.TimeFormat)
}

// lastUseTime returns when the session was last used, or "" if the only activity of a linked login was its adoption.
func (s *sessionView) lastUseTime() string {
	wasAdopted := !s.isNearLink(s.CreatedAt) || s.Device.IP == "" && s.Device.Name == ""
	if s.Store != "" && wasAdopted && s.isNearLink(s.LastActiveAt) {
		return ""
	}
	return s.LastActiveAt.Format(output.TimeFormat)
}

// isNearLink reports whether a time is about that of the session's ID, which is a UUID of version 7.
func (s *sessionView) isNearLink(at time.Time) bool {
	digits := strings.Replace(s.ID, "-", "", 1)
	millis, _ := strconv.ParseInt(digits[:min(12, len(digits))], 16, 64)
	return at.Sub(time.UnixMilli(millis)).Abs() < 10*time.Second
}
