package node

import "context"

// GiveWay exports giveWay for tests of running nodes.
func (s *Server) GiveWay(ctx context.Context) (leadsOn bool) { return s.giveWay(ctx) }
