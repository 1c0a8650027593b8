package l4

import "github.com/weirlb/weir/l4/flow"

// RefreshStickTables extends the life of the entries whose clients have an open connection or flow. It must not be
// called on an event loop.
func RefreshStickTables(s *Server) {
	s.walk(func(*worker) visitor { return visitor{conn: refreshConnEntry, flow: refreshFlowEntry} })
}

func refreshConnEntry(c *downstreamConn) {
	if c.upstreamState == nil || c.Backend == nil {
		return
	}
	if o := c.Pool.Options(); o.Stick != nil {
		o.Stick.Lookup(c.key(o))
	}
}

func refreshFlowEntry(_ *flowForwarder, f *flow.Flow) {
	if o := f.Pool().Options(); o.Stick != nil {
		o.Stick.Lookup(flow.BalancingKey(o.HashKey, f.Key.Client, f.PayloadKey))
	}
}
