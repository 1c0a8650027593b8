package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// holdCluster runs a cluster of three nodes with one HTTP service, and returns their admin and web addresses.
func holdCluster(t *testing.T, server string) (admins, webs []string) {
	t.Helper()
	free, err := freeAddresses(9)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	var files []string
	for i := range 3 {
		own := free[3*i:]
		admins, webs = append(admins, own[0]), append(webs, own[1])
		text := fmt.Sprintf(`admin: { address: "%s" }
engine: { loops: 1 }
cluster: { name: hold, node: lb-%d, bind: "%s", join: [ "%s", "%s", "%s" ] }
entryPoints: { web: { address: "%s" } }
http:
  routers: { web: { rule: "PathPrefix(`+"`/`"+`)", service: shop } }
  services: { shop: { loadBalancer: { servers: [ { url: "http://%s" } ] } } }
`, own[0], i+1, own[2], free[2], free[5], free[8], own[1], server)
		file := filepath.Join(dir, fmt.Sprintf("lb-%d.yaml", i+1))
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	startNodes(t, files...)
	for _, addr := range admins {
		client, err := admin.NewClient(addr)
		if err != nil {
			t.Fatal(err)
		}
		awaitMembers(t, 3, func() []admin.Member { all, _ := client.Members(t.Context()); return all })
	}
	return admins, webs
}

// awaitMembers waits until a node of a cluster knows that n members are alive, itself included.
func awaitMembers(t *testing.T, n int, members func() []admin.Member) {
	t.Helper()
	weirtest.Eventually(t, time.Minute, func() bool {
		alive := 0
		for _, m := range members() {
			if m.State == "alive" {
				alive++
			}
		}
		return alive == n
	}, fmt.Sprintf("a node knows of %d members that are alive", n))
}

// startNodes runs a weir for each configuration file until the test ends.
func startNodes(t *testing.T, files ...string) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	up, done := make(chan struct{}), make(chan error, 1)
	go func() {
		done <- runNodes(ctx, files, t.Output(), func(ctx context.Context) error {
			close(up)
			<-ctx.Done()
			return nil
		})
	}()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	select {
	case <-up:
	case err := <-done:
		done <- nil
		t.Fatalf("weir does not start: %v", err)
	}
}

// holdServer runs an HTTP server and returns its address.
func holdServer(t *testing.T, h http.Handler) string {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// TestHoldCluster holds a service through one node while another one has a request under way: the command returns when that has ended,
// requests to a third node wait, and a release through that lets them in.
func TestHoldCluster(t *testing.T) {
	arrived, finish := make(chan string, 10), make(chan struct{})
	server := holdServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		arrived <- r.URL.Path
		if r.URL.Path == "/slow" {
			<-finish
		}
		_, _ = io.WriteString(w, "ok")
	}))
	admins, webs := holdCluster(t, server)
	status := make(chan string, 2)
	request := func(url string) {
		resp, err := http.Get(url)
		if err != nil {
			status <- err.Error()
			return
		}
		resp.Body.Close()
		status <- resp.Status
	}
	go request("http://" + webs[1] + "/slow")
	<-arrived
	type result struct {
		code        int
		out, failed string
	}
	held := make(chan result, 1)
	go func() {
		code, out, failed := weir("hold", "shop", "--admin", admins[0])
		held <- result{code, out, failed}
	}()
	third, err := admin.NewClient(admins[2])
	if err != nil {
		t.Fatal(err)
	}
	waiting := func(n int64) func() bool {
		return func() bool {
			all, err := third.Holds(t.Context())
			return err == nil && len(all) == 1 && len(all[0].Nodes) == 3 && all[0].Waiting == n && openAt(&all[0]) == "1 at lb-2"
		}
	}
	weirtest.Eventually(t, time.Minute, waiting(0), "the third node holds the service and knows of the request at the second")
	go request("http://" + webs[2] + "/new")
	weirtest.Eventually(t, time.Minute, waiting(1), "the new request waits")
	select {
	case r := <-held:
		t.Fatalf("the command has returned during a request: %+v", r)
	case path := <-arrived:
		t.Fatalf("%s has reached the server", path)
	default:
	}
	close(finish)
	if r := <-held; r.code != exitOK || !strings.Contains(r.out, "acked 3/3") || !strings.Contains(r.out, "nothing is under way") {
		t.Errorf("weir hold: %+v", r)
	}
	if got := <-status; got != "200 OK" {
		t.Errorf("the request under way got %s", got)
	}
	if code, out, failed := weir("release", "shop", "--admin", admins[2]); code != exitOK || !strings.Contains(out, "released shop (acked 3/3)") {
		t.Errorf("weir release: %d %s%s", code, out, failed)
	}
	if got := <-status; got != "200 OK" {
		t.Errorf("the held request got %s", got)
	}
}

// TestHoldEndsByItself holds a service with a request that outlasts it: the command fails, and new requests are served.
func TestHoldEndsByItself(t *testing.T) {
	arrived, finish := make(chan struct{}, 10), make(chan struct{})
	server := holdServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		arrived <- struct{}{}
		if r.URL.Path == "/slow" {
			<-finish
		}
	}))
	defer close(finish)
	admins, webs := holdCluster(t, server)
	go func() { _, _ = http.Get("http://" + webs[0] + "/slow") }() //nolint:bodyclose // there is none
	<-arrived
	code, _, failed := weir("hold", "shop", "--for", "300ms", "--admin", admins[0])
	if code != exitFailure || !strings.Contains(failed, "still under way: 1 at lb-1") {
		t.Errorf("weir hold: %d %s", code, failed)
	}
	for _, web := range webs {
		resp, err := http.Get("http://" + web + "/")
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != 200 {
			t.Errorf("after the hold: %s", resp.Status)
		}
	}
}

// TestOnDemandStartsTheServer connects twenty clients to a service whose server sleeps. One request starts it, and all are served.
func TestOnDemandStartsTheServer(t *testing.T) {
	free, err := freeAddresses(2)
	if err != nil {
		t.Fatal(err)
	}
	var asked atomic.Int32
	hook := holdServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		asked.Add(1)
		weirtest.ServeAt(t, free[1], weirtest.WhoWhenAsked("awake"))
	}))
	file := filepath.Join(t.TempDir(), "weir.yaml")
	text := fmt.Sprintf(`
entryPoints: { game: { address: "%s" } }
tcp:
  routers: { game: { rule: "HostSNI(`+"`*`"+`)", service: game } }
  services: { game: { loadBalancer: { servers: [ { address: "%s" } ], holdFor: 30s, onDemand: { url: "http://%s" } } } }
`, free[0], free[1], hook)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	startNodes(t, file)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := together(20, func() error { return lineClient(free[0])(ctx) }); err != nil || asked.Load() != 1 {
		t.Errorf("%v; the hook was asked %d times", err, asked.Load())
	}
}

// together runs a client n times at once and returns their errors.
func together(n int, client func() error) error {
	results := make(chan error, n)
	for range n {
		go func() { results <- client() }()
	}
	var failed error
	for range n {
		failed = errors.Join(failed, <-results)
	}
	return failed
}

// webNode runs a weir with one HTTP service, whose load balancer has further keys, and returns its web and admin addresses and its
// configuration file.
func webNode(t *testing.T, server, keys string) (web, control, file string) {
	t.Helper()
	free, err := freeAddresses(2)
	if err != nil {
		t.Fatal(err)
	}
	file = filepath.Join(t.TempDir(), "weir.yaml")
	text := fmt.Sprintf(`admin: { address: "%s" }
entryPoints: { web: { address: "%s" } }
http:
  routers: { web: { rule: "PathPrefix(`+"`/`"+`)", service: shop } }
  services: { shop: { loadBalancer: { servers: [ { url: "http://%s" } ], %s } } }
`, free[1], free[0], server, keys)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	startNodes(t, file)
	return free[0], free[1], file
}

// serveAt runs an HTTP server at an address until the test ends.
func serveAt(t *testing.T, addr string, h http.HandlerFunc) {
	t.Helper()
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewUnstartedServer(h)
	s.Listener.Close()
	s.Listener = ln
	s.Start()
	t.Cleanup(s.Close)
}

// waitForHeld waits until n requests or connections wait at a node.
func waitForHeld(t *testing.T, control string, n int64) {
	t.Helper()
	client, err := admin.NewClient(control)
	if err != nil {
		t.Fatal(err)
	}
	weirtest.Eventually(t, time.Minute, func() bool {
		services, err := client.Services(t.Context())
		return err == nil && len(services) == 1 && services[0].Waiting == n
	}, fmt.Sprintf("%d clients wait", n))
}

// replaceWhileHeld lets ten clients wait, and replaces the server by a reload. result gets their errors.
func replaceWhileHeld(t *testing.T, client loadClient, control, file, before, after string) (result chan error) {
	t.Helper()
	result = make(chan error, 1)
	go func() { result <- together(10, func() error { return client(t.Context()) }) }()
	waitForHeld(t, control, 10)
	text, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, bytes.ReplaceAll(text, []byte(before), []byte(after)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if code, out, failed := weir("reload", "--admin", control); code != exitOK {
		t.Fatalf("weir reload: %d %s%s", code, out, failed)
	}
	return result
}

// TestHeldClientsGetTheNewServer replaces the only server of a held service by a reload, as in a move of a database: all that wait, and
// those that come later, get the new one.
func TestHeldClientsGetTheNewServer(t *testing.T) {
	before := holdServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGone) }))
	after := holdServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	web, control, file := webNode(t, before, "")
	if code, out, failed := weir("hold", "shop", "--admin", control); code != exitOK {
		t.Fatalf("weir hold: %d %s%s", code, out, failed)
	}
	client := webClient("http://" + web + "/")
	result := replaceWhileHeld(t, client, control, file, before, after)
	waitForHeld(t, control, 10)
	if code, out, failed := weir("release", "shop", "--admin", control); code != exitOK {
		t.Fatalf("weir release: %d %s%s", code, out, failed)
	}
	if err := errors.Join(<-result, client(t.Context())); err != nil {
		t.Error(err)
	}
}

// TestWaitingClientsGetTheNewServer replaces a server that is down by a reload, while clients wait for it.
func TestWaitingClientsGetTheNewServer(t *testing.T) {
	before, after := weirtest.Refused(t), holdServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	web, control, file := webNode(t, before, "holdFor: 1m")
	client := webClient("http://" + web + "/")
	result := replaceWhileHeld(t, client, control, file, before, after)
	if err := <-result; err != nil {
		t.Error(err)
	}
}

// TestHeldClientsWaitForTheHealthCheck starts a server that accepts connections before it is ready. Requests that wait must not reach it
// until it passes its health check, and then all of them are served.
func TestHeldClientsWaitForTheHealthCheck(t *testing.T) {
	free, err := freeAddresses(1)
	if err != nil {
		t.Fatal(err)
	}
	web, control, _ := webNode(t, free[0], "holdFor: 1m, healthCheck: { path: /health, interval: 1s }")
	client, result := webClient("http://"+web+"/"), make(chan error, 1)
	go func() { result <- together(300, func() error { return client(t.Context()) }) }()
	waitForHeld(t, control, 300)
	var ready atomic.Bool
	var checks atomic.Int32
	serveAt(t, free[0], func(w http.ResponseWriter, r *http.Request) {
		if checks.Add(1); !ready.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	weirtest.Eventually(t, time.Minute, func() bool { return checks.Load() > 5 }, "the server is checked while it starts")
	waitForHeld(t, control, 300)
	ready.Store(true)
	if err := <-result; err != nil {
		t.Error(err)
	}
}

// TestHeldPostArrivesOnce sends requests with a body to a server that is not there yet.
func TestHeldPostArrivesOnce(t *testing.T) {
	free, err := freeAddresses(1)
	if err != nil {
		t.Fatal(err)
	}
	web, control, _ := webNode(t, free[0], "holdFor: 1m")
	body := strings.Repeat("x", 1<<20)
	result := make(chan error, 1)
	go func() {
		result <- together(5, func() error {
			resp, err := http.Post("http://"+web+"/", "text/plain", strings.NewReader(body))
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			if resp.StatusCode != http.StatusOK {
				return errors.New(resp.Status)
			}
			return nil
		})
	}()
	waitForHeld(t, control, 5)
	var whole atomic.Int32
	serveAt(t, free[0], func(_ http.ResponseWriter, r *http.Request) {
		if got, err := io.ReadAll(r.Body); err == nil && string(got) == body {
			whole.Add(1)
		}
	})
	if err := <-result; err != nil || whole.Load() != 5 {
		t.Errorf("%v; %d whole requests have arrived", err, whole.Load())
	}
}

// TestHeldWebSocket switches protocols after a wait.
func TestHeldWebSocket(t *testing.T) {
	addr := weirtest.FreeAddr(t)
	web, control, _ := webNode(t, addr, "holdFor: 1m")
	conn, err := net.Dial("tcp", web)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	fmt.Fprint(conn, "GET /live HTTP/1.1\r\nHost: shop\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n")
	waitForHeld(t, control, 1)
	weirtest.ServeAt(t, addr, weirtest.Answer("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\nhello"))
	got, err := io.ReadAll(conn)
	if err != nil || !strings.HasPrefix(string(got), "HTTP/1.1 101 ") || !strings.HasSuffix(string(got), "hello") {
		t.Errorf("%q, %v", got, err)
	}
}

// TestHeldFlows holds a UDP service: a new client gets no answer until the service is released and it asks again, and another one whose
// flow has begun goes on.
func TestHeldFlows(t *testing.T) {
	server := weirtest.EchoUDP(t)
	free, err := freeAddresses(2)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "weir.yaml")
	text := fmt.Sprintf(`admin: { address: "%s" }
entryPoints: { dns: { address: "%s/udp", transport: { lifeCycle: { graceTimeOut: 10ms } } } }
udp:
  routers: { dns: { service: dns } }
  services: { dns: { loadBalancer: { servers: [ { address: "%s" } ] } } }
`, free[0], free[1], server.Addr)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	startNodes(t, file)
	ask := func(conn net.Conn, wait time.Duration) bool {
		if _, err := io.WriteString(conn, "hello"); err != nil {
			t.Fatal(err)
		}
		_ = conn.SetReadDeadline(time.Now().Add(wait))
		n, err := conn.Read(make([]byte, 16))
		return err == nil && n == 5
	}
	open := func() net.Conn {
		conn, err := net.Dial("udp", free[1])
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	begun, late := open(), open()
	if !ask(begun, time.Minute) {
		t.Fatal("no answer before the hold")
	}
	client, err := admin.NewClient(free[0])
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.Hold(t.Context(), admin.Hold{Service: "dns", For: time.Minute}); err != nil {
		t.Fatal(err)
	}
	if ask(late, 200*time.Millisecond) || !ask(begun, time.Minute) {
		t.Error("a new client is served during the hold, or one whose flow had begun is not")
	}
	if _, err := client.Hold(t.Context(), admin.Hold{Service: "dns"}); err != nil {
		t.Fatal(err)
	}
	if !ask(late, time.Minute) {
		t.Error("no answer after the release")
	}
}
