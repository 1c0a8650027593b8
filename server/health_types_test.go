package server

import (
	"cmp"
	"crypto/md5"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// checkedService returns a configuration with a service of the kind HTTP, TCP or UDP. check has the keys of its health
// check, and more has further keys of its load balancer.
func checkedService(kind, server, check, more string) string {
	entry := "address: '" + server + "'"
	if kind == "HTTP" {
		entry = "url: 'http://" + server + "'"
	}
	return fmt.Sprintf(`entryPoints: { web: { address: "127.0.0.1:0" } }
%s: { services: { app: { loadBalancer: { servers: [ { %s } ], healthCheck: { timeout: 1m, %s }, %s } } } }
`, strings.ToLower(kind), entry, check, more)
}

// expectProbe waits for a probe of the only server, whose error must contain want. With "", the probe must pass.
func (r *running) expectProbe(want string) {
	r.t.Helper()
	r.eventually(func() bool {
		backends := r.topology.View().Backends
		return len(backends) > 0 && backends[0].Checker.Status().Probes > 0
	}, "the server is probed")
	s := r.topology.View().Backends[0].Checker.Status()
	if (s.Err == nil) != (want == "") || !strings.Contains(fmt.Sprint(s.Err), want) {
		r.t.Errorf("got the result %v, want %q", s.Err, want)
	}
}

// serveHealth starts a server that passes HTTP checks, and gRPC checks of the service orders. secure may be nil.
func serveHealth(t *testing.T, secure *tls.Config) (addr, port string) {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); !strings.HasSuffix(string(body), "orders") {
			_, _ = io.WriteString(w, "ready")
			return
		}
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Grpc-Status", "0")
		_, _ = w.Write([]byte{0, 0, 0, 0, 2, 8, 1})
	}))
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetHTTP1(true)
	s.Config.Protocols.SetHTTP2(true)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	if secure == nil {
		s.Start()
	} else {
		s.TLS = secure
		s.TLS.NextProtos = []string{"h2", "http/1.1"}
		s.StartTLS()
	}
	t.Cleanup(s.Close)
	addr = s.Listener.Addr().String()
	_, port, _ = net.SplitHostPort(addr)
	return addr, port
}

// respondWith answers each read from a connection.
func respondWith(response func(request []byte) []byte) weirtest.Behaviour {
	return func(conn net.Conn) {
		for request := make([]byte, 4096); ; {
			n, err := conn.Read(request)
			if err != nil {
				return
			}
			_, _ = conn.Write(response(request[:n]))
		}
	}
}

// TestDocumentedCheckTypes runs each type of check for each kind of service in the manual's table, against a healthy and
// an unhealthy server. The other combinations must be refused.
func TestDocumentedCheckTypes(t *testing.T) {
	t.Parallel()
	always := func(response string) string {
		return weirtest.Serve(t, respondWith(func([]byte) []byte { return []byte(response) })).Addr
	}
	datagrams := func(response func([]byte) []byte) string {
		return weirtest.ServeUDP(t, func(_ netip.AddrPort, d []byte) [][]byte { return [][]byte{response(d)} }).Addr
	}
	dnsResponse := func(flagsAt int) func([]byte) []byte {
		return func(query []byte) []byte {
			query[flagsAt] |= 0x80
			return query
		}
	}
	mongoHeader, _ := binary.Append(nil, binary.LittleEndian, []uint32{38, 0, 0, 2013, 0})
	web, _ := serveHealth(t, nil)
	echo := weirtest.Serve(t, weirtest.Echo).Addr
	secretFile := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secretFile, []byte("shared\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	radiusResponse := func(request []byte) []byte {
		header := []byte{2, request[1], 0, 20}
		sum := md5.Sum(slices.Concat(header, request[4:20], []byte("shared")))
		return append(header, sum[:]...)
	}
	healthy := map[string]struct{ server, keys string }{
		"http":     {web, "expect: ready"},
		"grpc":     {web, "service: orders"},
		"patroni":  {web, "port: PORT"},
		"tcp":      {echo, "send: ping, expect: ping"},
		"tls":      {weirtest.ServeTLS(t, weirtest.CA(t).Server("a.test"), weirtest.Echo).Addr, "steps: [ { send: a }, { expect: a } ]"},
		"udp":      {weirtest.EchoUDP(t).Addr, "steps: [ { send: a, expect: a } ]"},
		"dns UDP":  {datagrams(dnsResponse(2)), "name: a.test"},
		"dns":      {weirtest.Serve(t, respondWith(dnsResponse(4))).Addr, "name: a.test"},
		"tftp":     {datagrams(func([]byte) []byte { return []byte{0, 3, 0, 1} }), "path: boot"},
		"radius":   {datagrams(radiusResponse), "passwordFile: " + secretFile},
		"ntp":      {datagrams(func(d []byte) []byte { return slices.Concat([]byte{0x24, 2, 23: 0}, d[40:], d[32:]) }), ""},
		"stun":     {datagrams(func(d []byte) []byte { return append([]byte{1}, d[1:]...) }), ""},
		"sip":      {datagrams(func(d []byte) []byte { return append([]byte("SIP/2.0 200 OK\r\n"), d...) }), ""},
		"ping":     {echo, ""},
		"postgres": {always("R\x00\x00\x00\x08\x00\x00\x00\x03"), ""},
		"mysql":    {weirtest.Serve(t, weirtest.Greet("\x03\x00\x00\x00\xff\x10\x04")).Addr, ""},
		"redis":    {always("+PONG\r\n"), ""},
		"mongodb":  {always(string(mongoHeader) + "\x00\x11\x00\x00\x00\x08secondary\x00\x01\x00"), ""},
		"command":  {echo, "command: [ sh, -c, 'test 127.0.0.1:$WEIR_SERVER_PORT = " + echo + "' ]"},
	}
	closes := weirtest.Serve(t, func(net.Conn) {}).Addr
	refused := weirtest.RefusedUDP(t)
	unhealthy := map[string]string{
		"udp UDP": refused, "dns UDP": refused, "radius UDP": refused, "ntp UDP": refused, "stun UDP": refused,
		"sip UDP":  refused,
		"tftp UDP": datagrams(func([]byte) []byte { return []byte{0, 5, 0, 1} }),
	}

	manual, err := os.ReadFile("../docs/reference/health-checks.md")
	if err != nil {
		t.Fatal(err)
	}
	var documented []string
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\| ((?:HTTP|TCP|UDP|, )+) \\|").FindAllStringSubmatch(string(manual), -1) {
		checkType, kinds := row[1], row[2]
		documented = append(documented, checkType)
		for _, kind := range []string{"HTTP", "TCP", "UDP"} {
			name := checkType + " " + kind
			t.Run(name, func(t *testing.T) {
				good := cmp.Or(healthy[name], healthy[checkType])
				text := func(server string) string {
					_, port, _ := net.SplitHostPort(server)
					keys := strings.Replace(good.keys, "port: PORT", "port: "+port, 1)
					return checkedService(kind, server, "type: "+checkType+", "+keys, "")
				}
				if !strings.Contains(kinds, kind) {
					if _, err := config.Parse("weir.yaml", []byte(text(good.server))); !strings.Contains(fmt.Sprint(err), "does not fit") {
						t.Errorf("got %v, want an error that the type does not fit", err)
					}
					return
				}
				if checkType == "ping" { // its result depends on privileges; TestRecipeSyslog checks both results
					start(t, text(good.server))
					return
				}
				start(t, text(good.server)).expectProbe("")
				start(t, text(cmp.Or(unhealthy[name], closes))).expectProbe(" ") // any error
			})
		}
	}
	field, _ := reflect.TypeFor[config.HealthCheck]().FieldByName("Type")
	accepted := slices.Sorted(strings.SplitSeq(field.Tag.Get("enum"), "|"))
	slices.Sort(documented)
	if !slices.Equal(documented, accepted) {
		t.Errorf("the manual lists %v, want %v", documented, accepted)
	}
}

// clientTLSKeys returns the keys for trusting a CA, and for presenting a client certificate from it.
func clientTLSKeys(ca *weirtest.Authority) (roots, certificates string) {
	client := ca.Client("weir")
	return "rootCAs: [ " + ca.File + " ]",
		fmt.Sprintf("certificates: [ { certFile: %s, keyFile: %s } ]", client.CertFile, client.KeyFile)
}

func TestTLSOfChecks(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	cert := ca.Server("db.test")
	web, port := serveHealth(t, &tls.Config{
		Certificates: []tls.Certificate{cert.TLS}, ClientCAs: ca.Pool(), ClientAuth: tls.RequireAndVerifyClientCert,
	})
	redis := weirtest.ServeTLS(t, cert, weirtest.Greet("+PONG\r\n")).Addr
	roots, certificates := clientTLSKeys(ca)
	right := "tls: { serverName: db.test, " + roots + ", " + certificates + " }"
	wrong := strings.Replace(right, "db.test", "other.test", 1)
	transport := func(settings string) string { return "serversTransport: { " + settings + " }" }
	for name, tt := range map[string]struct{ kind, server, check, more, want string }{
		"HTTP service":       {"HTTP", web, right, "", ""},
		"UDP service":        {"UDP", web, "type: http, " + right, "", ""},
		"gRPC":               {"TCP", web, "type: grpc, service: orders, " + right, "", ""},
		"wrong body":         {"HTTP", web, "expect: other, " + right, "", "does not contain"},
		"wrong name":         {"HTTP", web, wrong, "", "not other.test"},
		"unknown CA":         {"TCP", web, "tls: { serverName: db.test }", "", "unknown authority"},
		"unverified":         {"HTTP", web, "tls: { insecureSkipVerify: true, " + certificates + " }", "", ""},
		"hostname":           {"HTTP", web, "hostname: db.test, tls: { " + roots + ", " + certificates + " }", "", ""},
		"own settings win":   {"TCP", web, "type: http, " + right, transport(wrong), ""},
		"traffic's port":     {"TCP", web, "type: http, scheme: https", transport(wrong), "not other.test"},
		"another port":       {"TCP", redis, "type: patroni, scheme: https, port: " + port, transport(wrong), ""},
		"another name":       {"TCP", web, "type: http, scheme: https, hostname: a.test", transport(wrong), ""},
		"Redis":              {"TCP", redis, "type: redis, " + right, "", ""},
		"Redis like traffic": {"TCP", redis, "type: redis", transport(right), ""},
	} {
		t.Run(name, func(t *testing.T) {
			start(t, checkedService(tt.kind, tt.server, tt.check, tt.more)).expectProbe(tt.want)
		})
	}
}

func TestAgentSetsWeight(t *testing.T) {
	t.Parallel()
	agent := weirtest.Serve(t, weirtest.Greet("up weight:7\n"))
	r := start(t, checkedService("TCP", agent.Addr, fmt.Sprintf("agent: { port: %d }", agent.AddrPort().Port()), ""))
	r.expectProbe("")
	if got := r.backend(agent.Addr).Weight; got != 700 {
		t.Errorf("got the weight %d, want 700", got)
	}
}
