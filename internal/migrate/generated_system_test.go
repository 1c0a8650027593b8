//go:build system

package migrate_test

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/migrate"
	"github.com/weirlb/weir/internal/migrate/internal/grammar"
	"github.com/weirlb/weir/internal/test/weirtest"
)

const (
	originalIP, translationIP = "127.0.0.2", "127.0.0.3"
	firstPort                 = 1000

	haproxyStart = "global\nmaxconn 400\nmax-spread-checks 100\ntune.bufsize 16384\n" +
		"userlist staff\nuser ada insecure-password secret\n" +
		"defaults\nmode http\ntimeout connect 1m\ntimeout client 1m\ntimeout server 1m\ntimeout check 1m\n"
)

// generator collects sites, each on its own port, for one process of the original and one of weir.
type generator struct {
	*lab
	grammar        grammar.Grammar
	random         *rand.Rand
	program, start string
	sites          []string // @ stands for the listening address
}

func newGenerator(t *testing.T, program, start string, g grammar.Grammar) *generator {
	return &generator{lab: newLab(t, true), grammar: g, random: rand.New(rand.NewPCG(1, 2)), program: program, start: start}
}

var siteNumber = regexp.MustCompile(`([a-z:])%`)

// try adds a site unless its translation reports losses.
func (g *generator) try(template string) error {
	site := siteNumber.ReplaceAllString(template, fmt.Sprint("${1}", firstPort+len(g.sites)))
	site = g.grammar.Expand(g.random, site) + "\n"
	_, losses, err := translate(readers[g.program], strings.ReplaceAll(g.start+site, "@", translationIP))
	g.must(err)
	if len(losses) > 0 {
		return fmt.Errorf("got the losses %v for\n%s", losses, site)
	}
	g.sites = append(g.sites, site)
	return nil
}

func (g *generator) run() {
	at := func(ip string) string { return strings.ReplaceAll(g.start+strings.Join(g.sites, ""), "@", ip) }
	if g.program == "haproxy" {
		weirtest.HAProxy(g.host.T(g), at(originalIP))
	} else {
		weirtest.Nginx(g.host.T(g), weirtest.NginxOptions{Stream: at(originalIP)})
	}
	g.host.Weir(g.translation(g.program, at(translationIP)))
	weirtest.Eventually(g, time.Minute, func() bool {
		conn, err := g.host.Dial(g.Context(), "tcp", fmt.Sprint(originalIP, ":", firstPort+len(g.sites)-1))
		return err == nil && conn.Close() == nil
	}, "the original listens")
}

// translation converts a configuration, which must have no losses.
func (l *lab) translation(program, input string) string {
	host := migrate.LocalHost()
	host.ReadFile = func(name string) ([]byte, error) {
		if name == "input" {
			return []byte(input), nil
		}
		return os.ReadFile(name)
	}
	t := migrate.New(host)
	l.must(readers[program](t))
	for _, loss := range t.Losses() {
		l.Errorf("%v\n%s", loss, strings.Split(input, "\n")[loss.Line-1])
	}
	t.Root.At("admin").Set("address", "127.0.0.1:9901")
	output, err := t.YAML()
	l.must(err)
	return string(output)
}

func (l *lab) listen(address string) net.Listener {
	listener, err := l.host.Listen(address)
	l.must(err)
	l.Cleanup(func() { listener.Close() })
	return listener
}

// describe responds with everything that the server knows about a request.
func describe(w http.ResponseWriter, r *http.Request) {
	peer, _, _ := net.SplitHostPort(r.RemoteAddr)
	if r.TLS != nil {
		peer += " " + r.TLS.ServerName
	}
	r.Header.Del("Connection")
	server := r.Context().Value(http.LocalAddrContextKey)
	w.Header().Set("X-Seen", fmt.Sprintf("%s from %s: %s %s %s %q", server, peer, r.Method, r.Host, r.RequestURI, r.Header))
}

var clients = grammar.Grammar{
	"from":   {"127.0.0.1", "127.0.0.10", "127.0.0.20"},
	"name":   {"", "a.test", "A.test", "b.test", "www.a.test", "b.example"},
	"method": {"GET", "GET", "POST"},
	"path":   {"/", "/a", "/a", "/a/b", "/Admin", "//admin", "/%61", "/%62/c.%6As", "/c/../a", "/bucket/a//b", "/b/c.js"},
	"query":  {"", "", "?x=1", "?x=2&x=1", "?x=", "?x", "?X=1", "?y=2;x=1", "?x=%31", "?x=ab"},
	"host":   {"a.test", "A.test", "a.test:8443", "b.test", "www.a.test", "a.test."},
	"header": {
		"X-A: admin", "X-A: user, admin", `X-A: "user, admin, x"`, "X-A:", "X-A: user", "X-Forwarded-Proto: http",
		"X-Forwarded-For: 10.0.0.1, 192.0.2.1", "X-Forwarded-For: 127.0.0.9", "Cookie: c=2; c=1", "Cookie: c=",
		`Cookie: d="; c=1; "`,
	},
	"login": {"", "Authorization: Basic YWRhOnNlY3JldA==\r\n", "Proxy-Authorization: Basic YTpi\r\n"},
}

// compareRequests sends the same generated requests to each site and its translation.
func (g *generator) compareRequests(count int) {
	server := &http.Server{Handler: http.HandlerFunc(describe), ErrorLog: log.New(io.Discard, "", 0)}
	g.Cleanup(func() { server.Close() })
	go server.Serve(g.listen(":8080"))
	go server.Serve(g.withTLS(g.listen(":8443")))
	g.run()
	forwarded := 0
	for i, site := range g.sites {
		for range count {
			from, name := clients.Expand(g.random, "<from>"), clients.Expand(g.random, "<name>")
			text := clients.Expand(g.random,
				"<method> <path><query> HTTP/1.1\r\nHost: <host>\r\n<header>\r\n<header>\r\n<login>Content-Length: 0\r\n\r\n")
			text = avoidDocumentedDifferences(site, text)
			var secure *tls.Config
			if speaksTLS.MatchString(site) {
				secure = &tls.Config{ServerName: name, InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}}
				secure.NextProtos = []string{"http/1.1"}[:g.random.IntN(2)]
			}
			original := func(text string) string { return g.send(from, fmt.Sprint(originalIP, ":", firstPort+i), secure, text) }
			want := original(text)
			got := g.send(from, fmt.Sprint(translationIP, ":", firstPort+i), secure, text)
			forwarded += strings.Count(want, " from ")
			if got != want && !restrictsOtherReading(text, got, original) {
				g.Errorf("%s\n%q from %s with the server name %q:\ngot  %s\nwant %s", site, text, from, name, got, want)
				break
			}
		}
	}
	g.Logf("%d sites, %d requests each, %d forwarded", len(g.sites), count, forwarded)
	if forwarded < len(g.sites)*count/4 {
		g.Errorf("%d requests reached a server, want at least a quarter", forwarded)
	}
}

// readings has what servers read in the ambiguous paths of the clients.
var readings = map[string]string{
	"//admin": "/admin", "/%61": "/a", "/%62/c.%6As": "/b/c.js", "/c/../a": "/a", "/bucket/a//b": "/bucket/a/b",
}

// restrictsOtherReading reports whether weir has responded to an ambiguous path as the original refuses the path that
// servers read in it. Unlike the original, weir lets no spelling pass a restriction.
func restrictsOtherReading(request, response string, original func(request string) string) bool {
	path, _, _ := strings.Cut(strings.Fields(request)[1], "?")
	reading, ambiguous := readings[path]
	forwarded := strings.Contains(response, " from ")
	return ambiguous && !forwarded && response == original(strings.Replace(request, path, reading, 1))
}

// avoidDocumentedDifferences changes the requests that weir refuses on purpose.
func avoidDocumentedDifferences(site, text string) string {
	if strings.Contains(site, "redirect") || strings.Contains(site, "-path") {
		text = strings.Replace(text, "/../", "/", 1)
	}
	if !strings.Contains(site, "squid") { // only proxies get this header
		text = strings.Replace(text, "Proxy-Authorization", "X-Login", 1)
	}
	if strings.Contains(site, "stats") { // the page is read-only
		text = strings.Replace(text, "POST", "GET", 1)
	}
	return text
}

var speaksTLS = regexp.MustCompile("ssl crt|mode tcp|ssl_preread on")

func (l *lab) send(from, to string, secure *tls.Config, text string) string {
	var conn net.Conn
	var err error
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	l.host.Do(func() { conn, err = dialer.Dial("tcp", to) })
	if err != nil {
		return "refused"
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Minute))
	if secure != nil {
		conn = tls.Client(conn, secure)
	}
	io.WriteString(conn, text)
	r, err := http.ReadResponse(bufio.NewReader(conn), nil)
	switch {
	case err != nil:
		return "refused"
	case r.Header["X-Seen"] != nil:
		return fmt.Sprint(r.Header["X-Seen"], r.Header["X-C"])
	}
	return fmt.Sprint(r.StatusCode, r.Header["Location"], r.Header["X-C"])
}

func TestGeneratedHTTP(t *testing.T) {
	t.Parallel()
	g := newGenerator(t, "haproxy", haproxyStart, grammar.HAProxy())
	site := func(front, back string) string {
		bind := "bind @:%"
		if strings.Contains(front, "ssl_") {
			bind += " ssl crt " + g.path("site.pem") + " alpn http/1.1"
		}
		return "backend one%\nserver s 127.0.1.1:8080\n" + back + "\nbackend two%\nserver s 127.0.1.2:8080\n" +
			"frontend f%\n" + bind + "\ndefault_backend one%\n" + front
	}
	for _, test := range g.grammar["test"] {
		g.must(g.try(site("http-request add-header X-B 1 if "+test+"\nuse_backend two% if "+test, "")))
	}
	for _, lines := range append(g.grammar["rule"], g.grammar["site"]...) {
		g.must(g.try(site(lines, "")))
	}
	for _, lines := range g.grammar["doubtful-site"] {
		g.try(site(lines, ""))
	}
	for range 50 {
		g.try(site("<rule>\n<rule>\nuse_backend two% <condition>", "<rule>\n<rule>"))
	}
	g.must(g.try("defaults\nmode http\nstats auth ada:secret\nlisten f%\nbind @:%\nstats uri /\nstats auth c:d"))
	g.compareRequests(30)
}

// TestHostOverHTTP2 covers requests that have an authority instead of a Host header.
func TestHostOverHTTP2(t *testing.T) {
	t.Parallel()
	g := newGenerator(t, "haproxy", haproxyStart, nil)
	g.must(g.try("backend two\nhttp-request return status 202\nfrontend f\nbind @:% ssl alpn h2 crt " + g.path("site.pem") +
		"\nhttp-request deny if { hdr(host) a.test }\nuse_backend two if { hdr(host) b.test }"))
	g.run()
	transport := &http.Transport{
		DialContext: g.host.Dial, ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
	}
	defer transport.CloseIdleConnections()
	for host, want := range map[string]int{"a.test": 403, "a.test:443": 403, "a.test:80": 503, "b.test": 202} {
		for _, ip := range []string{originalIP, translationIP} {
			r, err := http.NewRequest("GET", fmt.Sprint("https://", ip, ":", firstPort), nil)
			g.must(err)
			r.Host = host
			response, err := transport.RoundTrip(r)
			g.must(err)
			response.Body.Close()
			if response.StatusCode != want || response.ProtoMajor != 2 {
				t.Errorf("%s at %s: got %s %d, want HTTP/2.0 %d", host, ip, response.Proto, response.StatusCode, want)
			}
		}
	}
}

func TestGeneratedTCP(t *testing.T) {
	t.Parallel()
	g := newGenerator(t, "haproxy", haproxyStart, grammar.HAProxy())
	for _, test := range g.grammar["tcp-test"] {
		for _, rule := range g.grammar["tcp-rule"] {
			// The first rule makes HAProxy wait for the handshake.
			g.must(g.try("backend two%\nmode tcp\nserver s 127.0.1.2:8443\nlisten f%\nmode tcp\nbind @:%\n" +
				"tcp-request inspect-delay 1m\ntcp-request content accept if { req.ssl_sni -i never.test }\n" +
				rule + "\nuse_backend two% if " + test + "\nserver s 127.0.1.1:8443"))
		}
	}
	g.compareRequests(12)
}

func TestGeneratedNginx(t *testing.T) {
	t.Parallel()
	const pool = "upstream pool { server 127.0.1.1:8443 down; server 127.0.1.2:8443 backup; server 127.0.1.3:8443; }\n"
	g := newGenerator(t, "nginx", pool, grammar.Nginx())
	for _, variable := range g.grammar["variable"] {
		for _, setting := range g.grammar["setting"] {
			g.must(g.try(variable + "\nserver { listen @:%; ssl_preread on; proxy_pass $to%; " + setting + " }"))
		}
	}
	g.compareRequests(12)
}
