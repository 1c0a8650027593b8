package announce

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/ecmp"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/topology"
)

// oneWayFlows is how many flows without any response show that an entrypoint's protocol has no responses.
const oneWayFlows = 8

// streamDatagrams is the average length from which one-way flows are streams, which should keep their servers.
const streamDatagrams = 10

// oneWayPorts finds the UDP entrypoints that only receive, as for syslog.
type oneWayPorts struct {
	ports, oneShot []ecmp.Ports
	read           time.Time
}

// of returns ecmp.Settings.OneWay and OneShot for the IP version of a router.
func (o *oneWayPorts) of(t *topology.Topology, router netip.Addr, now time.Time) (oneWay, oneShot []ecmp.Ports) {
	if v := t.View(); v != nil && now.Sub(o.read) >= time.Second {
		*o = oneWayPorts{read: now}
		for _, name := range control.SortedKeys(v.Entrypoints) {
			udp := v.Entrypoints[name].UDP()
			if udp == nil {
				continue
			}
			if s := udp.Stats(); s.Opened >= oneWayFlows && s.In.Bytes > 0 && s.Out.Bytes == 0 {
				o.ports = appendPorts(o.ports, v.Plan.Entrypoints[name].Addrs)
				if s.In.Datagrams < streamDatagrams*s.Opened {
					o.oneShot = appendPorts(o.oneShot, v.Plan.Entrypoints[name].Addrs)
				}
			}
		}
	}
	foreign := func(p ecmp.Ports) bool { return p.Addr.IsValid() && p.Addr.Is4() != router.Is4() }
	return slices.DeleteFunc(slices.Clone(o.ports), foreign), slices.DeleteFunc(slices.Clone(o.oneShot), foreign)
}
