package status

import (
	"cmp"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/topology"
)

// clients knows what the busiest clients did in the last minute.
type clients struct {
	mu      sync.Mutex
	samples [perMinute]clientSample // ring
	next    int
	list    []admin.ClientTraffic // the last one, shared for connectionsTTL
	at      time.Time             // of list
}

// clientSample is what clients did between two samples.
type clientSample struct {
	begin, end time.Time
	did        map[netip.Addr]admin.ClientTraffic // counts in place of rates
}

// sample reads the loops' tables of the busiest clients, which empties them.
func (l *clients) sample(v *topology.View, now time.Time) {
	did := make(map[netip.Addr]admin.ClientTraffic)
	for _, c := range slices.Concat(v.Engine.BusyClients(), v.HTTP.Server.BusyClients()) {
		sum := did[c.Addr]
		sum.Connections += float64(c.Connections)
		sum.Requests += float64(c.Requests)
		sum.BytesIn += float64(c.In)
		sum.BytesOut += float64(c.Out)
		did[c.Addr] = sum
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	begin := l.samples[(l.next+perMinute-1)%perMinute].end
	l.samples[l.next] = clientSample{cmp.Or(begin, now), now, did}
	l.next = (l.next + 1) % perMinute
}

// maxClients is how many clients a list has at most.
const maxClients = 100

// Clients returns the clients that did most in the last minute, and those with the most open connections.
func (s *Reader) Clients() []admin.ClientTraffic {
	v, l := s.topology.View(), &s.clients
	l.mu.Lock()
	defer l.mu.Unlock()
	if v.Engine == nil || time.Since(l.at) < connectionsTTL {
		return l.list
	}
	sums, took := l.lastMinute()
	for client, n := range v.Engine.OpenByClient() {
		sum := sums[client]
		sum.Active = n
		sums[client] = sum
	}
	l.list, l.at = busiest(sums, took), time.Now()
	return l.list
}

// lastMinute adds up the samples and returns how long they took.
func (l *clients) lastMinute() (map[netip.Addr]admin.ClientTraffic, time.Duration) {
	sums, took := make(map[netip.Addr]admin.ClientTraffic), time.Duration(0)
	for _, sample := range l.samples {
		took += sample.end.Sub(sample.begin)
		for client, did := range sample.did {
			sum := sums[client]
			sum.Connections += did.Connections
			sum.Requests += did.Requests
			sum.BytesIn += did.BytesIn
			sum.BytesOut += did.BytesOut
			sums[client] = sum
		}
	}
	return sums, took
}

// busiest returns up to maxClients clients, half of them by bytes, half by open connections, sorted by bytes.
func busiest(sums map[netip.Addr]admin.ClientTraffic, took time.Duration) []admin.ClientTraffic {
	all := make([]admin.ClientTraffic, 0, len(sums))
	seconds := max(took.Seconds(), 1)
	for client, c := range sums {
		c.Client = client.String()
		c.Connections, c.Requests, c.BytesIn, c.BytesOut = c.Connections/seconds, c.Requests/seconds, c.BytesIn/seconds, c.BytesOut/seconds
		all = append(all, c)
	}
	byBytes := func(a, b admin.ClientTraffic) int {
		return cmp.Or(cmp.Compare(b.BytesIn+b.BytesOut, a.BytesIn+a.BytesOut), cmp.Compare(b.Active, a.Active), cmp.Compare(a.Client, b.Client))
	}
	slices.SortFunc(all, byBytes)
	if len(all) > maxClients {
		rest := all[maxClients/2:]
		slices.SortFunc(rest, func(a, b admin.ClientTraffic) int { return cmp.Or(cmp.Compare(b.Active, a.Active), byBytes(a, b)) })
		all = all[:maxClients]
		slices.SortFunc(all, byBytes)
	}
	return all
}
