package service

import (
	"slices"
	"sync"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
)

// LogoutsInVainRemedy says what to do about the issuers that LogoutsInVain returns.
const LogoutsInVainRemedy = "create sessions with ID tokens, which have the claim sid; if the logout tokens have a sub, it's enough not to turn off --jwt-logout-without-sid"

// maxIssuersInVain limits the issuers in logoutsInVain. A configured issuer can stand for many
// tenants.
const maxIssuersInVain = 16

// logoutsInVain holds the issuers whose logouts could not end any session.
type logoutsInVain struct {
	mu      sync.Mutex
	issuers []string
}

// checkLogoutInVain is called after a logout by sid that ended nothing. Usually
// the user had logged out here before. But if no session of the issuer has a sid, such logouts
// never end anything, and checkLogoutInVain warns once.
func (s *Sessions) checkLogoutInVain(issuer string) {
	if !s.lacksSIDs(issuer) {
		return
	}
	s.inVain.mu.Lock()
	defer s.inVain.mu.Unlock()
	if slices.Contains(s.inVain.issuers, issuer) || len(s.inVain.issuers) >= maxIssuersInVain {
		return
	}
	s.inVain.issuers = append(s.inVain.issuers, issuer)
	s.cfg.Logger.Warn("back-channel logouts of this issuer end no sessions: they name a sid, and its sessions have none", "issuer", issuer, "do", LogoutsInVainRemedy)
}

// LogoutsInVain returns the issuers whose back-channel logouts end no sessions, because they
// name a sid and no session of the issuer has one. It knows only the logouts that this node has
// received.
func (s *Sessions) LogoutsInVain() []string {
	s.inVain.mu.Lock()
	issuers := slices.Clone(s.inVain.issuers)
	s.inVain.mu.Unlock()
	return slices.DeleteFunc(issuers, func(issuer string) bool { return !s.lacksSIDs(issuer) })
}

// lacksSIDs reports whether an issuer has sessions, but none with a sid.
func (s *Sessions) lacksSIDs(issuer string) bool {
	var bySID, bySubject bool
	err := s.machine.View(func(v *fsm.View) error {
		for index, found := range map[byte]*bool{format.PrefixSID: &bySID, format.PrefixSubject: &bySubject} {
			prefix := format.IssuerPrefix(index, issuer)
			if err := v.Scan(prefix, format.PrefixEnd(prefix), func(_, _ []byte) bool {
				*found = true
				return false
			}); err != nil {
				return err
			}
		}
		return nil
	})
	return err == nil && bySubject && !bySID
}
