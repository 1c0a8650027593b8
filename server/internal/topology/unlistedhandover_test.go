package topology

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// serveMaster returns a new address of one Redis master.
func serveMaster(t *testing.T) string {
	const info = "run_id:0123456789abcdef0123456789abcdef01234567\r\n"
	return weirtest.Serve(t, func(conn net.Conn) {
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			switch lines.Text() {
			case "ROLE":
				_, _ = io.WriteString(conn, "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n")
			case "INFO":
				_, _ = fmt.Fprintf(conn, "$%d\r\n%s\r\n", len(info), info)
			}
		}
	}).Addr
}

// masterByName returns a topology whose service db finds a Redis master by its only name.
func masterByName(t *testing.T, predecessor *Topology) *Topology {
	const text = `entryPoints: { db: { address: "127.0.0.1:0" } }
resolvers: { default: { nameservers: [ "127.0.0.1:1" ] } }
tcp: { services: { db: { loadBalancer: {
  servers: [ { address: "db.weir.test:6379" } ], healthCheck: { type: redis, role: primary, timeout: 1m } } } } }`
	topo, closeAll := openTopology(t)
	t.Cleanup(closeAll)
	if predecessor != nil {
		topo.inherited.state, topo.inherited.addrs = predecessor.inheritedState(), inheritedAddrs{}
		topo.inherit(topo.inherited.state, time.Now())
	}
	if _, err := topo.Apply(mustCompile(t, text), time.Now()); err != nil {
		t.Fatal(err)
	}
	topo.inheritServers(topo.inherited.state)
	return topo
}

// moveName makes the name of db list one address, and waits until the pool uses only that address.
func moveName(t *testing.T, topo *Topology, addr string) {
	p := topo.pools[plan.TCP.Key("db")]
	resolve(topo, p, time.Now(), addr)
	b := p.find(netip.MustParseAddrPort(addr))
	weirtest.Eventually(t, time.Minute, func() bool { return b.lastStatus().Health == upstream.Up }, "the check passes")
	topo.health.Apply([]HealthChange{{Pool: p, Backend: b, Health: upstream.Up}}, time.Now())
	topo.discovery.reviewKept()
	if len(p.backends) != 1 {
		t.Fatalf("the pool has %d servers, want 1", len(p.backends))
	}
}

func TestUpgradeKeepsSessionsAtOmittedAddressOfPrimary(t *testing.T) {
	for _, omittedBefore := range []bool{true, false} {
		first, second, key := serveMaster(t), serveMaster(t), plan.TCP.Key("db")
		topo := masterByName(t, nil)
		moveName(t, topo, first)
		server := topo.pools[key].backends[0].live
		topo.pools[key].live.Occupy(server)
		if omittedBefore {
			moveName(t, topo, second)
		}
		for upgrade := range 3 {
			topo = masterByName(t, topo)
			moveName(t, topo, second)
			topo.drains.releaseDrained(time.Now())
			pool, b := sessionBackend(topo, server.Key())
			if b == nil {
				t.Fatalf("omitted before: %t: upgrade %d leaves the session without a server", omittedBefore, upgrade)
			}
			pool.Occupy(b)
			topo.drains.releaseDrained(time.Now().Add(time.Hour))
			if len(topo.drains.Unlisted(key)) != 1 {
				t.Fatalf("omitted before: %t: upgrade %d ends the session", omittedBefore, upgrade)
			}
		}
	}
}
