package node

import "context"

// GiveWay exports giveWay for tests of running nodes.
func (s *Server) GiveWay(ctx context.Context) (leadsOn bool) { return s.giveWay(ctx) }

// The types of the messages that are sent to an OpenTelemetry collector.
type (
	OTLPRequest = otlpRequest
	OTLPSpan    = otlpSpan
	OTLPPair    = otlpPair
)
