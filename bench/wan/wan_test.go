package wan

import (
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"time"
)

func TestDirection(t *testing.T) {
	now := time.Unix(1e9, 0)
	d := direction{Conditions: Conditions{RTT: 50 * time.Millisecond, Rate: 12e6}, random: rand.New(rand.NewPCG(1, 1))}
	accepted := 0
	for i := range 100 { // a packet takes 1 ms
		at, ok := d.schedule(now, mtu)
		if want := time.Duration(26+i) * time.Millisecond; ok && (at.Sub(now)-want).Abs() > time.Microsecond {
			t.Fatalf("packet %d arrives after %v, want %v", i, at.Sub(now), want)
		}
		if ok {
			accepted++
		}
	}
	if accepted != 51 {
		t.Errorf("the queue takes %d packets", accepted)
	}
	d.Loss = 0.01
	lost := 0
	for range 10_000 {
		now = now.Add(time.Second)
		if _, ok := d.schedule(now, mtu); !ok {
			lost++
		}
	}
	if lost < 70 || lost > 130 {
		t.Errorf("%d of 10,000 packets are lost", lost)
	}
}

func TestClientCountsBothDirections(t *testing.T) {
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	origin := NewOrigin(plain)
	defer origin.Close()
	secure := httptest.NewUnstartedServer(origin)
	secure.EnableHTTP2 = true
	secure.StartTLS()
	defer secure.Close()
	config := secure.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
	config.ServerName = "example.com"
	for protocol, l := range map[Protocol]net.Listener{Plain: plain, HTTP2: secure.Listener, GRPC: secure.Listener} {
		c := Client{protocol, l.Addr().String(), config, origin, func(open func() error) error { return open() }}
		rate, err := c.Run(t.Context(), Work{Requests: 3, Up: messageSize, Down: 2 * messageSize}, time.Hour)
		moved := origin.counter(strconv.FormatInt(transfers.Load(), 10)).Load()
		if err != nil || rate <= 0 || moved != 9*messageSize {
			t.Errorf("protocol %d: %v, %d bytes at %v bytes/s", protocol, err, moved, rate)
		}
	}
}
