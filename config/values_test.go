package config

import (
	"strings"
	"testing"
)

func TestParseSize(t *testing.T) {
	for written, want := range map[string]int64{
		"10 MB": 10_000_000, "10MB": 10_000_000, "10mb": 10_000_000, "1MiB": 1 << 20, "1.5 KiB": 1536, "512 B": 512, "2GB": 2_000_000_000, "0kB": 0,
		"10": -1, "10m": -1, "10 k": -1, "MB": -1, "": -1, "-1MB": -1, "1.0001kB": -1, "NaN MB": -1, "Inf GB": -1, "1e300GB": -1, "10 MB/s": -1,
	} {
		got, ok := parseSize(written)
		if ok != (want >= 0) || (ok && got != want) {
			t.Errorf("%q: %d %v, want %d", written, got, ok, want)
		}
	}
}

func TestSizesAndDurationsWithUnits(t *testing.T) {
	text := func(size, interval string) string {
		return `entryPoints: { web: { address: ":80" } }
http:
  middlewares: { b: { buffering: { maxRequestBodyBytes: ` + size + ` } } }
  services: { s: { loadBalancer: { servers: [ { url: "http://10.0.0.1" } ], healthCheck: { interval: ` + interval + ` } } } }
`
	}
	cfg := mustParse(t, "x.yaml", text("10 MB", `"5"`))
	if got := cfg.HTTP.Middlewares["b"].Buffering.MaxRequestBodyBytes; got != 10_000_000 {
		t.Errorf("10 MB is %d bytes", got)
	}
	if got := cfg.HTTP.Services["s"].LoadBalancer.HealthCheck.Interval.String(); got != "5s" {
		t.Errorf(`"5" is %s`, got)
	}
	_, err := Parse("x.yaml", []byte(text("10m", "5s")))
	if ps := problemsOf(t, err); len(ps) != 1 || !strings.Contains(ps[0].Hint, "MiB") {
		t.Errorf("10m: %v", ps)
	}
}
