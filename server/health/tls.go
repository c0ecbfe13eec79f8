package health

// TLSOptional is the finding for a node that runs with --tls-optional.
func TLSOptional() Finding {
	return Warning("tls", "once all clients use TLS, remove --tls-optional (in the Helm chart: tls.optional) and restart all nodes",
		"it also accepts clients without TLS, whose keys and tokens anyone on the network path can read")
}
