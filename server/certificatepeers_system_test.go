//go:build system

package server

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// spread accepts connections of the CA and passes each to the next node.
func spread(t *testing.T, port int, nodes []string) (asked []*atomic.Int64) {
	t.Helper()
	ln, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	for range nodes {
		asked = append(asked, new(atomic.Int64))
	}
	go func() {
		for i := 0; ; i++ {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			node, err := net.Dial("tcp", nodes[i%len(nodes)])
			if err != nil {
				_ = client.Close()
				continue
			}
			asked[i%len(nodes)].Add(1)
			go func() { _, _ = io.Copy(node, client); _ = node.(*net.TCPConn).CloseWrite() }()
			go func() { _, _ = io.Copy(client, node); _ = client.Close() }()
		}
	}()
	return asked
}

// knowsOrderer reports whether a node of three knows that one of them orders certificates, and the others do not.
func knowsOrderer(r *running) bool {
	roles := r.certs.Roles()
	slices.Sort(roles)
	return slices.Equal(roles, []acme.Role{acme.Follower, acme.Follower, acme.Leader})
}

// Three nodes get each certificate once, whichever of them the CA asks.
func TestClusterSharesCertificates(t *testing.T) {
	for _, challenge := range []string{"httpChallenge: { entryPoint: web }", "tlsChallenge: {}"} {
		t.Run(challenge, func(t *testing.T) {
			dns := weirtest.Knot(t, weirtest.DNSZone{Origin: "example.test", Records: "* A 127.0.0.1"})
			ca := weirtest.StartPebble(t, weirtest.PebbleOptions{DNS: dns.Addr})
			c := &testCluster{t: t, dir: t.TempDir()}
			key := filepath.Join(c.dir, "cluster.key")
			if err := os.WriteFile(key, []byte("MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			var web, secure []string
			for range 3 {
				c.binds, web, secure = append(c.binds, weirtest.FreeAddr(t)), append(web, weirtest.FreeAddr(t)), append(secure, weirtest.FreeAddr(t))
			}
			plain, encrypted := spread(t, ca.HTTPPort, web), spread(t, ca.TLSPort, secure)
			var routers strings.Builder
			for i := range 5 {
				fmt.Fprintf(&routers, "    r%d: { entryPoints: [ secure ], rule: \"Host(`n%d.example.test`)\", service: app, tls: { certResolver: le } }\n", i, i)
			}
			config := func(i int) string {
				text := fmt.Sprintf(`
entryPoints: { web: { address: %q }, secure: { address: %q } }
certificatesResolvers: { le: { acme: { caServer: %q, caCertificates: [ %q ], storage: %q, %s } } }
http:
  routers:
%s
  services: { app: { loadBalancer: { servers: [ { url: "http://127.0.0.1:9" } ] } } }
`, web[i], secure[i], ca.Directory, ca.CAFile, filepath.Join(c.dir, fmt.Sprint("certificates-", i)), challenge, routers.String())
				return strings.Replace(c.text(i, text), "cluster: {", fmt.Sprintf("cluster: { keyFile: %q,", key), 1)
			}
			for i := range 3 {
				c.nodes = append(c.nodes, launch(t, strings.ReplaceAll(config(i), "tls: { certResolver: le }", "tls: {}")))
			}
			c.settle()
			c.eventually("all know which node orders certificates", knowsOrderer)
			for i, r := range c.nodes {
				r.mustReload(config(i))
			}
			has := func(r *running) bool {
				n := 0
				for _, s := range r.certs.States() {
					if s.Resolver == "le" && !s.NotAfter.IsZero() {
						n++
					}
				}
				return n == 5
			}
			for _, r := range c.nodes {
				r.eventually(func() bool { return has(r) }, "a node lacks certificates")
			}
			orders := 0
			for _, r := range c.nodes {
				orders += strings.Count(r.log.String(), "ordering a certificate")
			}
			if orders != 5 {
				t.Errorf("%d orders for 5 names", orders)
			}
			for i := range 3 {
				if plain[i].Load()+encrypted[i].Load() == 0 {
					t.Errorf("the CA has never asked node %d", i)
				}
				files, err := filepath.Glob(filepath.Join(c.dir, fmt.Sprint("certificates-", i), "*.json"))
				if err != nil || len(files) != 6 {
					t.Errorf("node %d has the files %v, %v", i, files, err)
				}
				for _, file := range files {
					if text, err := os.ReadFile(file); err != nil || strings.Contains(string(text), "PRIVATE") {
						t.Errorf("%s is not encrypted: %v", file, err)
					}
				}
			}
		})
	}
}
