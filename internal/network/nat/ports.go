package nat

import (
	"net/netip"

	"golang.org/x/sys/unix"
)

// snatPorts is how many ports the kernel has for flows to one port of a server if it hides their clients.
const snatPorts = 65536 - 1024

// portCount counts the ports that are in use, by server.
type portCount map[portKey]int

type portKey struct {
	protocol byte
	server   netip.AddrPort
}

func (c portCount) add(f *flow) {
	if f.mark&keepClientFlag == 0 && (f.protocol != unix.IPPROTO_TCP || f.state < timeWait) { // the kernel reuses others
		c[portKey{f.protocol, f.server}]++
	}
}

// warnPortExhaustion logs once for each server to which nearly all ports are in use.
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
