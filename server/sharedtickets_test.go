package server

import (
	"crypto/tls"
	"fmt"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// A client resumes its session at another node.
func TestSessionsResumeAtAnotherNode(t *testing.T) {
	t.Parallel()
	own := weirtest.CA(t).Server("a.example")
	var addrs []string
	for range 2 {
		addrs = append(addrs, weirtest.FreeAddr(t))
	}
	c := &testCluster{t: t, dir: t.TempDir(), binds: []string{weirtest.FreeAddr(t), weirtest.FreeAddr(t)}}
	for i := range 2 {
		c.nodes = append(c.nodes, launch(t, c.text(i, fmt.Sprintf(`
entryPoints: { secure: { address: %q } }
tls: { certificates: [ { certFile: %q, keyFile: %q } ] }
http:
  routers: { a: { rule: "Host(%sa.example%s)", service: a, tls: {} } }
  services: { a: { loadBalancer: { servers: [ { url: "http://127.0.0.1:9" } ] } } }
`, addrs[i], own.CertFile, own.KeyFile, "`", "`"))))
	}
	c.settle()
	config := &tls.Config{ServerName: "a.example", InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	resumes := func(addr string) bool {
		conn, err := tls.Dial("tcp", addr, config)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		return conn.ConnectionState().DidResume
	}
	c.nodes[1].eventually(func() bool {
		config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		return !resumes(addrs[0]) && resumes(addrs[1])
	}, "a session does not resume at the other node")
}
