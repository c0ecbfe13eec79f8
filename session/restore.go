package session

import "bytes"

// Restored returns a live session with the data and the label of its copy in an archive,
// and reports whether that changed anything. If the data changes, the version increases,
// so that an ETag from before the restore does not match the restored data. Secrets,
// timeouts and activity stay as they are.
func (s Session) Restored(from *Session, at Time) (Session, bool) {
	differs := s.Device.Label != from.Device.Label
	s.Device.Label = from.Device.Label
	if bytes.Equal(s.Data, from.Data) {
		return s, differs
	}
	s.Data, s.UpdatedAt = from.Data, at
	s.Version = max(s.Version, from.Version) + 1
	return s, true
}

// Reinstated prepares a session from an archive for a cluster that does not have it. The
// clock of the archived cluster may have been ahead, and the session would then live too
// long. Therefore the times of its creation, its last activity and similar events are set
// to the current time if they are in the future. Sessions in which staff acts for other
// users are not restored, so the list of them is empty.
func (s Session) Reinstated(at Time) Session {
	life := min(s.AbsoluteExpiresAt.Sub(s.CreatedAt), MaxAbsolute)
	s.CreatedAt, s.UpdatedAt = min(s.CreatedAt, at), min(s.UpdatedAt, at)
	s.LastActiveAt, s.SecretSetAt, s.SuspiciousAt = min(s.LastActiveAt, at), min(s.SecretSetAt, at), min(s.SuspiciousAt, at)
	if !s.Linked() {
		s.AbsoluteExpiresAt = min(s.AbsoluteExpiresAt, s.CreatedAt.Add(life))
	}
	s.Impersonations = nil
	return s.WithoutGrace()
}
