package l4

import (
	"errors"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// Lost datagrams have no access log records. Samples of them are kept for "weir errors".

// sampleFailure implements flow.Options.OnFailure.
func (d *udpListener) sampleFailure(f flow.Failure, now time.Time) {
	route := d.routeToReport(f.Route)
	if route == nil {
		return
	}
	r := d.failureRecord(route.Service, f.Key, now)
	r.Router, r.Backend = route.Name, f.Backend.Addr()
	r.By, r.Reason = accesslog.Backend, accesslog.ResponseTimeout
	r.Err = f.Query
	if f.Refused {
		r.Reason = accesslog.Refused
	}
	if f.Retried {
		r.Detail = accesslog.Retried
	}
	d.worker.log.KeepFailure(r)
}

// sampleDenial implements flow.Options.OnDenied.
func (d *udpListener) sampleDenial(key flow.Key, chosen *flow.Route, now time.Time) {
	d.sampleDrop(key, chosen, accesslog.Denied, errUDPDenied, now)
}

// sampleRateLimit is like sampleDenial for a datagram that exceeds a rate limit.
func (d *udpListener) sampleRateLimit(key flow.Key, chosen *flow.Route, now time.Time) {
	d.sampleDrop(key, chosen, accesslog.RateLimited, nil, now)
}

func (d *udpListener) sampleDrop(key flow.Key, chosen *flow.Route, reason accesslog.Reason, err error, now time.Time) {
	route := d.routeToReport(chosen)
	if route == nil {
		return
	}
	r := d.failureRecord(route.Service, key, now)
	r.Router, r.By, r.Reason, r.Err = route.Name, accesslog.Weir, reason, err
	d.worker.log.KeepFailure(r)
}

var errUDPDenied = cause("the client's address is not allowed", "check allow, deny, or the router's middlewares")

// routeToReport returns the route of a failure, or nil if a reload has replaced the forwarder. chosen may be nil.
func (d *udpListener) routeToReport(chosen *flow.Route) *UDPRoute {
	route := d.settings.route
	if chosen != nil {
		route = chosen.Owner.(*UDPRoute)
	}
	if route == nil || route.Service == nil {
		return nil
	}
	return route
}

// failPick counts a datagram for which a service has no backend.
func (d *udpListener) failPick(service *UDPService, key flow.Key, err error, now time.Time) {
	d.counters.Fail()
	service.loopCounters[d.worker.loop.ID()].Fail()
	r := d.failureRecord(service, key, now)
	r.By, r.Reason = accesslog.Weir, accesslog.NoBackend
	if errors.Is(err, upstream.ErrFull) {
		r.Reason = accesslog.QueueFull
	}
	d.worker.log.KeepFailure(r)
}

func (d *udpListener) failureRecord(service *UDPService, key flow.Key, now time.Time) *accesslog.Record {
	d.worker.logRecord = accesslog.Record{
		Protocol: accesslog.UDP, Start: now, Client: key.Client, Local: key.Local,
		Entrypoint: d.entrypoint.Name(), Service: service.Name(),
	}
	return &d.worker.logRecord
}
