package server

import (
	"fmt"
	"net"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// dnsConfig returns a configuration with a TCP service that has these servers and resolves names with ns.
func dnsConfig(ns, servers string) string {
	return fmt.Sprintf(`entryPoints: { web: { address: "127.0.0.1:0" } }
tcp:
  routers: { app: { rule: "HostSNI(`+"`*`"+`)", service: app } }
  services: { app: { loadBalancer: { slowStart: 0s, servers: [ %s ] } } }
resolvers: { default: { nameservers: [ %q ], minTTL: 100ms, maxTTL: 1s } }
`, servers, ns)
}

// localhost is resolved without DNS, in time for the first connection.
func TestNamesOfThisMachine(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	_, port, _ := net.SplitHostPort(a.Addr)
	r := launch(t, dnsConfig("127.0.0.1:1", fmt.Sprintf(`{ address: "localhost:%s" }`, port)))
	r.eventually(func() bool { return len(r.State().Entrypoints) == 1 }, "the entrypoint is open")
	if got := dial(t, r.addr("web")).say("x"); got != "a" {
		t.Errorf("answer %q", got)
	}
	<-r.Ready()
}
