package admin

import (
	"fmt"
	"time"
)

// BGPSession is the session with a router to which this node announces addresses.
type BGPSession struct {
	Peer      string      `json:"peer"` // ip:port
	AS        uint32      `json:"as"`
	Up        bool        `json:"up"`
	Since     time.Time   `json:"since"` // of Up, or of the first failure since then
	Addresses int         `json:"addresses"`
	Error     string      `json:"error,omitempty"` // why there is no session
	BFD       *BFDSession `json:"bfd,omitempty"`   // nil = not configured
}

// BFDSession is the BFD session with a router.
type BFDSession struct {
	Up       bool      `json:"up"`
	Multihop bool      `json:"multihop"`
	Since    time.Time `json:"since"`           // last change of Up
	Failures uint64    `json:"failures"`        // how often it was up and failed
	Error    string    `json:"error,omitempty"` // why it is not up
}

// bgpStatusRows returns the rows of `weir status` for the sessions with routers.
func bgpStatusRows(sessions []BGPSession) (rows [][]string) {
	for _, s := range sessions {
		text := "down: " + s.Error
		if s.Up {
			text = fmt.Sprintf("up, announced addresses: %d", s.Addresses)
		}
		rows = append(rows, []string{"BGP " + s.Peer, text})
		switch b := s.BFD; {
		case b == nil:
			continue
		case !b.Up:
			text = "down: " + b.Error
		case b.Multihop:
			text = "up, multihop"
		default:
			text = "up, single-hop"
		}
		rows = append(rows, []string{"BFD " + s.Peer, text})
	}
	return rows
}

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
