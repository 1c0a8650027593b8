package l4

import (
	"os"
	"runtime"
	"testing"
	"time"
	"unsafe"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// liveHeap returns the size of all live objects in bytes.
func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // the second run sweeps what the first one freed
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// descriptors returns the number of open descriptors of this process.
func descriptors(t testing.TB) int {
	t.Helper()
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	return len(entries)
}

// TestUDPMemoryComesBack opens flows (100,000 in a soak run) and lets them expire, in batches because each uses one
// of the host's 28,000 ports. After each batch only the free lists remain.
func TestUDPMemoryComesBack(t *testing.T) {
	waves, size := 3, 2_400 // enough to fill the free lists of both loops, however the kernel distributes the flows
	if weirtest.Soak() && !raceEnabled {
		waves, size = 10, 10_000
	}
	b := newUDPTestServer(t, Options{})
	b.unlogged = true
	if err := b.accessLog.Configure(accesslog.Options{Format: accesslog.Off}); err != nil { // its buffers would be measured too
		t.Fatal(err)
	}
	v, pool := b.service(upstream.Options{}, weirtest.EchoUDP(t).Addr)
	o := UDPOptions{IdleTimeout: time.Hour, MaxFlows: size}
	r := &UDPRoute{Name: "r", Service: v}
	e, bound := b.open("127.0.0.1:0", o, r)
	c := newManyClients(t, bound)

	var before, during int64
	var open int
	for wave := range waves + 1 {
		c.ask(wave*size, size)
		if n := e.Flows(); n != int64(size) || b.Flows() != n || pool.Backends()[0].Active() != n {
			t.Fatalf("%d flows at the entrypoint, %d at the server, want %d", n, b.Flows(), size)
		}
		during = liveHeap()
		c.send((wave+1)*size, "one too many")
		awaitDrops(t, e, flow.FlowLimit, uint64(wave+1))

		e.Set(UDPOptions{IdleTimeout: time.Millisecond, MaxFlows: size}, r)
		weirtest.Eventually(t, patience, func() bool { return e.Flows() == 0 && e.Stats().Active == 0 && b.Flows() == 0 }, "flows stay")
		b.eachWorker(func(*worker) {}) // the socket of the last one is closed, too
		e.Set(o, r)
		if wave == 0 { // the first batch fills the free lists
			before, open = liveHeap(), descriptors(t)
		}
	}
	s, want := e.Stats(), uint64((waves+1)*size)
	if s.Opened != want || s.Ended[flow.Idle] != want || s.Dropped[flow.WithoutSocket] != 0 {
		t.Errorf("want %d flows opened and expired: %+v", want, s)
	}
	after := liveHeap()
	t.Logf("%d bytes of heap for each of %d flows, a flowSocket has %d; %d are left of %d flows",
		(during-before)/int64(size), size, unsafe.Sizeof(flowSocket{}), after-before, waves*size)
	if each := (during - before) / int64(size); each > 1024 {
		t.Errorf("a flow costs %d bytes of heap", each)
	}
	if left := after - before; left > int64(10*waves*size) { // 10 bytes for each flow
		t.Errorf("%d bytes of heap are left of flows that are over", left)
	}
	if n := descriptors(t); n != open {
		t.Errorf("%d descriptors are open, %d were", n, open)
	}
	b.eachWorker(func(w *worker) {
		if len(w.freeSockets) > maxFreeSockets {
			t.Errorf("a loop keeps %d sockets", len(w.freeSockets))
		}
		for _, d := range w.udpListeners {
			if n := d.current.(*flowForwarder).table.Len(); n != 0 {
				t.Errorf("a table has %d flows", n)
			}
		}
	})
}
