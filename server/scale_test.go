package server

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

// manyRouters returns a configuration with n HTTP routers, each with its own service.
func manyRouters(n int) string {
	var b strings.Builder
	b.WriteString("entryPoints: { web: { address: \"127.0.0.1:0\" }, also: { address: \"127.0.0.1:0\" } }\nhttp:\n  routers:\n")
	for i := range n {
		fmt.Fprintf(&b, "    r%d: { rule: \"Host(`h%d.example.com`)\", service: s%d }\n", i, i, i)
	}
	b.WriteString("  services:\n")
	for i := range n {
		fmt.Fprintf(&b, "    s%d: { loadBalancer: { servers: [ { url: \"http://127.0.0.1:1\" } ] } }\n", i)
	}
	return b.String()
}

// The time should be linear in n.
func BenchmarkState(b *testing.B) {
	for _, n := range []int{1000, 10000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			r := start(b, manyRouters(n))
			b.ReportAllocs()
			for b.Loop() {
				r.State()
			}
		})
	}
}

// Each report reads the counters of all backends, and becomes a sample.
func BenchmarkTraffic(b *testing.B) {
	for _, n := range []int{1000, 10000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			r := start(b, manyRouters(n))
			b.ReportAllocs()
			for b.Loop() {
				r.status.Sample()
			}
		})
	}
}

// Each reload adds or removes one of many services.
func BenchmarkReload(b *testing.B) {
	for _, n := range []int{1000, 10000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			r := start(b, manyRouters(n))
			for i := 0; b.Loop(); i++ {
				r.mustReload(manyRouters(n + 1 - i%2))
			}
		})
	}
}

// Each reload replaces all services, while those before it are draining.
func BenchmarkReloadOfEverything(b *testing.B) {
	for _, n := range []int{1000, 10000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			texts := [2]string{manyRouters(n), strings.NewReplacer("service: s", "service: other", "    s", "    other").Replace(manyRouters(n))}
			r := start(b, texts[0])
			for i := 1; b.Loop(); i++ {
				r.mustReload(texts[i%2])
			}
		})
	}
}

func BenchmarkReadiness(b *testing.B) {
	r := start(b, manyRouters(1000))
	for b.Loop() {
		r.NotReady()
	}
}

// cpuTime returns the CPU time that the process has used, in seconds.
func cpuTime() float64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // cannot fail with these arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

// resetPeakMemory resets VmHWM.
func resetPeakMemory(b *testing.B) {
	if err := os.WriteFile("/proc/self/clear_refs", []byte("5"), 0); err != nil {
		b.Fatal(err)
	}
}

// residentMB returns VmRSS or VmHWM of the process.
func residentMB(b *testing.B, field string) (size float64) {
	status, err := os.ReadFile("/proc/self/status")
	if err == nil {
		_, rest, _ := strings.Cut(string(status), field+":")
		_, err = fmt.Sscan(rest, &size)
	}
	if err != nil {
		b.Fatal(err)
	}
	return size / 1000
}

// BenchmarkLargeFile starts with many services, and reloads the file with one more. Memory is that of the whole test
// process, so run one size at a time.
func BenchmarkLargeFile(b *testing.B) {
	for _, n := range []int{10_000, 50_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			texts := [2]string{manyRouters(n), manyRouters(n + 1)}
			for i := range texts {
				texts[i] = strings.Replace(texts[i], `, also: { address: "127.0.0.1:0" }`, "", 1)
			}
			began := cpuTime()
			r := start(b, texts[0])
			started := cpuTime()
			time.Sleep(6 * time.Second) // includes a sample of the traffic
			rest, rested := residentMB(b, "VmRSS"), cpuTime()
			resetPeakMemory(b)
			for i := 1; b.Loop(); i++ {
				r.mustReload(texts[i%2])
			}
			b.ReportMetric(started-began, "start-cpu-s")
			b.ReportMetric(rested-started, "rest-cpu-s")
			b.ReportMetric((cpuTime()-rested)/float64(b.N), "reload-cpu-s")
			b.ReportMetric(rest, "rest-MB")
			b.ReportMetric(residentMB(b, "VmHWM"), "peak-MB")
		})
	}
}
