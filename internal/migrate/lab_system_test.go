//go:build system

package migrate_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// lab runs a file of testdata in a network namespace, either with its own program or translated.
type lab struct {
	*testing.T
	network    *weirtest.Network
	host       *weirtest.Host
	dir        string // replaces /run/lab
	tls        *tls.Config
	translated bool
	seen       []string // what the clients have observed
}

func newLab(t *testing.T, translated bool) *lab {
	l := &lab{T: t, network: weirtest.NewNetwork(t), dir: t.TempDir(), translated: translated}
	l.host = l.network.Host()
	pem := readFile(t, weirtest.CA(t).Server("site.test").BothFile)
	l.write("site.pem", pem)
	l.write("cluster.key", strings.Repeat("a", 44))
	pair, err := tls.X509KeyPair([]byte(pem), []byte(pem))
	l.must(err)
	l.tls = &tls.Config{Certificates: []tls.Certificate{pair}}
	return l
}

func (l *lab) must(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

func (l *lab) path(name string) string { return filepath.Join(l.dir, name) }

func (l *lab) write(name, text string) string {
	l.must(os.WriteFile(l.path(name), []byte(text), 0o700))
	return l.path(name)
}

// original returns a file with checks that change a state quickly, but do not time out on a busy machine.
func (l *lab) original(file string, replacements ...string) string {
	text := regexp.MustCompile(` inter [13]s|timeout check 5s`).ReplaceAllString(readFile(l, "testdata/"+file), "")
	const timing = "default-server inter 2s fastinter 100ms downinter 300ms\ntimeout check 30s\n"
	text = strings.Replace(text, "defaults\n", "defaults\n"+timing, 1)
	return strings.ReplaceAll(strings.NewReplacer(replacements...).Replace(text), "/run/lab", l.dir)
}

// migrate runs weir migrate, which must succeed.
func (l *lab) migrate(args ...string) string {
	var report strings.Builder
	cmd := exec.Command(weirtest.Binary(l), append([]string{"migrate"}, args...)...)
	cmd.Stderr = &report
	output, err := cmd.Output()
	if err != nil {
		l.Fatalf("weir migrate: %v\n%s", err, &report)
	}
	return strings.Replace(string(output), "\nadmin:\n", "\nadmin:\n  address: 127.0.0.1:9901\n", 1)
}

func (l *lab) start(file string, replacements ...string) *weirtest.Process {
	text := l.original(file, replacements...)
	switch {
	case l.translated:
		return l.host.Weir(l.migrate(programOf(file), l.write(file, text))).Process
	case programOf(file) == "haproxy":
		return weirtest.HAProxy(l.host.T(l), text)
	}
	_, stream, _ := strings.Cut(text, "stream {")
	return weirtest.Nginx(l.host.T(l), weirtest.NginxOptions{Stream: strings.TrimSuffix(stream, "}\n")})
}

// expect waits until six clients in a row get just the wanted results, which are sorted and separated by commas.
func (l *lab) expect(want string, client func() string) {
	l.Helper()
	weirtest.Await(l, time.Minute, func() string {
		if got := results(client); got != want {
			return fmt.Sprintf("clients got %q, want %q", got, want)
		}
		return ""
	})
}

// record notes what the next six clients get, for the comparison.
func (l *lab) record(what string, client func() string) {
	l.seen = append(l.seen, what+": "+results(client))
}

func results(client func() string) string {
	var all []string
	for range 6 {
		all = append(all, client())
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), ",")
}

// server responds with its name and the request's URI, unless that is /.
type server struct {
	http.Server
	failing  atomic.Value // the prefix of the paths that get 503
	requests atomic.Int64
}

func (l *lab) serve(host *weirtest.Host, name, address string, layers ...func(net.Listener) net.Listener) *server {
	s := new(server)
	s.ErrorLog = log.New(io.Discard, "", 0)
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.requests.Add(1)
		if prefix, _ := s.failing.Load().(string); prefix != "" && strings.HasPrefix(r.URL.Path, prefix) {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, name+strings.TrimSuffix(r.RequestURI, "/"))
		if r.URL.Path == "/forwarded" {
			fmt.Fprint(w, strings.Join(r.Header["X-Forwarded-For"], ", "), r.Header["X-Forwarded-Proto"])
		}
	})
	listener, err := host.Listen(address)
	l.must(err)
	for _, layer := range layers {
		listener = layer(listener)
	}
	go s.Serve(listener)
	l.Cleanup(func() { s.Close() })
	return s
}

// servers starts s1 to s3 at 127.0.1.1 to 127.0.1.3.
func (l *lab) servers(port int, layers ...func(net.Listener) net.Listener) (all []*server) {
	for i := 1; i <= 3; i++ {
		all = append(all, l.serve(l.host, fmt.Sprint("s", i), fmt.Sprintf("127.0.1.%d:%d", i, port), layers...))
	}
	return all
}

func (l *lab) withTLS(inner net.Listener) net.Listener { return tls.NewListener(inner, l.tls) }

// proxyListener requires version 1 of the PROXY protocol.
type proxyListener struct{ net.Listener }

func withProxyHeader(inner net.Listener) net.Listener { return proxyListener{inner} }

func (p proxyListener) Accept() (net.Conn, error) {
	conn, err := p.Listener.Accept()
	if err == nil {
		var from, to, fromPort, toPort string
		if _, err := fmt.Fscanf(conn, "PROXY TCP4 %s %s %s %s\n", &from, &to, &fromPort, &toPort); err != nil {
			conn.Close()
		}
	}
	return conn, err
}

// request describes a client. It connects to 127.0.0.1, whatever name the URL has.
type request struct {
	url, from string
	header    http.Header
	jar       http.CookieJar
}

func (l *lab) get(url string) func() string { return l.client(request{url: url}) }

// client returns a function that sends a request on a new connection. It returns a server's body, or else the status.
func (l *lab) client(r request) func() string {
	dial := func(_ context.Context, _, address string) (conn net.Conn, err error) {
		if host, port, _ := net.SplitHostPort(address); net.ParseIP(host) == nil {
			address = "127.0.0.1:" + port
		}
		dialer := net.Dialer{Timeout: 10 * time.Second, LocalAddr: &net.TCPAddr{IP: net.ParseIP(r.from)}}
		l.host.Do(func() { conn, err = dialer.Dial("tcp", address) })
		return conn, err
	}
	insecure := &tls.Config{InsecureSkipVerify: true}
	client := &http.Client{
		Transport:     &http.Transport{DialContext: dial, DisableKeepAlives: true, TLSClientConfig: insecure},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Jar:           r.jar,
		Timeout:       30 * time.Second,
	}
	return func() string {
		req, err := http.NewRequest("GET", r.url, nil)
		l.must(err)
		if r.header != nil {
			req.Header = r.header
		}
		response, err := client.Do(req)
		if err != nil {
			return "refused"
		}
		defer response.Body.Close()
		if body, _ := bufio.NewReader(response.Body).ReadString('\n'); fromServer.MatchString(body) {
			return body
		}
		return fmt.Sprint(response.StatusCode, response.Header.Get("Location"))
	}
}

var fromServer = regexp.MustCompile(`^(s|lb)\d`)
