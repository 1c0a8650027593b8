//go:build system

package clustertest

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

const (
	webPort    = 5080 // for the CA
	securePort = 5443
	caPort     = 5900

	certificateCount = 10

	// failoverTimeout is the time limit for all certificates after the node that orders has been killed.
	failoverTimeout = soon + failureTime
)

// ordersCertificates: the nodes get ten certificates from a CA, which asks a random node each time. The one that orders is killed while
// the CA looks at a challenge, and another goes on. A node that joins later has all certificates as soon as it is ready.
func ordersCertificates(c *testCluster) {
	dns := weirtest.Knot(c.t, weirtest.DNSZone{Origin: "example.test", Records: "* A 127.0.0.1"})
	ca := weirtest.StartPebble(c.t, weirtest.PebbleOptions{DNS: dns.Addr})
	toCA := c.servers.Serve(caPort, func(conn net.Conn) {
		relay(conn, func() (net.Conn, error) { return net.Dial("tcp", strings.Split(ca.Directory, "/")[2]) })
	})

	var mu sync.Mutex
	able, asked, goOn := slices.Clone(c.nodes), make(chan struct{}), make(chan struct{})
	var first sync.Once
	chance := random.New(c.t)
	weirtest.ServeAt(c.t, fmt.Sprintf("127.0.0.1:%d", ca.HTTPPort), func(conn net.Conn) {
		first.Do(func() { close(asked) })
		<-goOn
		mu.Lock()
		b := able[chance.IntN(len(able))]
		mu.Unlock()
		relay(conn, func() (net.Conn, error) {
			return c.client.Dial(c.t.Context(), "tcp", fmt.Sprintf("%s:%d", b.host.Addr, webPort))
		})
	})

	config := func(b *balancer) string {
		var routers strings.Builder
		for i := range certificateCount {
			fmt.Fprintf(&routers, "    r%d: { entryPoints: [ secure ], rule: \"Host(`n%d.example.test`)\", service: app, tls: { certResolver: le } }\n", i, i)
		}
		entrypoints := fmt.Sprintf("entryPoints: { web: { address: \"%s:%d\" }, secure: { address: \"%[1]s:%[3]d\" }, ", b.host.Addr, webPort, securePort)
		return strings.Replace(c.config(b, rightKey), "entryPoints: { ", entrypoints, 1) + fmt.Sprintf(`
certificatesResolvers:
  le: { acme: { caServer: "https://%s/dir", caServerName: 127.0.0.1, caCertificates: [ %q ], storage: %q, httpChallenge: { entryPoint: web } } }
http:
  routers:
%s
  services: { app: { loadBalancer: { servers: [ { url: "http://%s" } ] } } }
`, toCA.Addr, ca.CAFile, filepath.Join(c.dir, b.name+"-certificates"), routers.String(), c.backends[0].Addr)
	}
	for _, b := range c.nodes {
		b.Reload(config(b))
	}

	select {
	case <-asked:
	case <-time.After(failoverTimeout):
		c.t.Fatal("the CA has not been told to look at a challenge")
	}
	i := slices.IndexFunc(c.nodes, func(b *balancer) bool { return strings.Contains(b.Log(), "this node orders") })
	if i < 0 {
		c.t.Fatal("no node says that it orders")
	}
	killed := c.nodes[i]
	killed.Kill()
	mu.Lock()
	able = slices.Delete(able, i, i+1)
	mu.Unlock()
	close(goOn)
	began := time.Now()
	weirtest.Await(c.t, failoverTimeout, func() string { return lackCertificates(able) })
	c.t.Logf("all certificates are there %v after the node that ordered was killed", time.Since(began).Round(time.Millisecond))
	if n := strings.Count(ca.Log(), "Issued certificate"); n != certificateCount {
		c.t.Errorf("the CA has issued %d certificates for %d names", n, certificateCount)
	}
	// Orders that the killed node was just placing, beside the one that the CA looked at, are placed again.
	if n := strings.Count(ca.Log(), "Added order"); n > certificateCount+3 {
		c.t.Errorf("the CA has got %d orders for %d names", n, certificateCount)
	}

	late := &balancer{t: c.t, name: fmt.Sprintf("lb-%d", len(c.nodes)+1), host: c.network.Host()}
	c.nodes = append(c.nodes, late)
	late.WeirProcess = late.host.PrepareWeir(0, config(late))
	began = time.Now()
	startAll(late, killed)
	c.t.Logf("a new node and the killed one are ready after %v", time.Since(began).Round(time.Millisecond))
	if lacks := lackCertificates([]*balancer{late, killed}); lacks != "" {
		c.t.Error("ready, but " + lacks)
	}
	for _, b := range c.nodes {
		conn, err := c.client.Dial(c.t.Context(), "tcp", fmt.Sprintf("%s:%d", b.host.Addr, securePort))
		if err != nil {
			c.t.Fatal(err)
		}
		client := tls.Client(conn, &tls.Config{ServerName: "n7.example.test", InsecureSkipVerify: true})
		if err := client.HandshakeContext(c.t.Context()); err != nil {
			c.t.Errorf("%s: %v", b.name, err)
		} else if got := client.ConnectionState().PeerCertificates[0]; got.VerifyHostname("n7.example.test") != nil {
			c.t.Errorf("%s shows the certificate of %v", b.name, got.DNSNames)
		}
		_ = conn.Close()
	}
}

// lackCertificates says which of some nodes lacks certificates, "" if none does.
func lackCertificates(nodes []*balancer) string {
	for _, b := range nodes {
		var all []struct {
			Resolver string
			NotAfter time.Time
		}
		b.JSON("/api/v1/certificates", &all)
		n := 0
		for _, c := range all {
			if c.Resolver == "le" && !c.NotAfter.IsZero() {
				n++
			}
		}
		if n != certificateCount {
			return fmt.Sprintf("%s has %d certificates of %d", b.name, n, certificateCount)
		}
	}
	return ""
}

// relay passes bytes between a connection and the one that dial makes, until either ends.
func relay(conn net.Conn, dial func() (net.Conn, error)) {
	to, err := dial()
	if err != nil {
		return
	}
	defer to.Close()
	go func() {
		_, _ = io.Copy(to, conn)
		_ = to.(*net.TCPConn).CloseWrite()
	}()
	_, _ = io.Copy(conn, to)
}
