package l4

import (
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/upstream"
)

func withLength(body string) string {
	return string(binary.BigEndian.AppendUint32(nil, uint32(4+len(body)))) + body
}

func startupOf(user, database string) string {
	return withLength("\x00\x03\x00\x00user\x00" + user + "\x00database\x00" + database + "\x00\x00")
}

// startupRoutes has three routes. Each server reports its name when it has read a message, sends the name and closes.
type startupRoutes struct {
	postgresTestServer
	routes  []*Route
	reached cancelled
}

var postgresModes = []string{"plain", "after SSLRequest", "direct TLS"}

func newStartupRoutes(t *testing.T, mode string) *startupRoutes {
	s := &startupRoutes{reached: make(cancelled, 10)}
	s.testServer, s.ca = newTestServer(t, 0), weirtest.CA(t)
	config := &tls.Config{Certificates: []tls.Certificate{s.ca.Server("db.test").TLS}}
	for i, text := range []string{
		"PostgresDatabase(`orders`) && !PostgresUser(`reports`)", "PostgresUser(`reports`)", "HostSNI(`*`)",
	} {
		r := routeOf(t, string(rune('a'+i)), text, 9-i, NoTLS)
		if mode != "plain" {
			r.TLS, r.Config = Terminate, config
		}
		r.Service, _ = s.pool(upstream.Options{}, weirtest.Serve(t, func(conn net.Conn) {
			var size uint32
			_ = binary.Read(conn, binary.BigEndian, &size)
			_, _ = io.CopyN(io.Discard, conn, int64(size)-4)
			s.reached <- r.Name
			_, _ = io.WriteString(conn, r.Name)
		}).Addr)
		s.routes = append(s.routes, r)
	}
	return s
}

// connect opens an entrypoint, and returns a connection on which the startup message is due.
func (s *startupRoutes) connect(t *testing.T, mode string) net.Conn {
	_, addr := s.open(EntrypointOptions{SniffTimeout: patience}, mustTable(t, s.routes...))
	conn := dial(t, addr)
	if mode == "direct TLS" {
		return s.startTLS(conn, "db.test", "postgresql")
	}
	send(t, conn, gssRequest)
	expect(t, conn, "N")
	send(t, conn, sslRequest)
	if mode == "plain" {
		expect(t, conn, "N")
		return conn
	}
	expect(t, conn, "S")
	return s.startTLS(conn, "db.test")
}

func TestRoutingByStartupMessage(t *testing.T) {
	for _, mode := range postgresModes {
		t.Run(mode, func(t *testing.T) {
			s := newStartupRoutes(t, mode)
			// No session has passed yet, as on another node. The key has the length of protocol 3.2.
			conn := s.connect(t, mode)
			send(t, conn, withLength(cancelRequest[4:12]+strings.Repeat("k", 32)))
			expectGone(t, conn)
			s.reached.want(t, "a", "b", "c")
			for _, tt := range [][3]string{{"shop", "orders", "a"}, {"reports", "orders", "b"}, {"shop", "Orders", "c"}} {
				conn := s.connect(t, mode)
				for _, b := range []byte(startupOf(tt[0], tt[1])) {
					send(t, conn, string(b))
				}
				expect(t, conn, tt[2])
			}
		})
	}
}

// A client must not reach the catch-all route without showing its user and database.
func TestStartupMessageCannotBeAvoided(t *testing.T) {
	for _, mode := range postgresModes {
		s := newStartupRoutes(t, mode)
		for _, message := range []string{
			startUp[:10], withLength("\x00\x02\x00\x00orders\x00"), startupOf("", "orders"), sslRequest + startUp,
			startupOf("reports", strings.Repeat("x", 9970)), "text",
		} {
			conn := s.connect(t, mode)
			_, _ = io.WriteString(conn, message) // weir may reset the connection after the first bytes
			_ = conn.(interface{ CloseWrite() error }).CloseWrite()
			expectGone(t, conn)
			s.reached.want(t)
		}
	}
	s := newStartupRoutes(t, "plain")
	_, _ = io.WriteString(s.connect(t, "direct TLS"), startUp)
	s.wantReason(accesslog.NoRoute)

	s = newStartupRoutes(t, "plain")
	_, addr := s.open(EntrypointOptions{SniffTimeout: time.Millisecond}, mustTable(t, s.routes...))
	expectGone(t, dial(t, addr))
	s.wantReason(accesslog.SniffTimeout)
}

func TestStartupRouteKeepsItsRestrictions(t *testing.T) {
	s := newStartupRoutes(t, "direct TLS")
	s.routes[0].Middlewares = []Middleware{NewIPAllowList(nil)}
	s.routes[1].Config = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	s.routes[2].TLS = Passthrough
	for user, want := range map[string][]byte{"orders": nil, "reports": peek.PostgresNoRoute, "x": peek.PostgresNoRoute} {
		conn := s.connect(t, "direct TLS")
		send(t, conn, startupOf(user, ""))
		if got, _ := io.ReadAll(conn); string(got) != string(want) {
			t.Errorf("user %s: response %q, want %q", user, got, want)
		}
	}
	s.reached.want(t)
}
