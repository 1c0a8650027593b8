package ingress

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// world is a mock cluster with pods, and the addresses of the proxy in front of it.
type world struct {
	t             *testing.T
	api           *weirtest.Kubernetes
	ca            *weirtest.Authority
	site          *weirtest.Certificate
	clients       map[string]*weirtest.Certificate
	plain, secure string
	names         []string // placeholders and their values
	mirrored      atomic.Int64
	attempts      sync.Map
	created       int
}

type object = map[string]any

// passwordHash is the hash of "word", and password logs ann in with it.
const (
	passwordHash = "{SHA}PLzZCtxLGSqHpiWFC38jHK3fDrM="
	password     = "Authorization: Basic YW5uOndvcmQ="
)

func newWorld(t *testing.T) *world {
	w := &world{t: t, api: weirtest.StartKubernetes(t), ca: weirtest.CA(t)}
	w.plain, w.secure, w.site = weirtest.FreeAddr(t), weirtest.FreeAddr(t), w.ca.Server("*.shop.test")
	w.clients = map[string]*weirtest.Certificate{
		"ann": w.ca.Client("ann"), "bob": w.ca.Client("bob"), "stranger": weirtest.CA(t).Client("ann"),
	}
	w.names = []string{"%PASSWORD", password, "%CA", w.ca.File, "%ANN", w.clients["ann"].BothFile}
	main, other := w.pod("main", nil), w.pod("other", nil)
	w.service("shop/main", main)
	w.service("shop/other", other)
	w.service("shop/both", main, other)
	w.service("shop/empty")
	w.service("bank/other", other)
	w.service("shop/tls", w.pod("tls", &tls.Config{
		Certificates: []tls.Certificate{w.ca.Server("pod.test").TLS}, ClientAuth: tls.RequestClientCert,
	}))
	w.service("shop/login", w.serve("login", nil, login))
	w.serve("mirror", nil, func(http.ResponseWriter, *http.Request) { w.mirrored.Add(1) })
	w.apply("networking.k8s.io/v1", "IngressClass", "/nginx", nil, object{"spec": object{"controller": "k8s.io/ingress-nginx"}})
	w.secret("shop/site", object{"tls.crt": w.read(w.site.CertFile), "tls.key": w.read(w.site.KeyFile)})
	ann := w.clients["ann"]
	w.secret("shop/ca", object{"ca.crt": w.read(w.ca.File), "tls.crt": w.read(ann.CertFile), "tls.key": w.read(ann.KeyFile)})
	w.secret("shop/users", object{"auth": []byte("ann:" + passwordHash)})
	w.secret("shop/map", object{"ann": []byte(passwordHash)})
	w.configMap("shop/headers", object{"X-Shared": "$host"})
	return w
}

func (w *world) read(file string) []byte {
	text, err := os.ReadFile(file)
	if err != nil {
		w.t.Fatal(err)
	}
	return text
}

func (w *world) expand(text string) string { return strings.NewReplacer(w.names...).Replace(text) }

// apply creates an object that is newer than all others.
func (w *world) apply(version, kind, key string, metadata, o object) {
	w.created++
	namespace, name, _ := strings.Cut(key, "/")
	all := object{"name": name, "uid": key, "creationTimestamp": time.Unix(int64(1e9+w.created), 0).UTC()}
	maps.Copy(all, metadata)
	if namespace != "" {
		all["namespace"] = namespace
	}
	o["apiVersion"], o["kind"], o["metadata"] = version, kind, all
	text, err := json.Marshal(o)
	if err != nil {
		w.t.Fatal(err)
	}
	w.api.Apply(w.expand(string(text)))
}

func (w *world) secret(key string, data object) {
	w.apply("v1", "Secret", key, nil, object{"type": "Opaque", "data": data})
}

func (w *world) configMap(key string, data object) {
	w.apply("v1", "ConfigMap", key, nil, object{"data": data})
}

func (w *world) service(key string, ports ...int) { w.serviceFor("TCP", key, ports...) }

func (w *world) serviceFor(protocol, key string, ports ...int) {
	w.apply("v1", "Service", key, nil, object{"spec": object{"ports": []object{{"port": 80, "protocol": protocol}}}})
	labels := object{"labels": object{"kubernetes.io/service-name": filepath.Base(key)}}
	for i, port := range ports {
		w.apply("discovery.k8s.io/v1", "EndpointSlice", fmt.Sprint(key, i), labels, object{
			"addressType": "IPv4", "ports": []object{{"port": port, "protocol": protocol}},
			"endpoints": []object{{"addresses": []string{"127.0.0.1"}}},
		})
	}
}

// serve starts a server, whose address replaces %NAME, and returns its port.
func (w *world) serve(name string, secure *tls.Config, h http.HandlerFunc) int {
	s := httptest.NewUnstartedServer(h)
	s.TLS = secure
	if secure != nil {
		s.StartTLS()
	} else {
		s.Start()
	}
	w.t.Cleanup(s.Close)
	w.names = append(w.names, "%"+strings.ToUpper(name), s.Listener.Addr().String())
	return s.Listener.Addr().(*net.TCPAddr).Port
}

// pod describes each request in its response. The request header Send-NAME sets the response header NAME.
func (w *world) pod(name string, secure *tls.Config) int {
	return w.serve(name, secure, func(out http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		out.Header().Set("Content-Type", "text/html")
		for header, values := range r.Header {
			if header, ok := strings.CutPrefix(header, "Send-"); ok {
				out.Header()[header] = values
			}
		}
		status, _ := strconv.Atoi(cmp.Or(r.Header.Get("X-Code"), r.Header.Get("Status"), "200"))
		count, _ := w.attempts.LoadOrStore(r.Host+r.URL.Path, new(atomic.Int64))
		switch n := count.(*atomic.Int64).Add(1); {
		case r.URL.Path == "/flaky" && n == 1:
			status = 503
		case r.URL.Path == "/reset" && n <= 2:
			panic(http.ErrAbortHandler)
		case r.URL.Path == "/slow" && n == 1:
			<-r.Context().Done()
			return
		}
		out.WriteHeader(status)
		fmt.Fprintf(out, "%s %s\n>Host: %s\n%s", name, r.RequestURI, r.Host, headerLines(">", r.Header))
		if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
			fmt.Fprintln(out, "client", r.TLS.PeerCertificates[0].Subject.CommonName)
		}
	})
}

// login is an authentication server with a login page. Its header Seen has the request header that Show names.
func login(out http.ResponseWriter, r *http.Request) {
	r.Header.Set("Line", r.Method+" "+r.RequestURI)
	out.Header().Set("Seen", r.Header.Get(cmp.Or(r.Header.Get("Show"), "Line")))
	switch status, _ := strconv.Atoi(r.Header.Get("Login-Status")); {
	case status != 0:
		out.WriteHeader(status)
	case r.URL.Query().Has("rd"):
		out.Header().Set("Set-Cookie", "session=1; Path=/; Domain=shop.test")
		http.Redirect(out, r, r.URL.Query().Get("rd"), http.StatusFound)
	case strings.HasSuffix(r.URL.Path, "/auth-request") && // Authelia requires both
		(r.Header.Get("X-Original-URL") == "" || r.Header.Get("X-Original-Method") == ""):
		out.WriteHeader(400)
	case strings.Contains(r.Header.Get("Cookie"), "session="):
		out.Header().Set("Remote-User", "ann")
		out.Header().Set("Set-Cookie", "session=2")
	default:
		out.WriteHeader(401)
	}
}

func headerLines(prefix string, h http.Header) (text string) {
	for name, values := range h {
		for _, value := range values {
			text += prefix + name + ": " + value + "\n"
		}
	}
	return text
}

// start starts weir with the entrypoints web and websecure. config may begin with more entrypoints.
func (w *world) start(config string) *weirtest.WeirProcess {
	config = strings.ReplaceAll(w.expand(config), "%API", strconv.Quote(w.api.URL))
	return weirtest.Weir(w.t, fmt.Sprintf("entryPoints:\n  web: {address: %q}\n  websecure: {address: %q}\n%s\n",
		w.plain, w.secure, config))
}

// transport connects to the proxy, whatever the host.
func (w *world) transport() *http.Transport {
	return &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true, DisableCompression: true,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if strings.HasSuffix(address, ":443") {
				return new(net.Dialer).DialContext(ctx, network, w.secure)
			}
			return new(net.Dialer).DialContext(ctx, network, w.plain)
		},
	}
}

// send sends a request such as "POST /a | Name: value", and returns the lines of the response. The headers Cert, Sni
// and Size select a client certificate, a server name and a body. With Chunked, the body has no length.
func (w *world) send(host, request string) []string {
	parts := strings.Split(w.expand(request), " | ")
	words := append([]string{"GET"}, strings.Fields(parts[0])...)
	method, address := words[len(words)-2], words[len(words)-1]
	if address[0] == '/' {
		address = "http://" + host + address
	}
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, address, nil)
	if err != nil {
		return []string{err.Error()}
	}
	for _, header := range parts[1:] {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Add(name, value)
	}
	if n, _ := strconv.Atoi(r.Header.Get("Size")); n > 0 {
		r.Header.Set("Expect", "100-continue") // a refusal must not race with the body
		r.ContentLength, r.Body = int64(n), io.NopCloser(bytes.NewReader(make([]byte, n)))
	}
	if r.Header.Get("Chunked") != "" {
		r.ContentLength = -1
	}
	t := w.transport()
	t.ExpectContinueTimeout, t.TLSClientConfig.ServerName = time.Minute, r.Header.Get("Sni")
	if c := w.clients[r.Header.Get("Cert")]; c != nil {
		t.TLSClientConfig.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &c.TLS, nil
		}
	}
	return describe(t.RoundTrip(r))
}

func describe(r *http.Response, err error) []string {
	var body []byte
	if err == nil {
		defer r.Body.Close()
		body, err = io.ReadAll(r.Body)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return []string{"hangs"}
	} else if err != nil {
		return []string{"closed", err.Error()}
	}
	text := fmt.Sprintf("%d\n%s%s", r.StatusCode, headerLines("", r.Header), body)
	if r.TLS != nil {
		text += fmt.Sprint("\ncertificate ", r.TLS.PeerCertificates[0].DNSNames)
	}
	return strings.Split(text, "\n")
}

// find returns the first line that matches a pattern, in which one * stands for any text.
func find(lines []string, pattern string) string {
	for _, line := range lines {
		prefix, suffix, open := strings.Cut(pattern, "*")
		if line == pattern || (open && strings.HasPrefix(line, prefix) && strings.HasSuffix(line, suffix)) {
			return line
		}
	}
	return ""
}

// check runs lines such as "/a => 200 | main /a | !Location: *". The exclamation mark forbids a line.
func (w *world) check(t *testing.T, host, checks string) {
	t.Helper()
	for line := range strings.Lines(strings.ReplaceAll(strings.TrimSpace(checks), "HOST", host)) {
		request, want, _ := strings.Cut(strings.TrimSpace(line), " => ")
		got := w.send(host, request)
		for pattern := range strings.SplitSeq(want, " | ") {
			if wanted, forbidden := strings.CutPrefix(pattern, "!"); (find(got, wanted) != "") == forbidden {
				t.Errorf("%s: want %q, got %q", request, pattern, got)
				break
			}
		}
	}
}

// await waits until the response to a request has a line.
func (w *world) await(host, request, pattern string) {
	w.t.Helper()
	weirtest.Eventually(w.t, time.Minute, func() bool { return find(w.send(host, request), pattern) != "" }, pattern)
}
