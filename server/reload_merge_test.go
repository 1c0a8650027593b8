package server

import (
	"fmt"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// listenEntry returns one line of the section listen.
func listenEntry(name, addr, keys string) string {
	return fmt.Sprintf("  %s: { address: %q, %s%s }\n", name, addr, keys, weirtest.LongTimeouts(keys))
}

func TestMergedListenEntriesKeepConnections(t *testing.T) {
	t.Parallel()
	a, port := startRoleServer(t, "a", redisMaster), fmt.Sprint(":", weirtest.FreePort(t))
	const head = "tcp: { middlewares: { few: { inFlightConn: { amount: 2 } } } }\nlisten:\n"
	keys := fmt.Sprintf("servers: [ %q ], allow: [ 127.0.0.0/8 ], middlewares: [ few ]", a.addr)
	split := head + listenEntry("one", "127.0.0.1"+port, keys) + listenEntry("two", "127.0.0.2"+port, keys)
	r := start(t, split)
	first, second := dial(t, "127.0.0.1"+port).expectServer(t, "a"), dial(t, "127.0.0.2"+port).expectServer(t, "a")
	reload := func(text string, each int64) {
		t.Helper()
		r.mustReload(text)
		r.endDraining()
		first.expectServer(t, "a")
		second.expectServer(t, "a")
		for _, b := range r.State().Backends {
			got := [3]int64{r.entrypoint(b.Service).Active, r.service(b.Service, "tcp").Active, b.Active}
			if got != [3]int64{each, each, each} {
				t.Errorf("the entrypoint, service and server of %s have %d connections, want %d", b.Service, got, each)
			}
		}
	}
	reload(head+listenEntry("one", port, keys), 2)
	reload(split, 1)
	reload(head+listenEntry("all", port, keys), 2)

	r.mustReload(head + listenEntry("all", port, fmt.Sprintf("servers: [ %q ]", weirtest.FreeAddr(t))))
	r.endDraining()
	first.waitClosed()
	second.waitClosed()
}

func TestMergedListenEntriesEndUnservedConnections(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisReplica), startRoleServer(t, "b", redisMaster)
	onlyA, onlyB := fmt.Sprintf("servers: [ %q ]", a.addr), fmt.Sprintf("servers: [ %q ]", b.addr)
	for name, keys := range map[string]string{
		"other server":   onlyB,
		"denied client":  onlyA + ", allow: [ 192.0.2.0/24 ]",
		"TLS":            onlyA + ", tls: { passthrough: true }",
		"PROXY protocol": onlyA + ", proxyProtocol: { trustedIPs: [ 127.0.0.0/8 ], require: true }",
		"other role":     onlyA + ", healthCheck: { " + primaryCheck + " }",
		"standby":        fmt.Sprintf("servers: [ %q, { address: %q, priority: 1 } ], %s", b.addr, a.addr, standbyKeys),
	} {
		t.Run(name, func(t *testing.T) {
			port := fmt.Sprint(":", weirtest.FreePort(t))
			r := start(t, "listen:\n"+listenEntry("one", "127.0.0.1"+port, keys)+listenEntry("two", "127.0.0.2"+port, onlyA))
			if name == "standby" {
				r.choosePrimary(t, "one", b.addr)
			}
			session := dial(t, "127.0.0.2"+port).expectServer(t, "a")
			r.mustReload("listen:\n" + listenEntry("one", port, keys))
			r.endDraining()
			session.waitClosed()
		})
	}
}
