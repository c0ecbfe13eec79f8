package tracing

// The types of the messages that are sent to a collector.
type (
	OTLPRequest = otlpRequest
	OTLPSpan    = otlpSpan
	OTLPPair    = otlpPair
)
