package status

import (
	"context"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

// traffic knows the rates and latencies of the last minutes. It reads the counters every sampleInterval, and when the admin endpoint
// asks. Event loops do nothing for it.
type traffic struct {
	mu      sync.Mutex
	times   sampleTimes
	passes  int             // calls of report so far
	objects map[any]*series // by the object that has the counters
	total   points          // of all entrypoints
	latest  *admin.TrafficReport
}

// trafficTTL is how long a report is shared. Reading the counters of 10,000 backends takes some milliseconds.
const trafficTTL = time.Second

func newTraffic() *traffic { return &traffic{objects: make(map[any]*series)} }

// recordTraffic takes samples until ctx ends.
func (s *Reader) recordTraffic(ctx context.Context) {
	ticker := time.NewTicker(sampleInterval)
	defer ticker.Stop()
	for {
		s.Sample()
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// Traffic returns the rates and latencies of the last minutes, up to trafficTTL old. The admin endpoint calls it. Nobody may
// modify the result.
func (s *Reader) Traffic() *admin.TrafficReport { return s.readTraffic(false) }

// Sample reads the counters now, stores them as the next sample, and returns the report.
func (s *Reader) Sample() *admin.TrafficReport { return s.readTraffic(true) }

func (s *Reader) readTraffic(sample bool) *admin.TrafficReport {
	t, now := s.traffic, time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if !sample && t.latest != nil && now.Sub(t.latest.Time) < trafficTTL {
		return t.latest
	}
	v := s.topology.View()
	if v.Engine == nil {
		return &admin.TrafficReport{Traffic: admin.Traffic{Time: now}} // startup has not come that far
	}
	s.counters.refresh(v.SyncCounters, now)
	t.latest = t.report(v, time.Now(), sample)
	if sample {
		s.clients.sample(v, time.Now())
	}
	return t.latest
}

// report reads the counters of all objects in v and compares them with the samples. If sample is set, the counters become the next one.
func (t *traffic) report(v *topology.View, now time.Time, sample bool) *admin.TrafficReport {
	t.passes++
	if t.times.taken == 0 {
		t.times.take(now) // all series begin now
	}
	r := trafficReport{traffic: t, view: v, windows: t.times.windows(now), services: make(map[plan.ServiceKey]*serviceTraffic)}
	r.Time = now
	r.addEntrypoints()
	r.addBackends()
	r.addServices()
	if sample {
		t.sample(now)
	}
	return &r.TrafficReport
}

// sample stores the counters that the last report has read, and forgets objects that it has not seen.
func (t *traffic) sample(now time.Time) {
	before, took := (t.times.taken-1)%recentSamples, now.Sub(t.times.last)
	slots := t.times.take(now)
	all := point{at: now, took: took}
	for key, s := range t.objects {
		if s.pass != t.passes {
			delete(t.objects, key)
			continue
		}
		if s.charted && took > 0 {
			p := point{now, took, s.window(before)}
			all.delta.Add(&p.delta)
			s.points.add(p)
		}
		for _, i := range slots {
			s.past[i] = s.latest
		}
	}
	if took > 0 {
		t.total.add(all)
	}
}

// series returns the series of an object with its present counters.
func (t *traffic) series(key any, c Totals, now time.Time) *series {
	s := t.objects[key]
	if s == nil {
		s = newSeries(c, now)
		t.objects[key] = s
	}
	s.pass = t.passes
	s.update(c)
	return s
}
