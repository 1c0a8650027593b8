package flow

import (
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/upstream"
)

var (
	ntpRequest    = append([]byte{0x23}, make([]byte, 47)...)
	radiusRequest = append([]byte{1, 7, 0, 20}, make([]byte, 16)...)
	vpnHandshake  = append([]byte{1}, make([]byte, 147)...)
)

// picking returns a Pick for an entrypoint on a port, whose clients always send the same datagram.
func picking(c upstream.Chooser, port uint16, datagram []byte) func(Key, []*upstream.Backend, time.Time) (Assignment, error) {
	return func(key Key, tried []*upstream.Backend, now time.Time) (Assignment, error) {
		pool, b, err := Choose(c, key.Client, tried, now)
		if err != nil {
			return Assignment{}, err
		}
		key.Local = netip.AddrPortFrom(key.Local.Addr(), port)
		return Assign(c, pool, b, key, datagram), nil
	}
}

func TestDefaultsOfPortApplyOnlyToItsProtocol(t *testing.T) {
	dns := upstream.Options{Responses: 1, ResponsesToDNS: true}
	notify := queryOf(7, "a.test")
	notify[2] = 4 << 3
	for name, tt := range map[string]struct {
		options   upstream.Options
		port      uint16
		datagram  []byte
		responses int
		timeout   time.Duration
	}{
		"query":             {dns, 53, queryOf(7, "a.test"), 1, time.Second},
		"notification":      {dns, 53, notify, 1, time.Second},
		"tunnel on 53":      {dns, 53, vpnHandshake, 0, 0},
		"empty datagram":    {dns, 53, []byte{}, 0, 0},
		"written responses": {upstream.Options{Responses: 1}, 53, vpnHandshake, 1, time.Second},
		"NTP":               {retries, 123, ntpRequest, 0, 2 * time.Second},
		"tunnel on 123":     {retries, 123, vpnHandshake, 0, 0},
		"RADIUS":            {retries, 1812, radiusRequest, 0, 2 * time.Second},
		"monitor on 1812":   {retries, 1812, []byte("hello"), 0, 0},
		"written timeout":   {upstream.Options{ResponseTimeout: time.Minute}, 123, vpnHandshake, 0, time.Minute},
	} {
		pool := poolOf(tt.options, backendsOf(1)...)
		x := newExecutor(t, Options{Pick: picking(pool, tt.port, tt.datagram)})
		x.client(1, len(tt.datagram))
		flows := []*Flow{x.flow(1)}
		x.table.Each(func(_ *Flow, s Snapshot) { // an upgrade has no datagram
			a, _ := picking(pool, tt.port, nil)(s.Key, nil, start)
			flows = append(flows, NewTable(Options{}, start).Restore(s, a, start))
		})
		for i, f := range flows {
			if a := f.assignment; a.Responses != tt.responses || a.ResponseTimeout != tt.timeout {
				t.Errorf("%s, process %d: got %d responses in %v, want %d in %v", name, i, a.Responses, a.ResponseTimeout,
					tt.responses, tt.timeout)
			}
		}
	}
}

// A client repeats a slow login, and then sends from another port.
func TestPassingCheckKeepsClient(t *testing.T) {
	for name, tt := range map[string]struct {
		probed   bool
		timeout  time.Duration
		priority int // of the second server
		moves    bool

		accounting bool
	}{
		"default timeout":        {probed: true},
		"accounting":             {probed: true, accounting: true, moves: true},
		"accounting and backup":  {probed: true, accounting: true, priority: 1},
		"no check":               {moves: true},
		"written timeout":        {probed: true, timeout: 2 * time.Second, moves: true},
		"backup":                 {probed: true, timeout: 2 * time.Second, priority: 1},
		"backup without a check": {priority: 1, moves: true},
	} {
		o, backends := passive, backendsOf(2)
		o.Strategy, o.Datagrams = upstream.First, true
		o.ProbedByRequest, o.ResponseTimeout = tt.probed, tt.timeout
		backends[0].SetHealth(upstream.Up, start)
		backends[1].SetEndpoint(upstream.Endpoint{Weight: 1, Priority: tt.priority})
		x := newExecutor(t, Options{Pick: picking(poolOf(o, backends...), 1812, radiusRequest)})
		x.client(1, 20)
		if tt.accounting {
			x.flow(1).Inspect([]byte{0: 4, 3: 20, 19: 0})
		}
		x.after(3 * time.Second)
		for _, port := range []uint16{keyOf(1).Client.Port(), 5000} {
			key := Key{netip.AddrPortFrom(keyOf(1).Client.Addr(), port), local}
			f := x.table.FromClient(key, 20, x.now, nil)[0].Flow
			if moved := f.Backend() != backends[0]; moved != tt.moves {
				t.Errorf("%s, port %d: got moved %t, want %t", name, port, moved, tt.moves)
			}
		}
	}
}

func FuzzAssign(f *testing.F) {
	for _, datagram := range [][]byte{ntpRequest, radiusRequest, queryOf(7, "a.test")} {
		f.Add(datagram)
	}
	pool := poolOf(retries, backendsOf(1)...)
	f.Fuzz(func(t *testing.T, datagram []byte) {
		if !isRequest(datagram) && isQuery(datagram) {
			t.Error("a query is no request")
		}
		for _, port := range []uint16{123, 1812} {
			a, _ := picking(pool, port, datagram)(keyOf(1), nil, start)
			if a.otherProtocol != (a.ResponseTimeout == 0) {
				t.Errorf("port %d: got %+v", port, a)
			}
		}
	})
}
