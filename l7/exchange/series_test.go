package exchange

import (
	"bytes"
	"fmt"
	"maps"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// seriesServer returns a server, and a function that sends a request to it and reads the response.
func seriesServer(t *testing.T, front EntrypointOptions) (*TestServer, func(request []byte)) {
	t.Helper()
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{weirtest.Serve(t, plainServer).AddrPort()}, Front: front})
	c, buf := b.Dial(), make([]byte, 4<<10)
	_ = c.SetDeadline(time.Time{})
	return b, func(request []byte) {
		if _, err := c.Write(request); err != nil {
			t.Fatal(err)
		}
		for n := 0; !bytes.HasSuffix(buf[:n], []byte("\r\n\r\nok")); {
			m, err := c.Read(buf[n:])
			if err != nil {
				t.Fatal(err)
			}
			n += m
		}
	}
}

func requestCounts(s Series) map[string]uint64 {
	counts := make(map[string]uint64)
	for _, r := range s.Requests {
		for _, n := range r.Buckets {
			counts[fmt.Sprint(r.Code, " ", r.Method, " ", r.Protocol)] += n
		}
	}
	return counts
}

func TestSeriesAreBoundedAndDoNotAllocate(t *testing.T) {
	o := &SeriesOptions{Entrypoints: true, Services: true, Bounds: []float64{0.1, 5}}
	b, send := seriesServer(t, EntrypointOptions{Series: o})
	for i := range 50 {
		send(fmt.Appendf(nil, "M%d / HTTP/1.1\r\nHost: a\r\n\r\n", i))
	}
	send([]byte("GET / HTTP/1.1\r\nHost: a\r\nAccept: text/event-stream\r\n\r\n"))
	get := []byte(plainGet)
	for range 300 {
		send(get)
	}
	b.Flush() // waits for the loop
	want := map[string]uint64{"200 EXTENSION_METHOD http": 50, "200 GET sse": 1, "200 GET http": 300}
	for _, s := range []Series{b.Front.Series(o.Bounds), b.Svc.Series(o.Bounds)} {
		if got := requestCounts(s); !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	if s := b.Routes[0].Value.Counters.Series(o.Bounds); len(s.Requests) > 0 {
		t.Errorf("the router is not selected, and has %v", s)
	}
	if n := weirtest.AllocsPerRun(300, func() { send(get) }); n >= 1 {
		t.Errorf("%v allocations a request", n)
	}
}

func TestNoSeriesUnlessSelected(t *testing.T) {
	all := &SeriesOptions{Entrypoints: true, Routers: true, Services: true}
	for _, front := range []EntrypointOptions{{}, {Series: all, Observability: Observability{Series: Off}}} {
		b, send := seriesServer(t, front)
		send([]byte(plainGet))
		b.Flush()
		for _, c := range []*Counters{b.Front.counters, b.Svc.counters, b.Routes[0].Value.Counters} {
			if c.shares[0].Load().series.Load() != nil {
				t.Errorf("%+v allocates series", front)
			}
		}
	}
}

func TestSeriesBeyondTheLimitKeepTheirStatus(t *testing.T) {
	c, o := newCounters(2), &SeriesOptions{Bounds: []float64{1}}
	const codes = 100
	for loop := range 2 {
		for code := range uint16(codes) {
			for method := range otherMethod {
				c.share(loop).seriesFor(o).add(&observation{key: seriesKey{code: 200 + code, method: method}, took: time.Second})
			}
		}
	}
	s, byCode := c.Series(o.Bounds), make(map[int]uint64)
	for _, r := range s.Requests {
		byCode[r.Code] += r.Buckets[0] // a bound is inclusive
	}
	if len(s.Requests) > maxSeries+codes || len(byCode) != codes || byCode[299] != 2*uint64(otherMethod) {
		t.Errorf("%d series: %v", len(s.Requests), byCode)
	}
	other := &SeriesOptions{Bounds: []float64{1, 2}}
	c.share(0).seriesFor(other).add(&observation{key: seriesKey{code: 200}})
	if got := requestCounts(c.Series(other.Bounds)); !maps.Equal(got, map[string]uint64{"200 GET http": 1}) {
		t.Errorf("after a change of the bounds: %v", got)
	}
}
