package status

import (
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// trafficReport is a report in the making.
type trafficReport struct {
	admin.TrafficReport
	*traffic
	view     *topology.View
	windows  windows
	services map[plan.ServiceKey]*serviceTraffic // by pool
}

// serviceTraffic is what the backends of a service add to it.
type serviceTraffic struct {
	active  int64
	latency *windowTotals // only latencies; nil = none
}

// window is a time window of a report: from a sample until now.
type window struct {
	sample int
	took   time.Duration
}

type windows struct{ tenSeconds, minute, fiveMinutes window }

func (t *sampleTimes) windows(now time.Time) windows {
	last := func(d time.Duration) window {
		i := t.from(now, d)
		return window{i, now.Sub(t.at[i])}
	}
	return windows{last(10 * time.Second), last(time.Minute), last(5 * time.Minute)}
}

// windowTotals is what an object has counted in each window.
type windowTotals struct{ tenSeconds, minute, fiveMinutes Totals }

func (r *trafficReport) counted(s *series) windowTotals {
	w := &r.windows
	return windowTotals{s.window(w.tenSeconds.sample), s.window(w.minute.sample), s.window(w.fiveMinutes.sample)}
}

func (c *windowTotals) add(d *windowTotals) {
	c.tenSeconds.Add(&d.tenSeconds)
	c.minute.Add(&d.minute)
	c.fiveMinutes.Add(&d.fiveMinutes)
}

func (c *windowTotals) addLatencies(d *windowTotals) {
	c.tenSeconds.Latency.Add(&d.tenSeconds.Latency)
	c.minute.Latency.Add(&d.minute.Latency)
	c.fiveMinutes.Latency.Add(&d.fiveMinutes.Latency)
}

func (r *trafficReport) recent(c *windowTotals) admin.Recent {
	w := &r.windows
	return admin.Recent{
		Last10s: c.tenSeconds.rates(w.tenSeconds.took), Last1m: c.minute.rates(w.minute.took), Last5m: c.fiveMinutes.rates(w.fiveMinutes.took),
	}
}

func (r *trafficReport) addEntrypoints() {
	v := r.view
	var total windowTotals
	for _, name := range control.SortedKeys(v.Entrypoints) {
		e, p := v.Entrypoints[name], v.Plan.Entrypoints[name]
		out := admin.EntrypointTraffic{Name: name, Protocol: "tcp", Address: addressOf(e.Addrs(), p.Addrs), Max: int64(p.Options.MaxConnections)}
		var key any = e.TCP()
		var c Totals
		if e.UDP() != nil {
			stats := e.UDP().Stats()
			key, c = e.UDP(), totalsOfUDP(stats)
			out.Protocol, out.Active, out.Max = "udp", int64(stats.Active), int64(p.UDP.Options.MaxFlows)
		} else {
			stats := e.TCP().Stats()
			c, out.Active = totalsOfTCP(stats), stats.Active
			if web := v.HTTP.Entrypoints[name]; web != nil {
				c.addHTTP(web.Stats())
				c.Latency = web.Latencies()
			}
		}
		s := r.series(key, c, r.Time)
		s.charted = true
		in := r.counted(s)
		total.add(&in)
		out.Recent, out.History = r.recent(&in), s.points.rates()
		r.Entrypoints = append(r.Entrypoints, out)
	}
	r.Total = admin.TotalTraffic{
		Active: v.Engine.Active() + v.Engine.Flows(), Max: int64(v.Limits.Connections), Recent: r.recent(&total), History: r.total.rates(),
	}
}

// rates returns the points for a chart.
func (p points) rates() []admin.TrafficPoint {
	out := make([]admin.TrafficPoint, len(p))
	for i := range p {
		out[i] = admin.TrafficPoint{Time: p[i].at, Rates: p[i].delta.rates(p[i].took)}
	}
	return out
}

func (r *trafficReport) addBackends() {
	r.Backends = make([]admin.BackendTraffic, 0, len(r.view.Backends))
	for _, b := range r.view.Backends {
		status := b.Backend.Status()
		s := r.series(b.Backend, BackendTotals(b, r.view), r.Time)
		in := r.counted(s)
		out := admin.BackendTraffic{
			Service: b.Service.Name, Protocol: string(b.Service.Protocol), Address: upstream.Show(b.Backend.Addr()), Name: status.Name,
			Health: status.Health.String(), Ejected: status.Ejected(), Draining: status.Draining, Weight: status.Weight,
			Active: b.Backend.Active(), Max: int64(status.MaxConnections), Recent: r.recent(&in),
		}
		out.State, out.Reason = backendCondition(b, &status, &in.minute)
		out.Since = s.enter(out.State, r.Time)
		if out.State == "up" {
			out.Since = time.Time{}
		}
		r.Backends = append(r.Backends, out)

		of := r.services[b.Service]
		if of == nil {
			of = new(serviceTraffic)
			r.services[b.Service] = of
		}
		of.active += out.Active
		if in.fiveMinutes != (Totals{}) {
			if of.latency == nil {
				of.latency = new(windowTotals)
			}
			of.latency.addLatencies(&in)
		}
	}
}

func (r *trafficReport) addServices() {
	v := r.view
	r.Services = make([]admin.ServiceTraffic, 0, len(v.Services)+len(v.UDPServices)+len(v.HTTP.Services))
	for _, key := range plan.SortedKeys(v.Services) {
		stats := v.Services[key].Stats()
		r.addService(key, v.Services[key], totalsOfTCP(stats), stats.Active)
	}
	for _, key := range plan.SortedKeys(v.UDPServices) {
		stats := v.UDPServices[key].Stats()
		r.addService(key, v.UDPServices[key], totalsOfUDP(stats), int64(stats.Active))
	}
	for _, name := range control.SortedKeys(v.HTTP.Services) {
		var c Totals
		c.addHTTP(v.HTTP.Services[name].Stats())
		active := int64(0)
		if of := r.services[plan.HTTP.Key(name)]; of != nil {
			active = of.active
		}
		r.addService(plan.HTTP.Key(name), v.HTTP.Services[name], c, active)
	}
}

func (r *trafficReport) addService(key plan.ServiceKey, object any, c Totals, active int64) {
	s := r.series(object, c, r.Time)
	in := r.counted(s)
	out := admin.ServiceTraffic{Service: key.Name, Protocol: string(key.Protocol), Active: active, State: "ok"}
	if of := r.services[key]; of != nil && of.latency != nil {
		in.addLatencies(of.latency)
	}
	if pool := r.view.Pools[key]; pool != nil {
		stats := pool.Stats()
		out.Backends, out.InUse, out.Waiting = stats.Backends, stats.InUse, stats.Waiting
		out.State, out.Reason = poolCondition(&stats, &in.minute)
	}
	out.Recent, out.Since = r.recent(&in), s.enter(out.State, r.Time)
	if out.State == "ok" {
		out.Since = time.Time{}
	}
	r.Services = append(r.Services, out)
}
