package admin

// bgpFamilies returns the metrics of sessions with routers.
func bgpFamilies() []family {
	all := func(s *snapshot) []labelled[BGPSession] {
		return label(s.BGP, func(b *BGPSession) labels { return labelsOf("peer", b.Peer) })
	}
	bfd := metricsOf(all, func(b *BGPSession) bool { return b.BFD != nil }, []metricInfo[BGPSession]{
		{"weir_bgp_bfd_up", "Whether the BFD session with the router is up.", gauge, func(b *BGPSession) float64 { return boolValue(b.BFD.Up) }},
		{"weir_bgp_bfd_failures_total", "Failures of the BFD session with the router.", counter,
			func(b *BGPSession) float64 { return float64(b.BFD.Failures) }},
	})
	return append(bfd, metricsOf(all, nil, []metricInfo[BGPSession]{
		{"weir_bgp_session_up", "Whether there is a BGP session with the router.", gauge, func(b *BGPSession) float64 { return boolValue(b.Up) }},
		{"weir_bgp_announced_addresses", "Addresses that the router has from this node.", gauge, func(b *BGPSession) float64 { return float64(b.Addresses) }},
	})...)
}
