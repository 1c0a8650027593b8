package status

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/problem"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// bypassedServer is a UDP server that fails its clients, but is not ejected.
type bypassedServer struct {
	service      plan.ServiceKey
	addr         netip.AddrPort
	at           time.Time
	cause        string
	keepsQueries bool // it fails DNS queries, and only a health check with a name would take it out of service
}

// bypassWarningTime limits the warning, because the network may have lost the request, and no other may follow.
const bypassWarningTime = 5 * time.Minute

// udpServerHint is the next step for a UDP server whose clients may have had their responses from other servers.
const udpServerHint = `see the server's log, and send it a client's request directly ` +
	`("weir errors" omits requests that another server answered)`

func diagnoseBypassed(l *problem.List, servers []bypassedServer, now time.Time) {
	for _, b := range servers {
		kind := problem.ServerFailing
		kind.Hint = udpServerHint
		if now.Sub(b.at) > bypassWarningTime {
			kind.Severity = problem.Notice
		}
		if b.keepsQueries {
			kind.Hint += "; to fail over to a backup on errors, set healthCheck.name to a name with a short TTL"
		}
		l.Add(kind, "server "+upstream.Show(b.addr), b.cause, affected(b.service))
	}
}

// keepsQueries implements bypassedServer.keepsQueries.
func keepsQueries(v *topology.View, b topology.BackendView) bool {
	pool, planned := v.Pools[b.Service], v.Plan.Pool(b.Service)
	if pool == nil || planned == nil || pool.FailedQueriesAt(b.Backend).IsZero() {
		return false
	}
	return planned.Check == nil || planned.Check.Params.DNS.Name == ""
}
