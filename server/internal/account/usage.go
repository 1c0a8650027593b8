package account

import (
	"net/netip"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// A replaced process accepts no clients, but its waiting clients still need slots. A server's limit holds like this:
//
//   - The replaced process reports its connections and its waiting clients. The active process leaves room for both.
//   - The active process replies how many slots the other processes leave. The replaced process uses no more.
//   - A connection that moves keeps its slot reserved in the replaced process, until a reply includes it.

// The kinds of messages between processes. They and their contents are a protocol between releases.
const (
	messageUsage = "usage" // from a replaced process
	messageRoom  = "room"  // the reply to messageUsage
	messageFence = "fence" // closes the connections to some servers
	messageQuery = "query" // carries a new link for the result
)

// usage describes the TCP connections and HTTP requests of a process. UDP flows always move to the successor.
type usage struct {
	PID       int     `json:"pid,omitzero"`    // only in the transfer
	Number    int     `json:"number,omitzero"` // counts the messages
	Groups    []group `json:"groups,omitempty"`
	Claims    []claim `json:"claims,omitempty"`
	Offloaded bool    `json:"offloaded,omitzero"` // it includes offloaded connections
	Estimated bool    `json:"estimated,omitzero"` // the process is of a release without these messages
}

type group struct {
	l4.ConnGroup
	Open int64 `json:"open"`
}

// claim describes a server with a limit.
type claim struct {
	Backend upstream.Key `json:"backend"`
	Limit   int64        `json:"limit"`
	Waiting int64        `json:"waiting,omitzero"` // clients that may take a slot

	// Only the sender has these.
	server
	reserved int64 // Backend.Reserved at the time of the claim
}

type room struct {
	Number int     `json:"number"`          // of the usage
	Slots  []int64 `json:"slots,omitempty"` // for each claim
}

type fence struct {
	Backend upstream.Key `json:"backend"`
	Down    bool         `json:"down,omitzero"` // otherwise it is drained or removed
}

// server is a backend with its pool. Both may be nil.
type server struct {
	pool    *upstream.Pool
	backend *upstream.Backend
}

// measure returns the usage of this process, without that of the processes that it has replaced.
func measure(v *topology.View, replaced []*process) usage {
	census := v.Engine.Census()
	u := usage{Offloaded: census.Offloaded}
	for g, n := range census.Groups {
		u.Groups = append(u.Groups, group{g, n})
	}
	for _, b := range v.Backends {
		pool := v.Pools[b.Service]
		if pool == nil || b.Service.Protocol == plan.UDP {
			continue
		}
		if limit := int64(b.Backend.Endpoint().MaxConnections); limit > 0 && !b.Removed {
			u.Claims = append(u.Claims, claim{
				Backend: b.Backend.Key(), Limit: limit, Waiting: max(census.Waiting[pool.Pool], int64(pool.Stats().Waiting)),
				server: server{pool.Pool, b.Backend}, reserved: b.Backend.Reserved(),
			})
		}
		if b.Service.Protocol != plan.HTTP {
			continue
		}
		requests := b.Backend.Active()
		for _, p := range replaced {
			requests -= p.ledger.Open(pool.Pool, b.Backend)
		}
		if requests > 0 {
			u.Groups = append(u.Groups, group{l4.ConnGroup{Backend: b.Backend.Key()}, requests})
		}
	}
	return u
}

// estimate derives a usage from the statistics that all releases report.
func estimate(s *admin.State) usage {
	u := usage{Estimated: true}
	add := func(g l4.ConnGroup, protocol string, open int64) {
		if protocol != string(plan.UDP) && open > 0 {
			u.Groups = append(u.Groups, group{g, open})
		}
	}
	for _, e := range s.Entrypoints {
		add(l4.ConnGroup{Entrypoint: e.Name}, e.Protocol, e.Active)
	}
	for _, v := range s.Services {
		if v.Protocol == string(plan.TCP) {
			add(l4.ConnGroup{Service: v.Name}, v.Protocol, v.Active)
		}
	}
	for _, b := range s.Backends {
		if addr, err := netip.ParseAddrPort(b.Address); err == nil {
			key := upstream.Key{Service: plan.Protocol(b.Protocol).Key(b.Service).String(), Addr: addr}
			add(l4.ConnGroup{Backend: key}, b.Protocol, b.Active)
		}
	}
	return u
}
