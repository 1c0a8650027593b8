package plan

import (
	"fmt"
	"testing"
	"time"

	"github.com/weirlb/weir/server/internal/parttest"
)

func TestOnlyTheDefaultCheckTimeoutIsExtended(t *testing.T) {
	const (
		tcp  = `listen: { a: { address: ":1", servers: [10.0.0.1], healthCheck: { %s } } }`
		udp  = `listen: { a: { address: ":1/udp", servers: [10.0.0.1], healthCheck: { %s } } }`
		http = `
entryPoints: { a: { address: ":1" } }
http:
  routers: { a: { rule: 'PathPrefix("/")', service: a } }
  services: { a: { loadBalancer: { servers: [{ url: "http://10.0.0.1" }], healthCheck: { %s } } } }`
	)
	services := map[string]ServiceKey{tcp: TCP.Key("a"), udp: UDP.Key("a"), http: HTTP.Key("a")}
	for _, tt := range []struct {
		service, keys string
		want          time.Duration
	}{
		{tcp, "expect: SMTP", 2 * time.Second},
		{tcp, "type: dns", 2 * time.Second},
		{tcp, "interval: 1m", 2 * time.Second},
		{tcp, "interval: 1500ms", 1500 * time.Millisecond},
		{tcp, "interval: 1s", 0},
		{tcp, "timeout: 1s", 0},
		{tcp, "timeout: 500ms", 0},
		{tcp, "type: redis, role: primary", 0},
		{udp, "type: dns", 0},
		{udp, "type: http, port: 80", 2 * time.Second},
		{udp, "type: http, port: 80, timeout: 1s", 0},
		{http, "path: /", 2 * time.Second},
		{http, "timeout: 1s", 0},
	} {
		text := fmt.Sprintf(tt.service, tt.keys)
		dump, err := parttest.Parse(t, text).Dump()
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{text, string(dump)} {
			if got := planOf(t, text).Pool(services[tt.service]).Check.Options.SlowTimeout; got != tt.want {
				t.Errorf("got %v, want %v for %s", got, tt.want, text)
			}
		}
	}
}
