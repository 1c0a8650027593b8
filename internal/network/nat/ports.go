package nat

import (
	"net/netip"

	"golang.org/x/sys/unix"
)

// snatPorts is the number of source ports available for SNAT to one address and port of a server.
const snatPorts = 65536 - 1024

// portCount counts the SNAT ports in use, by server.
type portCount map[portKey]int

type portKey struct {
	protocol byte
	server   netip.AddrPort
}

func (c portCount) add(f *flow) {
	if f.mark&keepClientFlag == 0 && (f.protocol != unix.IPPROTO_TCP || f.state < timeWait) { // ports of closed connections are reused
		c[portKey{f.protocol, f.server}]++
	}
}

// warnPortExhaustion logs once for each server whose SNAT ports are nearly exhausted.
func (f *Forwarder) warnPortExhaustion(c portCount) {
	for key, n := range c {
		switch {
		case n < snatPorts*7/10:
			delete(f.portsWarned, key)
		case n > snatPorts*8/10 && !f.portsWarned[key]:
			f.portsWarned[key] = true
			f.log.Warn("flows to a server use most ports that the kernel has for them; new ones are lost when none is left", "server", key.server,
				"ports", n, "of", snatPorts, "mend", "keepClientAddress: true at the entrypoint, or further addresses or ports of the server")
		}
	}
}
