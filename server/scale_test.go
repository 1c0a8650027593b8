package server

import (
	"fmt"
	"strings"
	"testing"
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
