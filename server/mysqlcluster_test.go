package server

import "testing"

// MySQL blocks a node that relays aborted handshakes and never logs in.
func TestAllNodesProbeMySQL(t *testing.T) {
	t.Parallel()
	const server = "127.0.0.1:1"
	c := startCluster(t, 4, "listen:\n"+listenEntry("db", "127.0.0.1:0",
		`servers: [ "`+server+`" ], healthCheck: { type: mysql, interval: 20ms }`))
	var spare *running
	c.nodes[0].eventually(func() bool {
		for _, spare = range c.nodes {
			if b := spare.backend(server); len(b.Probers) == 3 && !b.Duty {
				return true
			}
		}
		return false
	}, "a node is not assigned to the server")
	first := c.nodes[0]
	if first == spare {
		first = c.nodes[1]
	}
	own, other := spare.backend(server).Checks, first.backend(server).Checks
	first.eventually(func() bool { return first.backend(server).Checks > other+50 }, "50 probes")
	if n := spare.backend(server).Checks - own; n < 10 {
		t.Errorf("the node has probed %d times", n)
	}
}
