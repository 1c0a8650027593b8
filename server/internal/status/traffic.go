package status

import (
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// trafficTTL is how long a report is reused. Reading the counters of 10,000 backends takes a few milliseconds.
const trafficTTL = time.Second

// traffic computes the rates and latencies of the last minutes. It reads the counters every sampleInterval, and when
// the admin endpoint requests a report.
type traffic struct {
	mu      sync.Mutex
	times   sampleTimes
	reports int             // how many reports were built
	series  map[any]*series // by the object that has the counters
	total   points          // of all entrypoints
	latest  *admin.TrafficReport
	sampled *symptoms // of the last sample, until they are diagnosed
}

// Traffic returns the rates and latencies of the last minutes. The report may be a second old, and is read-only.
func (r *Reader) Traffic() *admin.TrafficReport { return r.readTraffic(false, true) }

// ServiceTraffic is like Traffic, but the report is current and has only the services with one name.
func (r *Reader) ServiceTraffic(service string) *admin.TrafficReport {
	v := r.topology.View()
	if v.Engine == nil {
		return r.Traffic()
	}
	r.counters.sync(v)
	pools := v.Pools
	v = narrow(v, admin.Filter{Service: service})
	if service != "" { // otherwise v is not a copy
		v.Pools = pools // a service gets its state from those below it
	}
	r.traffic.mu.Lock()
	defer r.traffic.mu.Unlock()
	return &r.traffic.build(v, time.Now(), true).TrafficReport
}

// Sample reads the counters now, stores them as the next sample, and returns the report.
func (r *Reader) Sample() *admin.TrafficReport { return r.sample(true) }

// sample implements Sample. Without details, the report has no services and backends, which take tens of megabytes in a
// large configuration.
func (r *Reader) sample(details bool) *admin.TrafficReport {
	report := r.readTraffic(true, details)
	for _, part := range r.reporters {
		if sharer, ok := part.(trafficSharer); ok {
			sharer.ShareTraffic(report.Total.Last1m, report.Time)
		}
	}
	return report
}

// trafficSharer is a Reporter that sends the total rates to the other nodes.
type trafficSharer interface {
	// ShareTraffic is called on any goroutine, after each sample.
	ShareTraffic(lastMinute admin.Rates, now time.Time)
}

var _ trafficSharer = (*node.Node)(nil)

// History returns the last five minutes of a backend, or of the service if backend is empty. It needs no memory besides
// the samples, so it has a point every five seconds for the last minute, and one per minute before that.
func (r *Reader) History(service, protocol, backend string) []admin.TrafficPoint {
	v, key := r.topology.View(), plan.Protocol(protocol).Key(service)
	if v.Engine == nil {
		return nil // still starting
	}
	var object any
	var backends []any // a service's latencies are those of its backends
	for _, b := range v.Backends {
		switch {
		case b.Service != key:
		case backend == "":
			backends = append(backends, b.Backend)
		case object == nil && upstream.Show(b.Backend.Addr()) == backend: // removed backends come last
			object = b.Backend
		}
	}
	if backend == "" {
		object = seriesKey(v, key)
	}
	return r.traffic.history(object, backends)
}

// seriesKey returns the key of a service's series.
func seriesKey(v *topology.View, key plan.ServiceKey) any {
	switch key.Protocol {
	case plan.HTTP:
		return v.HTTP.Services[key.Name]
	case plan.TCP:
		return v.Services[key]
	}
	return v.UDPServices[key]
}

// history returns what an object has counted between the stored samples, with the latencies of its backends added.
func (t *traffic) history(object any, backends []any) []admin.TrafficPoint {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.series[object]
	if s == nil {
		return nil
	}
	var all points
	order := t.times.inOrder()
	for i := 1; i < len(order); i++ {
		from, to := order[i-1], order[i]
		p := point{t.times.at[to], t.times.at[to].Sub(t.times.at[from]), s.past[to].Since(s.past[from])}
		for _, backend := range backends {
			if b := t.series[backend]; b != nil && b.past[to] != b.past[from] {
				latency := b.past[to].Latency.Since(&b.past[from].Latency)
				p.delta.Latency.Add(&latency)
			}
		}
		all = append(all, p)
	}
	return all.rates()
}

func (r *Reader) readTraffic(sample, details bool) *admin.TrafficReport {
	t := &r.traffic
	t.mu.Lock()
	defer t.mu.Unlock()
	if !sample && t.latest != nil && time.Since(t.latest.Time) < trafficTTL {
		return t.latest
	}
	v := r.topology.View()
	if v.Engine == nil {
		return &admin.TrafficReport{Traffic: admin.Traffic{Time: time.Now()}} // still starting
	}
	r.counters.sync(v)
	now := time.Now()
	built := t.build(v, now, details)
	report := new(built.TrafficReport)
	t.latest = nil
	if details {
		t.latest = report
	}
	if sample {
		t.sampled = built.symptoms
		t.sample(now)
		r.clients.sample(v, time.Now())
	}
	return report
}

// sample stores the counters that the last report has read, and forgets the objects that the report did not include.
func (t *traffic) sample(now time.Time) {
	previous := (t.times.taken - 1) % recentSamples
	total := point{at: now, took: now.Sub(t.times.at[previous])}
	indexes := t.times.take(now)
	for object, s := range t.series {
		if s.seen != t.reports {
			delete(t.series, object)
			continue
		}
		if s.charted && total.took > 0 {
			p := point{now, total.took, s.window(previous)}
			total.delta.Add(&p.delta)
			s.points.add(p)
		}
		if s.inTotal && s.latest != s.past[previous] {
			counted := s.window(previous)
			total.delta.Latency.Add(&counted.Latency)
		}
		for _, i := range indexes {
			s.store(i)
		}
	}
	if total.took > 0 {
		t.total.add(total)
	}
}

// The windows of a report. Each window reaches from a sample to the time of the report.
const (
	tenSeconds = iota
	oneMinute
	fiveMinutes
	numWindows
)

// windowTotals is what an object has counted in each window.
type windowTotals [numWindows]Totals

// reportBuilder builds one traffic report.
type reportBuilder struct {
	admin.TrafficReport
	traffic  *traffic
	view     *topology.View
	details  bool            // the report lists services and backends
	from     [numWindows]int // the sample at which each window begins
	total    windowTotals
	symptoms *symptoms

	// The sums over the backends of each service.
	otherRole map[plan.ServiceKey]int // healthy backends that lack the wanted role
	active    map[plan.ServiceKey]int64
	latencies map[plan.ServiceKey]*[numWindows]upstream.Latencies // no entry if all backends were idle
}

// build reads the counters of all objects in v, and compares them with the samples.
func (t *traffic) build(v *topology.View, now time.Time, details bool) *reportBuilder {
	t.reports++
	if t.times.taken == 0 {
		t.times.take(now) // all series begin now
	}
	b := reportBuilder{traffic: t, view: v, details: details, active: make(map[plan.ServiceKey]int64)}
	b.Time, b.latencies = now, make(map[plan.ServiceKey]*[numWindows]upstream.Latencies)
	for w, length := range [numWindows]time.Duration{10 * time.Second, time.Minute, 5 * time.Minute} {
		b.from[w] = t.times.atLeastAgo(now, length)
	}
	b.otherRole = make(map[plan.ServiceKey]int)
	b.symptoms = &symptoms{view: v, at: now, switchovers: switchoverEnds(v), dropping: make(map[string]uint64)}
	b.addBackends()
	b.addEntrypoints()
	b.addServices()
	return &b
}

// observe stores the current counters of an object, and returns its series and what it has counted in each window.
func (b *reportBuilder) observe(object any, current Totals) (s *series, counted windowTotals) {
	if s = b.traffic.series[object]; s == nil {
		s = newSeries(current, b.Time)
		b.traffic.series[object] = s
	}
	s.seen = b.traffic.reports
	s.update(current)
	for w := range counted {
		counted[w] = s.window(b.from[w])
	}
	return s, counted
}

func (b *reportBuilder) rates(counted *windowTotals) admin.Recent {
	in := func(w int) admin.Rates { return counted[w].rates(b.Time.Sub(b.traffic.times.at[b.from[w]])) }
	return admin.Recent{Last10s: in(tenSeconds), Last1m: in(oneMinute), Last5m: in(fiveMinutes)}
}

func (b *reportBuilder) addEntrypoints() {
	v := b.view
	for _, name := range control.SortedKeys(v.Entrypoints) {
		e, p := v.Entrypoints[name], v.Plan.Entrypoints[name]
		current, active := entrypointTotals(v, name)
		out := admin.EntrypointTraffic{
			Name: name, Protocol: "tcp", Address: formatAddress(e.Addrs(), p.Addrs),
			Active: active, Max: int64(p.Options.MaxConnections),
		}
		var object any = e.TCP()
		if e.UDP() != nil {
			object, out.Protocol, out.Max = e.UDP(), "udp", int64(p.UDP.Options.MaxFlows)
			out.Flowless = slices.ContainsFunc(p.UDP.Routers, func(r string) bool { return v.Plan.UDPRouters[r].Shared != nil })
		}
		s, counted := b.observe(object, current)
		s.charted = true
		for w := range b.total {
			b.total[w].Add(&counted[w])
		}
		if m := &counted[oneMinute]; failing(&Totals{Errors: m.dropped, Connections: m.datagrams + m.dropped}) != "" {
			b.symptoms.dropping[name] = m.dropped
		}
		out.Recent, out.History = b.rates(&counted), s.points.rates()
		b.Entrypoints = append(b.Entrypoints, out)
	}
	b.Total = admin.TotalTraffic{
		Active: v.Engine.Active() + v.Engine.Flows(), Max: int64(v.Limits.Connections),
		Recent: b.rates(&b.total), History: b.traffic.total.rates(),
	}
}

func (b *reportBuilder) addBackends() {
	if b.details {
		b.Backends = make([]admin.BackendTraffic, 0, len(b.view.Backends))
	}
	for _, v := range b.view.Backends {
		status := v.Backend.Status()
		s, counted := b.observe(v.Backend, BackendTotals(v, b.view))
		judged := withoutSwitchover(counted, s, &b.traffic.times, b.symptoms.switchovers[v.Service])
		state, reason := backendCondition(v, &status, &judged[oneMinute])
		since := s.setState(state, "up", b.Time)
		check := v.Check()
		if check.Standby {
			b.otherRole[v.Service]++
		}
		if (state != "up" && state != "unknown") || check.Warning != "" || check.Replication.Fault != "" || roleUnknown(&check) {
			found := symptom{v.Service, state, reason, since, stillFailing(&judged)}
			server := serverSymptom{
				found, status.Addr, topology.ShowServer(status.Endpoint), check, status.Draining, v.Removed,
				v.StaleSessions(),
			}
			b.symptoms.servers = append(b.symptoms.servers, server)
		}
		if at, cause := v.Bypassed(); (state == "up" || state == "failing") && !at.IsZero() {
			server := bypassedServer{v.Service, status.Addr, at, cause, keepsQueries(b.view, v)}
			b.symptoms.bypassed = append(b.symptoms.bypassed, server)
		}
		s.inTotal = len(b.view.HTTP.Entrypoints) == 0
		if s.inTotal && s.latest != &noTotals {
			for w := range counted {
				b.total[w].Latency.Add(&counted[w].Latency)
			}
		}
		b.active[v.Service] += v.Backend.Active()
		if !b.details {
			continue
		}
		out := admin.BackendTraffic{
			Service: v.Service.Name, Protocol: string(v.Service.Protocol), Address: upstream.Show(v.Backend.Addr()),
			Name: status.Name, Health: status.Health.String(), Ejected: status.Ejected(), Draining: status.Draining,
			Weight: status.Weight, Active: v.Backend.Active(), Max: int64(status.MaxConnections),
			Recent: b.rates(&counted), State: state, Reason: reason, Since: since,
			Role: string(check.Role), LagSeconds: check.Lag.Seconds(),
			BackendHistory: backendHistory(v, b.Time), Connections: v.History().Connections,
		}
		out.Backup, _ = v.IsBackup()
		b.Backends = append(b.Backends, out)

		if counted[fiveMinutes] == (Totals{}) {
			continue
		}
		if b.latencies[v.Service] == nil {
			b.latencies[v.Service] = new([numWindows]upstream.Latencies)
		}
		for w := range counted {
			b.latencies[v.Service][w].Add(&counted[w].Latency)
		}
	}
}

func (b *reportBuilder) addServices() {
	v := b.view
	if b.details {
		b.Services = make([]admin.ServiceTraffic, 0, len(v.Services)+len(v.UDPServices)+len(v.HTTP.Services))
	}
	for _, key := range plan.SortedKeys(v.Services) {
		stats := v.Services[key].Stats()
		b.addService(key, v.Services[key], tcpTotals(stats), stats.Active)
	}
	for _, key := range plan.SortedKeys(v.UDPServices) {
		stats := v.UDPServices[key].Stats()
		b.addService(key, v.UDPServices[key], udpTotals(stats), int64(stats.Active))
	}
	for _, name := range control.SortedKeys(v.HTTP.Services) {
		key, service := plan.HTTP.Key(name), v.HTTP.Services[name]
		b.addService(key, service, httpTotals(service.Stats()), b.active[key])
	}
}

func (b *reportBuilder) addService(key plan.ServiceKey, object any, current Totals, active int64) {
	s, counted := b.observe(object, current)
	s.peak = max(s.peak, active)
	out := admin.ServiceTraffic{Service: key.Name, Protocol: string(key.Protocol), Active: active, State: "ok"}
	if latencies := b.latencies[key]; latencies != nil {
		for w := range counted {
			counted[w].Latency.Add(&latencies[w])
		}
	}
	judged := withoutSwitchover(counted, s, &b.traffic.times, b.symptoms.switchovers[key])
	if pool := b.view.Pools[key]; pool != nil {
		stats := pool.Stats()
		out.Backends, out.InUse, out.Waiting = stats.Backends, stats.InUse, stats.Waiting
		stats.Usable += b.otherRole[key] // they do not degrade the service
		out.State, out.Reason = poolCondition(&stats, &judged[oneMinute])
	} else if len(b.view.Plan.ChildKeys(key)) > 0 {
		out.State, out.Reason = parentCondition(b.view, key)
	}
	out.Since = s.setState(out.State, "ok", b.Time)
	if out.State != "ok" && out.State != "degraded" && b.view.Pools[key] != nil {
		found := symptom{key, out.State, out.Reason, out.Since, stillFailing(&judged)}
		b.symptoms.services = append(b.symptoms.services, found)
	}
	if b.details {
		out.Recent = b.rates(&counted)
		b.Services = append(b.Services, out)
	}
}
