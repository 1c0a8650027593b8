package status

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/problem"
	"github.com/weirlb/weir/upstream"
)

// bypassedServer is a UDP server that fails its clients, but is not ejected.
type bypassedServer struct {
	service plan.ServiceKey
	addr    netip.AddrPort
	at      time.Time
	cause   string
}

// bypassWarningTime limits the warning, because the network may have lost the request, and no other may follow.
const bypassWarningTime = 5 * time.Minute

func diagnoseBypassed(l *problem.List, servers []bypassedServer, now time.Time) {
	for _, b := range servers {
		kind := problem.ServerFailing
		if now.Sub(b.at) > bypassWarningTime {
			kind.Severity = problem.Notice
		}
		l.Add(kind, "server "+upstream.Show(b.addr), b.cause, affected(b.service))
	}
}
