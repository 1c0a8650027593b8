package e2e_test

import (
	"crypto/tls"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// tcpSite is an entrypoint with its own router and service.
type tcpSite struct{ name, address, backend string }

// tcpSites returns a configuration with some entrypoints.
func tcpSites(list ...tcpSite) string {
	var entrypoints, routers, services strings.Builder
	for _, d := range list {
		fmt.Fprintf(&entrypoints, "  %s: { address: %q }\n", d.name, d.address)
		fmt.Fprintf(&routers, "    %s: { entryPoints: [%s], rule: \"HostSNI(`*`)\", service: %s }\n", d.name, d.name, d.name)
		fmt.Fprintf(&services, "    %s: { loadBalancer: { servers: [ { address: %q } ] } }\n", d.name, d.backend)
	}
	return "entryPoints:\n" + entrypoints.String() + "tcp:\n  routers:\n" + routers.String() + "  services:\n" + services.String()
}

// TestReloadIsAllOrNothing reloads with a port that is in use. Nothing of the configuration may take effect, neither before
// nor after that port in the file.
func TestReloadIsAllOrNothing(t *testing.T) {
	t.Parallel()
	one, two := weirtest.Serve(t, weirtest.WhoWhenAsked("one")), weirtest.Serve(t, weirtest.WhoWhenAsked("two"))
	first := tcpSite{"first", "127.0.0.1:0", one.Addr}
	early, late := tcpSite{"early", weirtest.FreeAddr(t), two.Addr}, tcpSite{"late", weirtest.FreeAddr(t), two.Addr}
	w := weirtest.Weir(t, tcpSites(first))
	addr := addressOf(t, w, "first")
	status := func() (s struct {
		Generation, Entrypoints, Routers, Services int
		ConfigHash                                 string
	}) {
		w.JSON("/api/v1/status", &s)
		return s
	}
	before := status()

	taken := weirtest.ServeAt(t, weirtest.FreeAddr(t), weirtest.WhoWhenAsked("somebody else")) // no other test gets its port
	moved := tcpSite{"first", first.address, two.Addr}
	next := tcpSites(early, moved, tcpSite{"gone", taken.Addr, two.Addr}, late)
	w.Write(next)
	w.Signal(syscall.SIGHUP)
	awaitMetric(t, w, "weir_config_last_reload_success", 0)
	if after := status(); after != before {
		t.Errorf("in force is %+v, want as before %+v", after, before)
	}
	if got := ask(t, dial(t, addr), "who"); got != "one" {
		t.Errorf("the old entrypoint reaches %q", got)
	}
	if !refused(early.address) || !refused(late.address) {
		t.Error("an entrypoint of the configuration that failed is open")
	}
	if got := ask(t, dial(t, taken.Addr), "who"); got != "somebody else" {
		t.Errorf("the port in use reaches %q", got)
	}
	weirtest.Eventually(t, soon, func() bool {
		log := w.Log()
		return strings.Contains(log, taken.Addr) && strings.Contains(log, "address already in use")
	}, "the log has the reason")

	taken.Stop()
	// A process that another test has just forked keeps the port until it executes its program. weir may take the port without
	// a signal, if it notices the changed file only now.
	weirtest.Eventually(t, soon, func() bool { return refused(taken.Addr) || w.Generation() > before.Generation }, "the port is released")
	w.Signal(syscall.SIGHUP)
	weirtest.Eventually(t, soon, func() bool { return w.Generation() > before.Generation }, "the configuration is in force once the port is free")
	for _, addr := range []string{addr, early.address, taken.Addr, late.address} {
		if got := ask(t, dial(t, addr), "who"); got != "two" {
			t.Errorf("%s reaches %q", addr, got)
		}
	}
}

func TestCertificateIsReplacedOnDisk(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	echo := weirtest.Serve(t, weirtest.Echo)
	served := ca.Server("shop.test")
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints: { secure: { address: "127.0.0.1:0" } }
tcp:
  routers:  { shop: { rule: "HostSNI(%[1]sshop.test%[1]s)", tls: {}, service: shop } }
  services: { shop: { loadBalancer: { servers: [ { address: %[2]q } ], healthCheck: { timeout: 1m, interval: 1h } } } }
tls: { certificates: [ { certFile: %[3]s, keyFile: %[4]s } ] }
`, "`", echo.Addr, served.CertFile, served.KeyFile))
	awaitHealth(t, w, echo.Addr, "up")
	addr := addressOf(t, w, "secure")
	serial := func() (string, *tls.Conn) {
		conn := tls.Client(dial(t, addr), &tls.Config{RootCAs: ca.Pool(), ServerName: "shop.test"})
		if err := conn.Handshake(); err != nil {
			t.Fatal(err)
		}
		return conn.ConnectionState().PeerCertificates[0].SerialNumber.String(), conn
	}
	before, old := serial()
	ask(t, old, "before")

	install(t, ca.Server("shop.test"), served)
	weirtest.Eventually(t, soon, func() bool {
		now, conn := serial()
		return now != before && ask(t, conn, "new") == "new"
	}, "the new certificate is served")
	if got := ask(t, old, "after"); got != "after" {
		t.Errorf("the old connection answers %q", got)
	}
	b := backendAt(t, w, echo.Addr)
	if b.Health != "up" || b.Checks != 1 || b.Connections < 2 {
		t.Errorf("the backend was replaced: %+v", b)
	}
	if got := addressOf(t, w, "secure"); got != addr {
		t.Errorf("the entrypoint moved from %s to %s", addr, got)
	}
}
