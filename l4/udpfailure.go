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
	route := d.settings.route
	if f.Route != nil {
		route = f.Route.Owner.(*UDPRoute)
	}
	if route == nil || route.Service == nil { // a reload has replaced the forwarder
		return
	}
	r := d.failureRecord(route.Service, f.Key, now)
	r.Router, r.Backend = route.Name, f.Backend.Addr()
	r.By, r.Reason = accesslog.Backend, accesslog.ResponseTimeout
	r.Err = f.Query
	if f.Refused {
		r.Reason = accesslog.Refused
	}
	d.worker.log.KeepFailure(r)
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
