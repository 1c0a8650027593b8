package accesslog

import (
	"testing"
	"time"
)

func TestStatusSet(t *testing.T) {
	var s StatusSet
	s.Add(404, 404)
	s.Add(500, 599)
	s.Add(0, 100)
	s.Add(599, 700)
	for status := range 1000 {
		if want := status == 100 || status == 404 || (status >= 500 && status <= 599); s.Has(status) != want {
			t.Errorf("%d: %v", status, !want)
		}
	}
}

// Any of the conditions suffices, as in Traefik.
func TestFilter(t *testing.T) {
	var errors StatusSet
	errors.Add(500, 599)
	ok := Record{Protocol: HTTP, Status: 200, Total: time.Second, Reason: Done}
	with := func(r Record, change func(*Record)) *Record { change(&r); return &r }
	for _, tt := range []struct {
		name   string
		filter Filter
		r      *Record
		want   bool
	}{
		{"no filter", Filter{}, &ok, true},
		{"a probe", Filter{OmitOwn: true}, with(ok, func(r *Record) { r.Service = "ping@internal" }), false},
		{"no probe", Filter{OmitOwn: true}, &ok, true},
		{"another status", Filter{Statuses: errors}, &ok, false},
		{"the status", Filter{Statuses: errors}, with(ok, func(r *Record) { r.Status = 502 }), true},
		{"no status", Filter{Statuses: errors}, with(ok, func(r *Record) { r.Status = 0 }), false},
		{"a connection that ended well", Filter{Statuses: errors}, &Record{Reason: Done}, false},
		{"a connection that failed", Filter{Statuses: errors}, &Record{Reason: Refused}, true},
		{"a flow that timed out", Filter{Statuses: errors}, &Record{Protocol: UDP, Reason: IdleTimeout}, false},
		{"as long as the limit", Filter{MinDuration: time.Second}, &ok, false},
		{"longer", Filter{MinDuration: time.Second - 1}, &ok, true},
		{"one attempt", Filter{Retries: true}, &ok, false},
		{"two attempts", Filter{Retries: true}, with(ok, func(r *Record) { r.Retries = 1 }), true},
		{"a flow that moved", Filter{Retries: true}, &Record{Protocol: UDP, Moves: 1}, true},
		{"one of two conditions", Filter{Statuses: errors, MinDuration: time.Millisecond}, &ok, true},
		{"none of two conditions", Filter{Statuses: errors, MinDuration: time.Minute}, &ok, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := tt.filter.selects(tt.r); got != tt.want {
				t.Errorf("got %v", got)
			}
			m := &memory{accept: -1}
			w := newWriter(nil, sinks(t, m))
			configure(t, w, Options{Format: JSON, Path: "x", Filter: tt.filter})
			b := w.NewBuffer()
			b.Append(tt.r)
			b.Flush()
			closeNow(t, w)
			if got := m.String() != ""; got != tt.want {
				t.Errorf("written: %v", got)
			}
		})
	}
}
