package admin

// UDPStats counts datagrams and flows. The number of flows and their bytes are in the fields for connections. For a
// Service, Dropped has only datagrams with a known service. Missing reasons mean 0.
type UDPStats struct {
	DatagramsIn  uint64            `json:"datagramsIn"`  // from clients, forwarded to backends
	DatagramsOut uint64            `json:"datagramsOut"` // from backends, forwarded to clients
	Dropped      map[string]uint64 `json:"dropped"`      // dropped datagrams, both directions, by reason
	Failed       uint64            `json:"failed"`       // datagrams that found no server, were refused, or got no expected response
	Moved        uint64            `json:"moved"`        // number of times that a flow moved to another backend, including Retried
	Ended        map[string]uint64 `json:"ended"`        // ended flows, by reason as in the access log

	Retried uint64 `json:"retried,omitempty"` // number of times that a DNS query was sent to another backend
}

// addUDP adds u to sum and returns it. If sum is nil, it is created, unless u is nil too.
func addUDP(sum, u *UDPStats) *UDPStats {
	if u == nil {
		return sum
	}
	if sum == nil {
		sum = &UDPStats{Dropped: map[string]uint64{}, Ended: map[string]uint64{}}
	}
	sum.DatagramsIn += u.DatagramsIn
	sum.DatagramsOut += u.DatagramsOut
	sum.Failed += u.Failed
	sum.Moved += u.Moved
	sum.Retried += u.Retried
	for cause, n := range u.Dropped {
		sum.Dropped[cause] += n
	}
	for reason, n := range u.Ended {
		sum.Ended[reason] += n
	}
	return sum
}
