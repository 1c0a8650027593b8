//go:build system && !race

package clustertest

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"regexp"
	"slices"
)

func init() {
	dimensions["offload"] = drawOffload
	dimensions["plain-offload"] = drawPlainOffload
}

// drawOffload routes the stand-ins' connections by SNI and offloads them. They must keep the relay's guarantees.
func drawOffload(c *tier, _ *rand.Rand) *feature {
	if !c.relays() {
		return nil
	}
	var services []*service
	return expectOffloads(c, &feature{
		start: func() {
			addChecksums(c)
			services = []*service{c.app}
			if c.database == "standIn" {
				services = append(services, c.db)
			}
			for _, s := range services {
				s.protocol.login = sendClientHello("tier.test")
			}
		},
		configureNode: func(_ *node, cfg object) {
			for _, s := range services {
				section(cfg, "entryPoints", s.name)["forwarding"] = "kernel"
				router := section(cfg, "tcp", "routers", s.name)
				router["rule"], router["tls"] = "HostSNI(`tier.test`)", object{"passthrough": true}
			}
		},
	})
}

// drawPlainOffload offloads all TCP services without TLS, behind a middleware. Real databases add servers that speak
// first, and logins that weir reads.
func drawPlainOffload(c *tier, _ *rand.Rand) *feature {
	if !c.relays() || c.uses("offload") {
		return nil
	}
	return expectOffloads(c, &feature{
		start: func() { addChecksums(c) },
		configureNode: func(_ *node, cfg object) {
			for _, s := range c.services() {
				if s.network == "tcp" {
					section(cfg, "entryPoints", s.name)["forwarding"] = "offload"
					addMiddleware(cfg, s, "limit", object{"inFlightConn": object{"amount": 10_000}})
				}
			}
		},
	})
}

// expectOffloads adds the check that some node has offloaded a connection.
func expectOffloads(c *tier, f *feature) *feature {
	used := false
	f.unsettled = func() (guarantee, problem string) {
		used = used || slices.ContainsFunc(c.nodes, hasOffloaded) // a restart resets the counter
		return "", ""
	}
	f.check = func() {
		if !used && !slices.ContainsFunc(c.nodes, hasOffloaded) {
			c.Error("no node has offloaded a connection")
		}
	}
	return f
}

// sendClientHello returns a login that sends a ClientHello, which a stand-in takes for unknown commands.
func sendClientHello(name string) func(*session) error {
	a, b := net.Pipe()
	defer b.Close()
	go tls.Client(a, &tls.Config{ServerName: name, CurvePreferences: []tls.CurveID{tls.X25519}}).Handshake()
	hello := make([]byte, 4096)
	n, _ := b.Read(hello)
	hello = append(bytes.ReplaceAll(hello[:n], []byte("\n*"), []byte("\n.")), "\nPING\r\n"...) // * begins an array
	return func(s *session) error {
		_, err := s.Write(hello)
		for line := ""; err == nil && line != "+PONG\r\n"; {
			line, err = s.r.ReadString('\n')
		}
		return err
	}
}

var offloadedSome = regexp.MustCompile(`\nweir_offload_connections_total [1-9]`)

func hasOffloaded(n *node) bool { return offloadedSome.Match(n.metrics()) }

// metrics returns the node's metrics as text, or nil if it does not respond.
func (n *node) metrics() []byte {
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", n.socket()) }
	client := http.Client{Timeout: soon, Transport: &http.Transport{DisableKeepAlives: true, DialContext: dial}}
	resp, err := client.Get("http://localhost/metrics")
	if err != nil {
		return nil
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return text
}
