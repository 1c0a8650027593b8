package plan

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

func TestTCPCheckUsesTheTLSOfTraffic(t *testing.T) {
	greet, certificate := weirtest.Greet("* OK ready\r\n"), weirtest.CA(t).Server("mail.test")
	for name, tt := range map[string]struct {
		server          *weirtest.Backend
		expect          string
		trusted, passes bool
		connections     int
	}{
		"wrong certificate": {weirtest.ServeTLS(t, certificate, greet), "", false, false, 2},
		"greeting in TLS":   {weirtest.ServeTLS(t, certificate, greet), "* OK", true, true, 2},
		"STARTTLS":          {weirtest.Serve(t, greet), "* OK", false, true, 3},
	} {
		check := &HealthCheck{Kind: "tcp", Params: health.Params{Exchange: health.SendExpect{Expect: []byte(tt.expect)}}}
		check.inheritTLS(&config.HealthCheck{Type: "tcp"}, &ClientTLS{insecure: tt.trusted})
		p, err := check.NewProber(upstream.Endpoint{}, health.RoleCheck{})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		for range 2 {
			if err := p.Probe(ctx, tt.server.AddrPort()); (err == nil) != tt.passes {
				t.Errorf("%s: got the error %v, want a pass: %t", name, err, tt.passes)
			}
		}
		cancel()
		if got := tt.server.Accepted(); got != tt.connections {
			t.Errorf("%s: got %d connections, want %d", name, got, tt.connections)
		}
	}
}

func TestTCPCheckBeginsLikeTraffic(t *testing.T) {
	greet, certificate := weirtest.Greet("SSH ready\r\n"), weirtest.CA(t).Server("mail.test")
	plain, secure := weirtest.Serve(t, greet), weirtest.ServeTLS(t, certificate, greet)
	postgres := func(awaitsRest bool) *weirtest.Backend {
		return weirtest.Serve(t, func(conn net.Conn) {
			var request [8]byte
			if _, err := io.ReadFull(conn, request[:]); err == nil && request[0] == 0 {
				_, _ = conn.Write([]byte("S"))
				_ = tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{certificate.TLS}}).Handshake()
			} else if awaitsRest {
				_, _ = io.Copy(io.Discard, conn)
			}
		})
	}
	for name, tt := range map[string]struct {
		entrypoints, keys string
		port              int // of another server
		server            *weirtest.Backend
		passes            bool
	}{
		"TLS":                    {"direct", "", 1, secure, true},
		"plaintext for TLS":      {"direct", "", 1, plain, false},
		"PostgreSQL":             {"direct", "", 1, postgres(false), true},
		"silent pooler":          {"direct", "", 1, postgres(true), true},
		"MySQL":                  {"direct", "", 3306, plain, true},
		"STARTTLS":               {"ldap", "", 1, plain, true},
		"STARTTLS with expect":   {"ldap", "expect: ready", 1, plain, true},
		"TLS for STARTTLS":       {"ldap", "", 1, secure, false},
		"TLS for STARTTLS steps": {"ldap", "send: hello, expect: ready", 1, secure, false},
		"both with TLS":          {"direct, ldap", "", 1, secure, true},
		"both with plaintext":    {"direct, ldap", "", 1, plain, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pool := planOf(t, fmt.Sprintf(`
entryPoints: { direct: { address: ":636" }, ldap: { address: ":389", protocol: ldap } }
tcp:
  routers: { r: { entryPoints: [%s], rule: 'HostSNI("*")', tls: {}, service: outer } }
  services:
    outer: { weighted: { services: [{ name: inner }] } }
    inner:
      loadBalancer:
        servers: [{ address: "127.0.0.1:%d" }]
        serversTransport: { tls: { insecureSkipVerify: true } }
        healthCheck: { type: tcp, %s }
`, tt.entrypoints, tt.port, tt.keys)).Pool(TCP.Key("inner"))
			p, err := pool.CheckFor(pool.Recognize(pool.Endpoints)).NewProber(upstream.Endpoint{}, health.RoleCheck{})
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 6*time.Second)
			defer cancel()
			for range 2 {
				if err := p.Probe(ctx, tt.server.AddrPort()); (err == nil) != tt.passes {
					t.Errorf("got the error %v, want a pass: %t", err, tt.passes)
				}
			}
		})
	}
}
