package topology

import (
	"strings"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// SocketAuthor begins the author of overrides from the HAProxy socket. Its commands name servers instead of addresses.
const SocketAuthor = "HAProxy socket"

// followName copies the socket's overrides from the former addresses of a DNS name to its new addresses. The former
// addresses keep their overrides, because other nodes may still use them.
func followName(t *Topology, service plan.ServiceKey, s *source, now time.Time) {
	if s.resolver == nil || len(s.result) == 0 {
		return
	}
	former := s.lastFound
	s.lastFound = s.result
	for _, o := range inheritedOverrides(t.overrides.All(), service.String(), former, s.result) {
		if _, err := t.overrides.Issue(o, now); err != nil {
			t.log.Error("cannot apply an override to the server's new address; repeat the command",
				"service", service.Name, "backend", upstream.Show(o.Backend), "error", err)
		} else if t.health.cluster != nil {
			t.health.cluster.PublishOverride(o)
		}
		t.overrideFile.update(t)
	}
}

// inheritedOverrides returns the overrides that the new addresses among the current endpoints must get.
func inheritedOverrides(all []cluster.OperatorOrder, service string, former, current []upstream.Endpoint) (
	inherited []cluster.OperatorOrder) {
	if len(all) == 0 {
		return nil
	}
	type server struct {
		name string
		port uint16
	}
	known := plan.AddrSet(former)
	for _, aspect := range []cluster.OrderKind{cluster.Drain, cluster.Weight} {
		byTarget := make(map[cluster.Target]cluster.OperatorOrder)
		for _, o := range all {
			if o.Aspect == aspect {
				byTarget[o.Target] = o
			}
		}
		latest := make(map[server]cluster.OperatorOrder)
		for _, e := range former {
			key := server{e.Name, e.Addr.Port()}
			if o := byTarget[cluster.Target{Service: service, Backend: e.Addr}]; o.Stamp.Compare(latest[key].Stamp) > 0 {
				latest[key] = o
			}
		}
		for _, e := range current {
			o := latest[server{e.Name, e.Addr.Port()}]
			o.Backend = e.Addr
			own := byTarget[o.Target]
			supersedes := (o.On || own.On) && o.Stamp.Compare(own.Stamp) > 0
			if !known[e.Addr] && supersedes && strings.HasPrefix(o.By, SocketAuthor) {
				inherited = append(inherited, o)
			}
		}
	}
	return inherited
}
