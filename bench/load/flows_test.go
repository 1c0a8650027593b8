package load

import (
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// echo runs a UDP backend and returns its address.
func echo(t *testing.T, kind Datagrams) string {
	t.Helper()
	e, err := NewEcho(kind, netip.MustParseAddr("127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	var stop atomic.Bool
	done := make(chan error)
	go func() { done <- e.Serve(&stop) }()
	t.Cleanup(func() {
		stop.Store(true)
		if err := <-done; err != nil {
			t.Error(err)
		}
		e.Close()
	})
	return e.Addrs()[0]
}

// packet is a datagram with the address of its client.
type packet struct {
	peer netip.AddrPort
	b    []byte
}

// meddle starts a balancer that manipulates datagrams. pass gets each one and returns what to send to the client.
func meddle(t *testing.T, pass func(packet) []packet) string {
	t.Helper()
	c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	go func() {
		for {
			b := make([]byte, MaxDatagram+1)
			n, peer, err := c.ReadFromUDPAddrPort(b)
			if err != nil {
				return
			}
			for _, p := range pass(packet{peer, b[:n]}) {
				if _, err := c.WriteToUDPAddrPort(p.b, p.peer); err != nil {
					return
				}
			}
		}
	}()
	return c.LocalAddr().String()
}

func flows(t *testing.T, spec FlowSpec) *Flows {
	t.Helper()
	c, err := NewFlows(spec)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// Renewed source addresses are distinct and within 127.64.0.0/10.
func TestSourcesDiffer(t *testing.T) {
	s := FlowSpec{Flows: 100, Sockets: 1, Renew: 10}
	of := make(map[netip.Addr][2]uint32)
	for flow := range uint32(100) {
		for number := range uint32(200) {
			life := [2]uint32{flow, number / 10}
			a := s.source(flow, number)
			if other, taken := of[a]; taken && other != life {
				t.Fatalf("%s is flow %d after %d and flow %d after %d", a, life[0], life[1], other[0], other[1])
			}
			of[a] = life
		}
	}
	if len(of) != 100*20 {
		t.Errorf("%d addresses, want %d", len(of), 100*20)
	}
	all := netip.MustParsePrefix("127.64.0.0/10")
	for _, number := range []uint32{0, 1 << 20, 1<<32 - 1} {
		if a := s.source(99, number); !all.Contains(a) {
			t.Errorf("%s is not in %s", a, all)
		}
	}
}

func TestFlowsHold(t *testing.T) {
	const n = 300
	spec := FlowSpec{
		Addr: echo(t, Datagrams{Size: 64}), Flows: n, InFlight: 1, Sockets: 4, Datagrams: Datagrams{Size: 64},
		Patience: time.Minute, Hold: true,
	}
	c := flows(t, spec)
	var stop atomic.Bool
	err := c.Hold(&stop, time.Minute, func() {
		if c.held != n || c.res.Sent != n {
			t.Errorf("%d flows held, %d datagrams sent, want %d", c.held, c.res.Sent, n)
		}
		stop.Store(true)
	})
	if err != nil {
		t.Error(err)
	}

	spec.Addr = meddle(t, func(packet) []packet { return nil })
	if err := flows(t, spec).Hold(new(atomic.Bool), 50*time.Millisecond, func() {}); err == nil || !strings.Contains(err.Error(), "0 of 300") {
		t.Errorf("error %v", err)
	}
	spec.Addr = meddle(t, func(p packet) []packet { p.b[0]++; return []packet{p} })
	if err := flows(t, spec).Hold(new(atomic.Bool), time.Minute, func() {}); err == nil || !strings.Contains(err.Error(), "wrong answer") {
		t.Errorf("error %v", err)
	}
}

func TestTooManyWrongAnswersEndTheLoad(t *testing.T) {
	spec := FlowSpec{
		Addr:  meddle(t, func(p packet) []packet { p.b[0]++; return []packet{p} }),
		Flows: 40, InFlight: 64, Datagrams: Datagrams{Size: 64}, Patience: time.Millisecond, Duration: time.Minute,
	}
	if _, err := flows(t, spec).Run(new(atomic.Bool), func() {}); !errors.Is(err, ErrTooManyErrors) {
		t.Errorf("error %v, want %v", err, ErrTooManyErrors)
	}
}

func TestNoReportsAreAnError(t *testing.T) {
	mute := meddle(t, func(packet) []packet { return nil })
	var stop atomic.Bool
	stop.Store(true)
	spec := FlowSpec{
		Addr: mute, Counter: mute, Flows: 1, InFlight: 1, Datagrams: Datagrams{Size: 64, OneWay: true}, Patience: time.Second,
	}
	if res, err := flows(t, spec).Run(&stop, func() {}); err != nil || res.Exchanges != 0 {
		t.Errorf("stopped at once: %+v, %v", res, err)
	}
}

func TestInvalidFlowSpecs(t *testing.T) {
	sound := FlowSpec{Addr: "127.0.0.1:1", Flows: 4, InFlight: 4, Datagrams: Datagrams{Size: 64}, Patience: time.Second}
	tests := []struct {
		name   string
		change func(*FlowSpec)
	}{
		{name: "no flows", change: func(s *FlowSpec) { s.Flows = 0 }},
		{name: "too many flows", change: func(s *FlowSpec) { s.Flows, s.Sockets = maxFlows+1, 1 }},
		{name: "too many sockets", change: func(s *FlowSpec) { s.Flows = maxSockets + 1 }},
		{name: "more sockets than flows", change: func(s *FlowSpec) { s.Sockets = 5 }},
		{name: "nothing in flight", change: func(s *FlowSpec) { s.InFlight = 0 }},
		{name: "too much in flight", change: func(s *FlowSpec) { s.InFlight = MaxInFlight + 1 }},
		{name: "a window for none", change: func(s *FlowSpec) { s.InFlight, s.Window = 1, 5 }},
		{name: "a window of many each", change: func(s *FlowSpec) { s.Window = 2 }},
		{name: "half a train", change: func(s *FlowSpec) { s.Datagrams.Train = 3 }},
		{name: "renewed backwards", change: func(s *FlowSpec) { s.Renew = -1 }},
		{name: "no counter", change: func(s *FlowSpec) { s.Datagrams.OneWay = true }},
		{name: "counter with answers", change: func(s *FlowSpec) { s.Counter = "127.0.0.1:2" }},
		{name: "no patience", change: func(s *FlowSpec) { s.Patience = 0 }},
		{name: "open and held", change: func(s *FlowSpec) { s.Open, s.Hold = true, true }},
		{name: "no size", change: func(s *FlowSpec) { s.Datagrams.Size = 0 }},
		{name: "no address", change: func(s *FlowSpec) { s.Addr = "balancer:53" }},
		{name: "IPv6", change: func(s *FlowSpec) { s.Addr = "[::1]:53" }},
		{name: "renewed beyond loopback", change: func(s *FlowSpec) { s.Addr, s.Renew = "192.0.2.1:53", 1 }},
	}
	if c, err := NewFlows(sound); err != nil {
		t.Fatal(err)
	} else {
		c.Close()
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			spec := sound
			tt.change(&spec)
			if c, err := NewFlows(spec); err == nil {
				c.Close()
				t.Error("it is taken")
			}
		})
	}
	if _, err := NewEcho(Datagrams{Size: 1}, netip.MustParseAddr("127.0.0.1")); err == nil {
		t.Error("the backend takes datagrams of one byte")
	}
	if _, err := NewEcho(sound.Datagrams, netip.IPv6Loopback()); err == nil {
		t.Error("the backend takes IPv6")
	}
}

// The UDP tools communicate as in a measurement.
func TestUDPTools(t *testing.T) {
	kind := Datagrams{Size: 64}
	report, stopEcho := startTool(t, EchoTool, EchoSpec{Datagrams: kind, Addr: netip.MustParseAddr("127.0.0.1")})
	up := report()
	if up.Kind != Listening || len(up.Addrs) != 1 {
		t.Fatalf("the backend reports %+v", up)
	}
	spec := FlowSpec{
		Addr: up.Addrs[0], Flows: 3, InFlight: 2, Datagrams: kind, Patience: time.Minute, Duration: 10 * time.Millisecond,
	}
	report, stopFlows := startTool(t, FlowsTool, spec)
	if ev := report(); ev.Kind != Measuring {
		t.Errorf("the client reports %+v", ev)
	}
	if ev := report(); ev.Kind != Finished || ev.Result.Errors != 0 {
		t.Errorf("the client reports %+v", ev)
	}
	spec.Hold = true
	holds, stopHolder := startTool(t, FlowsTool, spec)
	if ev := holds(); ev.Kind != Holding {
		t.Errorf("the holder reports %+v", ev)
	}
	for _, stop := range []func() error{stopFlows, stopHolder, stopEcho} {
		if err := stop(); err != nil {
			t.Error(err)
		}
	}
	for _, tool := range []func(string, io.Reader, io.Writer) error{EchoTool, FlowsTool} {
		for _, spec := range []string{"{", "{}"} {
			if err := tool(spec, strings.NewReader(""), io.Discard); err == nil {
				t.Errorf("a tool takes %s", spec)
			}
		}
	}
}

// Client and backend allocate nothing per datagram.
func TestFlowsAllocateNothing(t *testing.T) {
	c := flows(t, FlowSpec{
		Addr: echo(t, Datagrams{Size: 64}), Flows: 8, InFlight: 4, Sockets: 2, Datagrams: Datagrams{Size: 64}, Patience: time.Minute,
	})
	turn := func() {
		if err := c.step(time.Second); err != nil {
			t.Fatal(err)
		}
	}
	turn() // sends the first datagram
	if n := testing.AllocsPerRun(200, turn); n >= 1 {
		t.Errorf("%v allocations in a turn", n)
	}
	if c.res.Exchanges == 0 {
		t.Error("nothing was done meanwhile")
	}
}

// startTool runs a tool in this process. next returns its events in order, stop ends it.
func startTool(t *testing.T, tool func(string, io.Reader, io.Writer) error, spec any) (next func() Event, stop func() error) {
	t.Helper()
	text, err := json.Marshal(spec)
	if err != nil {
		t.Fatal(err)
	}
	inR, inW := io.Pipe()
	outR, outW := io.Pipe()
	done := make(chan error, 1)
	go func() {
		err := tool(string(text), inR, outW)
		outW.CloseWithError(err)
		done <- err
	}()
	reports := json.NewDecoder(outR)
	next = func() Event {
		var ev Event
		if err := reports.Decode(&ev); err != nil {
			t.Fatal(err)
		}
		return ev
	}
	return next, func() error { inW.Close(); return <-done }
}
