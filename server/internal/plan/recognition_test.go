package plan

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/upstream"
)

func TestDiscoveredEqualsListed(t *testing.T) {
	for _, tt := range []struct {
		protocol Protocol
		port     uint16
		keys     string
		want     string
	}{
		{TCP, 3306, "activeStandby: true", "mysql=true postgres=false responses=0 check=mysql"},
		{TCP, 5432, "activeStandby: true", "mysql=false postgres=true responses=0 check=postgres"},
		{TCP, 7000, "activeStandby: true", "mysql=false postgres=false responses=0 check=tcp"},
		{TCP, 3306, "healthCheck: { type: redis }", "mysql=false"},
		{TCP, 3306, "activeStandby: true, healthCheck: { type: tcp }", "max_connect_errors"},
		{TCP, 3306, "strategy: wrr", "MySQL clients cancel"},
		{TCP, 3306, "strategy: hrw", "mysql=true"},
		{TCP, 3306, "slowStart: 1s", "strategy=hrw"},
		{TCP, 3306, "strategy: wrr", "strategy=wrr"},
		{TCP, 3306, "activeStandby: true", "strategy=wrr"},
		{TCP, 5432, "healthCheck: { type: postgres, role: replica }, forwarding: kernel", "strategy=hrw"},
		{TCP, 5432, "slowStart: 1s", "strategy=wrr"},
		{TCP, 5432, "forwarding: kernel", "PostgreSQL clients cancel"},
		{UDP, 53, "strategy: wrr", "responses=1"},
		{UDP, 53, "responses: 2", "responses=2"},
		{UDP, 53, "affinity: none", "responses=0"},
	} {
		servers := []upstream.Endpoint{
			{Addr: netip.AddrPortFrom(netip.MustParseAddr("10.0.0.1"), tt.port), Weight: 1},
			{Addr: netip.AddrPortFrom(netip.MustParseAddr("10.0.0.2"), tt.port), Weight: 1},
		}
		describe := func(source string) string {
			p := planOf(t, fmt.Sprintf(`listen: { a: { address: ":1/%s", %s, %s } }`, tt.protocol, source, tt.keys))
			pool := p.Pool(tt.protocol.Key("a"))
			o := pool.OptionsFor(pool.Recognize(servers))
			out := fmt.Sprintf("strategy=%s mysql=%t postgres=%t responses=%d ", o.Strategy, o.MySQL, o.Postgres, o.Responses)
			if check := pool.CheckFor(pool.Recognize(servers)); check != nil {
				out += "check=" + check.spec
			}
			for _, w := range p.Warnings {
				out += w.Message
			}
			for _, h := range p.Hazards(tt.protocol.Key("a"), servers) {
				out += h.Text
			}
			return out
		}
		listed := describe(fmt.Sprintf("servers: [%q, %q]", servers[0].Addr, servers[1].Addr))
		discovered := describe("discovery: { file: { path: /servers.yaml } }")
		if discovered != listed || !strings.Contains(listed, tt.want) {
			t.Errorf("port %d, %s: want %q in both:\nlisted:     %s\ndiscovered: %s", tt.port, tt.keys, tt.want, listed, discovered)
		}
	}
}

// The two configurations have the same checksum, so only a step keeps a watched reload from being skipped.
func TestAutoDiffersFromKernel(t *testing.T) {
	const text = `listen: { a: { address: ":1", servers: [10.0.0.1], healthCheck: {}, forwarding: %s } }`
	if len(Diff(planOf(t, fmt.Sprintf(text, "kernel")), planOf(t, fmt.Sprintf(text, "auto")))) == 0 {
		t.Error("a change from kernel to auto has no step")
	}
}
