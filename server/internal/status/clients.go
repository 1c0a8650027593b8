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

// maxClients limits the list of the busiest clients.
const maxClients = 100

// clients holds the traffic of the busiest clients in the last minute.
type clients struct {
	mu       sync.Mutex
	samples  [samplesPerMinute]clientSample // a ring
	next     int
	cached   []admin.ClientTraffic // reused for time.Second
	cachedAt time.Time
}

// clientSample is the traffic of clients between two samples.
type clientSample struct {
	begin, end time.Time
	counts     clientCounts
}

// clientCounts holds counts in the fields that the admin API uses for rates.
type clientCounts map[netip.Addr]admin.ClientTraffic

func (c clientCounts) add(client netip.Addr, t admin.ClientTraffic) {
	sum := c[client]
	sum.Connections += t.Connections
	sum.Requests += t.Requests
	sum.BytesIn += t.BytesIn
	sum.BytesOut += t.BytesOut
	sum.Active += t.Active
	c[client] = sum
}

// sample reads and empties the event loops' tables of the busiest clients.
func (c *clients) sample(v *topology.View, now time.Time) {
	counts := make(clientCounts)
	for _, b := range slices.Concat(v.Engine.BusyClients(), v.HTTP.Server.BusyClients()) {
		counts.add(b.Addr, admin.ClientTraffic{
			Connections: float64(b.Connections), Requests: float64(b.Requests),
			BytesIn: float64(b.In), BytesOut: float64(b.Out),
		})
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	begin := c.samples[(c.next+samplesPerMinute-1)%samplesPerMinute].end
	c.samples[c.next] = clientSample{cmp.Or(begin, now), now, counts}
	c.next = (c.next + 1) % samplesPerMinute
}

// Clients returns the clients with the most traffic in the last minute, and those with the most open connections.
func (r *Reader) Clients() []admin.ClientTraffic {
	v, c := r.topology.View(), &r.clients
	c.mu.Lock()
	defer c.mu.Unlock()
	if v.Engine == nil || time.Since(c.cachedAt) < time.Second {
		return c.cached
	}
	sums, period := make(clientCounts), time.Duration(0)
	for _, sample := range c.samples {
		period += sample.end.Sub(sample.begin)
		for client, counts := range sample.counts {
			sums.add(client, counts)
		}
	}
	for client, n := range v.Engine.OpenByClient() {
		sums.add(client, admin.ClientTraffic{Active: n})
	}
	c.cached, c.cachedAt = busiest(sums, period), time.Now()
	return c.cached
}

// busiest converts counts to rates, and returns up to maxClients clients, sorted by bytes. It chooses half of them by
// bytes, and half by open connections.
func busiest(sums clientCounts, period time.Duration) []admin.ClientTraffic {
	all, seconds := make([]admin.ClientTraffic, 0, len(sums)), max(period.Seconds(), 1)
	for client, c := range sums {
		all = append(all, admin.ClientTraffic{
			Client: client.String(), Active: c.Active, Connections: c.Connections / seconds,
			Requests: c.Requests / seconds, BytesIn: c.BytesIn / seconds, BytesOut: c.BytesOut / seconds,
		})
	}
	byBytes := func(a, b admin.ClientTraffic) int {
		bytes := cmp.Compare(b.BytesIn+b.BytesOut, a.BytesIn+a.BytesOut)
		return cmp.Or(bytes, cmp.Compare(b.Active, a.Active), cmp.Compare(a.Client, b.Client))
	}
	slices.SortFunc(all, byBytes)
	if len(all) > maxClients {
		byActive := func(a, b admin.ClientTraffic) int { return cmp.Compare(b.Active, a.Active) }
		slices.SortStableFunc(all[maxClients/2:], byActive)
		all = all[:maxClients]
		slices.SortFunc(all, byBytes)
	}
	return all
}
