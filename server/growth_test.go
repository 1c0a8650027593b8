package server

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/weirlb/weir/server/internal/parttest"
)

// entryKinds has entries of listen. IP stands for an address that only one entry has.
var entryKinds = map[string]string{
	"tcp":      `address: "IP:0", allow: [10.0.0.0/8]`,
	"udp":      `address: "IP:0/udp"`,
	"readPort": `address: "IP:6379", readPort: 6380, healthCheck: { type: redis, role: primary }`,
	"kernel":   `address: "IP:80", forwarding: kernel, strategy: maglev`,
	"auto":     `address: "IP:53/udp", forwarding: auto, healthCheck: { type: dns }`,
	"offload":  `address: "IP:80", forwarding: offload`,
}

func manyEntries(kind string, n int) string {
	var b strings.Builder
	b.WriteString("listen:\n")
	for i := range n {
		keys := strings.Replace(entryKinds[kind], "IP", fmt.Sprintf("127.1.%d.%d", i/250, 1+i%250), 1)
		fmt.Fprintf(&b, "  s%d: { %s, servers: [\"127.0.0.1:1\"] }\n", i, keys)
	}
	return b.String()
}

func checkEntries(t testing.TB, kind string, n int) {
	if err := Check(parttest.Parse(t, manyEntries(kind, n))); err != nil {
		t.Fatal(err)
	}
}

func bytesAllocatedBy(f func()) float64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return float64(after.TotalAlloc - before.TotalAlloc)
}

// The test is not parallel, because it measures the allocations of the whole process.
func TestCostPerEntryDoesNotGrow(t *testing.T) {
	const few, many = 100, 800
	costs := func(kind string, n int) map[string]float64 {
		all := map[string]float64{"check": bytesAllocatedBy(func() { checkEntries(t, kind, n) })}
		if kind != "tcp" && kind != "udp" { // the other kinds need privileges or servers
			return all
		}
		t.Run(fmt.Sprint(kind, n), func(t *testing.T) {
			r := start(t, manyEntries(kind, 1))
			all["open"] = bytesAllocatedBy(func() { r.mustReload(manyEntries(kind, n/2)) }) * 2 // sockets are costly
			status := func() float64 { return bytesAllocatedBy(func() { r.State() }) * 2 }
			all["status"] = min(status(), status(), status()) // the server also samples its traffic
		})
		return all
	}
	for kind := range entryKinds {
		small, large := costs(kind, few), costs(kind, many)
		for step := range small {
			before, after := small[step]/few, large[step]/many
			t.Logf("%s, %s: %.0f bytes for each of %d entries, %.0f for each of %d", kind, step, before, few, after, many)
			if step == "open" && after > 400<<10 {
				t.Errorf("%s: an entry allocates %.0f bytes", kind, after)
			}
			if after > 1.3*before {
				t.Errorf("%s, %s: the cost of an entry grows with their number", kind, step)
			}
		}
	}
}

func BenchmarkCheckEntries(b *testing.B) {
	for kind := range entryKinds {
		for _, n := range []int{1000, 10000} {
			b.Run(fmt.Sprintf("%s/%d", kind, n), func(b *testing.B) {
				for b.Loop() {
					checkEntries(b, kind, n)
				}
			})
		}
	}
}
