package e2e_test

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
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
	gossip := []string{weirtest.FreeAddr(t), weirtest.FreeAddr(t), weirtest.FreeAddr(t)}
	var nodes []*weirtest.WeirProcess
	for i, own := range gossip {
		w := weirtest.Weir(t, site("", "", server)+fmt.Sprintf(`engine: { loops: 1 }
cluster: { name: hold, node: lb-%d, bind: %q, join: [ %q ] }`, i+1, own, gossip[0]))
		nodes, admins, webs = append(nodes, w), append(admins, w.Admin), append(webs, addressOf(t, w, "web"))
	}
	for _, w := range nodes {
		awaitMembers(t, w, len(nodes))
	}
	return admins, webs
}

// awaitMembers waits until a node of a cluster knows that n members are alive, itself included.
func awaitMembers(t *testing.T, w *weirtest.WeirProcess, n int) {
	t.Helper()
	weirtest.Eventually(t, time.Minute, func() bool {
		var members []admin.Member
		w.JSON("/api/v1/members", &members)
		alive := 0
		for _, m := range members {
			if m.State == "alive" {
				alive++
			}
		}
		return alive == n
	}, fmt.Sprintf("a node knows of %d members that are alive", n))
}

// command runs a command against a running weir. It must succeed.
func command(t *testing.T, w *weirtest.WeirProcess, args ...string) {
	t.Helper()
	if r := weir(t, append(args, "--admin", w.Admin)...); r.code != 0 {
		t.Fatalf("weir %s: %+v", strings.Join(args, " "), r)
	}
}

// webClient returns a client that requests a page and expects 200. Each request has its own connection, so that no retry
// of the HTTP client hides an error.
func webClient(addr string) func() error {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 2 * soon}
	return func() error {
		resp, err := client.Get("http://" + addr + "/")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return errors.New(resp.Status)
		}
		_, err = io.Copy(io.Discard, resp.Body)
		return err
	}
}

// TestHoldCluster holds a service through one node while another one has a request under way: the command returns when that has ended,
// requests to a third node wait, and a release through that lets them in.
func TestHoldCluster(t *testing.T) {
	t.Parallel()
	arrived, finish := make(chan string, 10), make(chan struct{})
	server := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		arrived <- r.URL.Path
		switch r.URL.Path {
		case "/slow":
			<-finish
		case "/endless":
			<-t.Context().Done()
		}
		_, _ = io.WriteString(w, "ok")
	})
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
	held := make(chan result, 1)
	go func() { held <- weir(t, "hold", "app", "--admin", admins[0]) }()
	third, err := admin.NewClient(admins[2])
	if err != nil {
		t.Fatal(err)
	}
	waiting := func(n int64) func() bool {
		return func() bool {
			all, err := third.Holds(t.Context())
			if err != nil || len(all) != 1 || all[0].Waiting != n {
				return false
			}
			open := map[string]int{}
			for _, node := range all[0].Nodes {
				open[node.Name] = node.Open
			}
			return maps.Equal(open, map[string]int{"lb-1": 0, "lb-2": 1, "lb-3": 0})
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
	if r := <-held; r.code != 0 || !strings.Contains(r.stdout, "acked 3/3") || !strings.Contains(r.stdout, "nothing is in flight") {
		t.Errorf("weir hold: %+v", r)
	}
	if got := <-status; got != "200 OK" {
		t.Errorf("the request under way got %s", got)
	}
	if r := weir(t, "release", "app", "--admin", admins[2]); r.code != 0 || !strings.Contains(r.stdout, "released app (acked 3/3)") {
		t.Errorf("weir release: %+v", r)
	}
	if got := <-status; got != "200 OK" {
		t.Errorf("the held request got %s", got)
	}
	<-arrived

	// A hold that a request outlasts fails, and ends by itself.
	go request("http://" + webs[0] + "/endless")
	<-arrived
	r := weir(t, "hold", "app", "--for", "1s", "--admin", admins[0])
	if r.code != 1 || !strings.Contains(r.stderr, "still in flight: 1 on lb-1") {
		t.Errorf("weir hold: %+v", r)
	}
	for _, web := range webs {
		if err := webClient(web)(); err != nil {
			t.Errorf("after the hold: %v", err)
		}
	}
}

// TestOnDemandStartsTheServer connects twenty clients to a service whose server sleeps. One request starts it, and all are served.
func TestOnDemandStartsTheServer(t *testing.T) {
	t.Parallel()
	server := weirtest.FreeAddr(t)
	var asked atomic.Int32
	hook := serveHTTP(t, func(http.ResponseWriter, *http.Request) {
		asked.Add(1)
		weirtest.ServeAt(t, server, weirtest.WhoWhenAsked("awake"))
	})
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints: { game: { address: "127.0.0.1:0" } }
tcp:
  routers: { game: { rule: "HostSNI(`+"`*`"+`)", service: game } }
  services: { game: { loadBalancer: { servers: [ { address: "%s" } ], holdFor: 1m, onDemand: { url: "http://%s" } } } }
`, server, hook))
	game := addressOf(t, w, "game")
	err := together(20, func() error {
		conn, err := connect(game)
		if err != nil {
			return err
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(2 * soon)) // fails only if conn is closed
		_, err = tryAsk(conn, "hello")
		return err
	})
	if err != nil || asked.Load() != 1 {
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

// webNode runs a weir with one HTTP service, whose load balancer has further keys, and returns its web address.
func webNode(t *testing.T, server, keys string) (w *weirtest.WeirProcess, web string) {
	t.Helper()
	w = weirtest.Weir(t, site("", ", "+keys, server))
	return w, addressOf(t, w, "web")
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
func waitForHeld(t *testing.T, w *weirtest.WeirProcess, n int64) {
	t.Helper()
	weirtest.Eventually(t, soon, func() bool {
		var services []admin.Service
		w.JSON("/api/v1/services", &services)
		return len(services) == 1 && services[0].Waiting == n
	}, fmt.Sprintf("%d clients wait", n))
}

// replaceWhileHeld lets ten clients wait, and replaces the server by a reload. result gets their errors.
func replaceWhileHeld(t *testing.T, client func() error, w *weirtest.WeirProcess, before, after string) (result chan error) {
	t.Helper()
	result = make(chan error, 1)
	go func() { result <- together(10, client) }()
	waitForHeld(t, w, 10)
	text, err := os.ReadFile(w.File)
	if err != nil {
		t.Fatal(err)
	}
	w.Write(strings.ReplaceAll(string(text), before, after))
	command(t, w, "reload")
	return result
}

// TestHeldClientsGetTheNewServer replaces the only server of a held service by a reload, as in a move of a database: all that wait, and
// those that come later, get the new one.
func TestHeldClientsGetTheNewServer(t *testing.T) {
	t.Parallel()
	before := serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGone) })
	after := serveHTTP(t, func(http.ResponseWriter, *http.Request) {})
	w, web := webNode(t, before, "")
	command(t, w, "hold", "app")
	client := webClient(web)
	result := replaceWhileHeld(t, client, w, before, after)
	waitForHeld(t, w, 10)
	command(t, w, "release", "app")
	if err := errors.Join(<-result, client()); err != nil {
		t.Error(err)
	}
}

// TestWaitingClientsGetTheNewServer replaces a server that is down by a reload, while clients wait for it.
func TestWaitingClientsGetTheNewServer(t *testing.T) {
	t.Parallel()
	before, after := weirtest.Refused(t), serveHTTP(t, func(http.ResponseWriter, *http.Request) {})
	w, web := webNode(t, before, "holdFor: 1m")
	client := webClient(web)
	result := replaceWhileHeld(t, client, w, before, after)
	if err := <-result; err != nil {
		t.Error(err)
	}
}

// TestHeldClientsWaitForTheHealthCheck starts a server that accepts connections before it is ready. Requests that wait must not reach it
// until it passes its health check, and then all of them are served.
func TestHeldClientsWaitForTheHealthCheck(t *testing.T) {
	t.Parallel()
	server := weirtest.FreeAddr(t)
	w, web := webNode(t, server, "holdFor: 1m, healthCheck: { path: /health, interval: 1s, timeout: 1m }")
	client, result := webClient(web), make(chan error, 1)
	go func() { result <- together(300, client) }()
	waitForHeld(t, w, 300)
	var ready atomic.Bool
	var checks atomic.Int32
	serveAt(t, server, func(w http.ResponseWriter, r *http.Request) {
		checks.Add(1)
		if !ready.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	weirtest.Eventually(t, time.Minute, func() bool { return checks.Load() > 5 }, "the server is checked while it starts")
	waitForHeld(t, w, 300)
	ready.Store(true)
	if err := <-result; err != nil {
		t.Error(err)
	}
}

// TestHeldPostArrivesOnce sends requests with a body to a server that is not there yet.
func TestHeldPostArrivesOnce(t *testing.T) {
	t.Parallel()
	server := weirtest.FreeAddr(t)
	w, web := webNode(t, server, "holdFor: 1m")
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
	waitForHeld(t, w, 5)
	var whole atomic.Int32
	serveAt(t, server, func(_ http.ResponseWriter, r *http.Request) {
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
	t.Parallel()
	addr := weirtest.FreeAddr(t)
	w, web := webNode(t, addr, "holdFor: 1m")
	conn, err := net.Dial("tcp", web)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	fmt.Fprint(conn, "GET /live HTTP/1.1\r\nHost: shop\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n")
	waitForHeld(t, w, 1)
	weirtest.ServeAt(t, addr, weirtest.Answer("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\nhello"))
	got, err := io.ReadAll(conn)
	if err != nil || !strings.HasPrefix(string(got), "HTTP/1.1 101 ") || !strings.HasSuffix(string(got), "hello") {
		t.Errorf("%q, %v", got, err)
	}
}

// TestHeldFlows holds a UDP service: a new client gets no answer until the service is released and it asks again, and another one whose
// flow has begun goes on.
func TestHeldFlows(t *testing.T) {
	t.Parallel()
	server := weirtest.EchoUDP(t)
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints: { dns: { address: "127.0.0.1:0/udp", transport: { lifeCycle: { graceTimeOut: 10ms } } } }
udp:
  routers: { dns: { service: dns } }
  services: { dns: { loadBalancer: { servers: [ { address: "%s" } ] } } }
`, server.Addr))
	dns := strings.TrimSuffix(addressOf(t, w, "dns"), "/udp")
	ask := func(conn net.Conn, wait time.Duration) bool {
		if _, err := io.WriteString(conn, "hello"); err != nil {
			t.Fatal(err)
		}
		_ = conn.SetReadDeadline(time.Now().Add(wait))
		n, err := conn.Read(make([]byte, 16))
		return err == nil && n == 5
	}
	open := func() net.Conn {
		conn, err := net.Dial("udp", dns)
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
	client, err := admin.NewClient(w.Admin)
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
