package node

import (
	"errors"

	"github.com/holdfastdb/holdfast/api/webhooks"
)

// openWebhooks starts the delivery of events. It runs on every node and delivers on the leader only.
func (s *Server) openWebhooks() error {
	allow, err := s.cfg.WebhookRanges()
	if err != nil {
		return err
	}
	s.webhooks = webhooks.Open(webhooks.Config{
		Events: s.sessions, Documents: s.sessions, SealKeys: s.node.SealKeys, Leading: s.node.Leading, Cluster: s.machine.Cluster, Allow: allow,
		Level:      func() uint16 { reached, _ := s.machine.Level(); return reached },
		NamedAfter: s.machine.EventsNamedAfter, Logger: s.log.With("component", "webhooks"),
	})
	s.opened("webhooks", s.webhooks.Close)
	s.node.BeforeKeyRemoval(func(remaining [][]byte) error {
		return errors.Join(s.sessions.PrepareKeyRemoval(remaining), s.webhooks.PrepareKeyRemoval(remaining))
	})
	return nil
}
