package server

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/packed"
)

// zone is a name server. Each name has the address 127.0.0.1, and an SRV record for db.test.
type zone struct {
	addr     string
	port     uint16
	code     atomic.Int32 // of all responses
	silent   atomic.Bool
	mistyped atomic.Bool // adds the SRV target typo.test, which has no address
}

func serveZone(t *testing.T, server string) *zone {
	z := &zone{port: netip.MustParseAddrPort(server).Port()}
	records := map[dnsmessage.Type]dnsmessage.ResourceBody{
		dnsmessage.TypeA:   &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}},
		dnsmessage.TypeSRV: &dnsmessage.SRVResource{Weight: 3, Port: z.port, Target: dnsmessage.MustNewName("db.test.")},
	}
	z.addr = weirtest.ServeUDP(t, func(_ netip.AddrPort, query []byte) [][]byte {
		var m dnsmessage.Message
		if z.silent.Load() || m.Unpack(query) != nil || len(m.Questions) != 1 {
			return nil
		}
		m.Header = dnsmessage.Header{ID: m.ID, Response: true, Authoritative: true, RCode: dnsmessage.RCode(z.code.Load())}
		if q := m.Questions[0]; m.RCode == dnsmessage.RCodeSuccess && records[q.Type] != nil {
			header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class, TTL: 60}
			m.Answers = []dnsmessage.Resource{{Header: header, Body: records[q.Type]}}
			if q.Type == dnsmessage.TypeSRV && z.mistyped.Load() {
				typo := &dnsmessage.SRVResource{Port: z.port, Target: dnsmessage.MustNewName("typo.test.")}
				m.Answers = append(m.Answers, dnsmessage.Resource{Header: header, Body: typo})
			}
			if strings.EqualFold(q.Name.String(), "typo.test.") {
				m.Answers = nil
			}
		}
		response, _ := m.Pack()
		return [][]byte{response}
	}).Addr
	return z
}

func (z *zone) resolver(keys string) string {
	return fmt.Sprintf("resolvers: { default: { nameservers: [ %q ], attempts: 1, %s } }\n", z.addr, keys)
}

func (z *zone) sources() map[string]string {
	return map[string]string{
		"dnsSRV": "discovery: { dnsSRV: { name: _db._tcp.test } }",
		"dns":    fmt.Sprintf("discovery: { dns: { name: db.test, port: %d } }", z.port),
	}
}

func TestDiscoveredServersAreVerifiedByName(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	roots, _ := clientTLSKeys(ca)
	server, _ := serveHealth(t, &tls.Config{Certificates: []tls.Certificate{ca.Server("db.test").TLS}})
	z := serveZone(t, server)
	for name, source := range z.sources() {
		t.Run(name, func(t *testing.T) {
			served := func(r *running) {
				t.Helper()
				conn := dial(t, r.addr("web"))
				_, _ = io.WriteString(conn, "GET / HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\n\r\n")
				if response, err := http.ReadResponse(conn.r, nil); err != nil || response.StatusCode != http.StatusOK {
					t.Errorf("got %v, %v, want status 200", response, err)
				}
			}
			r := start(t, discoveryConfig(source)+z.resolver(""))
			r.mustReload(discoveryConfig(source+", serversTransport: { tls: { "+roots+" } }"+weirtest.LongTimeouts("")) + z.resolver(""))
			served(r)

			start(t, discoveryConfig(source+", healthCheck: { timeout: 1m, tls: { "+roots+" } }")+z.resolver("")).expectProbe("")

			r = start(t, z.resolver("")+fmt.Sprintf(`entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { app: { rule: 'PathPrefix("/")', service: app } }
  services: { app: { loadBalancer: { scheme: https, serversTransport: { %s }, healthCheck: { timeout: 1m }, %s } } }
`, roots, source+weirtest.LongTimeouts("")))
			r.expectProbe("")
			served(r)
		})
	}
}

func TestTargetWithoutAddressIsAProblem(t *testing.T) {
	t.Parallel()
	z := serveZone(t, weirtest.Serve(t, weirtest.Echo).Addr)
	z.mistyped.Store(true)
	r := start(t, discoveryConfig(z.sources()["dnsSRV"])+z.resolver(""))
	reported := func() bool {
		text := fmt.Sprint(r.status.Findings().Problems)
		return strings.Contains(text, "srv-target-unresolved") && strings.Contains(text, "typo.test")
	}
	weirtest.Eventually(t, time.Minute, reported, "a problem names the target")
	z.mistyped.Store(false)
	weirtest.Eventually(t, time.Minute, func() bool { return !reported() }, "the problem ends")
}

func TestRestartDuringDNSOutage(t *testing.T) {
	t.Parallel()
	z := serveZone(t, weirtest.Serve(t, weirtest.Echo).Addr)
	sources := z.sources()
	sources["servers"] = fmt.Sprintf("servers: [ { address: 'db.test.:%d' } ]", z.port)
	for name, source := range sources {
		t.Run(name, func(t *testing.T) {
			const working, failing, gone = dnsmessage.RCodeSuccess, dnsmessage.RCodeServerFailure, dnsmessage.RCodeNameError
			dir, text := t.TempDir(), discoveryConfig(source)+z.resolver("")
			run := func(when string, code dnsmessage.RCode, text string, want int) {
				t.Helper()
				z.code.Store(int32(code))
				r, stop := startWithState(t, text, dir)
				defer stop()
				if got := len(r.State().Backends); got != want {
					t.Errorf("%s: got %d servers, want %d\n%s", when, got, want, r.log)
				}
			}
			run("first start", working, text, 1)
			run("outage", failing, text, 1)
			run("beyond maxStale", failing, discoveryConfig(source)+z.resolver("maxStale: 1ns"), 0)
			run("another name server", failing, strings.Replace(text, z.addr, weirtest.RefusedUDP(t), 1), 0)
			run("same outage", failing, text, 1)
			run("deleted name", gone, text, 0)
			run("outage after the deletion", failing, text, 0)

			file := filepath.Join(dir, "discovery.json.gz")
			if err := packed.WriteFile(file, map[string]int{"format": 2}); err != nil {
				t.Fatal(err)
			}
			run("later format", failing, text, 0)
			if _, err := os.Stat(file); !os.IsNotExist(err) {
				t.Errorf("got %v for a file of a later format, want it renamed", err)
			}
		})
	}
}
