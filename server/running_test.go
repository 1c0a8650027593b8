package server

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"
	"unsafe"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
)

// running is a Server in the test's process, with real sockets.
type running struct {
	*Server
	t       testing.TB
	cancel  context.CancelFunc
	signals chan os.Signal
	done    chan struct{}
	err     error // of Run; valid when done is closed
	log     *parttest.Log

	mu   sync.Mutex
	text string // the configuration that a reload loads

	loader func() (*config.Config, error) // replaces the parsing of text, unless it is nil
}

// configHead is the beginning of every test configuration.
const configHead = "admin: { address: \"127.0.0.1:0\" }\nengine: { loops: 2 }\n"

// httpClient is the client of parallel tests. They cannot use http.DefaultClient: closing any httptest.Server closes its
// idle connections, which can fail a request that is about to use one.
var httpClient = &http.Client{Transport: new(http.Transport)}

// start runs a server until the end of the test and returns when it is ready.
func start(t testing.TB, text string) *running {
	t.Helper()
	r := launch(t, text)
	select {
	case <-r.Ready():
	case <-r.done:
		t.Fatalf("Run: %v\n%s", r.err, r.log)
	}
	return r
}

// launch is start without waiting for readiness.
func launch(t testing.TB, text string) *running {
	t.Helper()
	return launchWith(t, text, nil)
}

// launchWith is launch with custom middlewares.
func launchWith(t testing.TB, text string, own map[string]MiddlewareFactory) *running {
	t.Helper()
	return launchAs(t, configHead+text, own)
}

// launchAs is launchWith without adding configHead. Reloads add it. prepare may change the server before it runs.
func launchAs(t testing.TB, text string, own map[string]MiddlewareFactory, prepare ...func(*running)) *running {
	t.Helper()
	r := &running{t: t, text: strings.TrimPrefix(text, configHead), log: parttest.NewLog(t), done: make(chan struct{}), signals: make(chan os.Signal, 4)}
	cfg, ctx := parttest.Parse(t, text), t.Context()
	if cfg.Cluster != nil {
		ctx = context.WithoutCancel(ctx) // the cleanup closes the node first
	}
	ctx, cancel := context.WithCancel(ctx)
	r.cancel = cancel
	r.Server = New(Options{
		Config: cfg, Load: r.load, Signals: r.signals, Log: NewLog(r.log), Build: Build{"test", "none"}, Middlewares: own,
		dialCA: weirtest.DialLocalCA, baseline: 200 * time.Millisecond, StateDir: t.TempDir(),
	})
	for _, f := range prepare {
		f(r)
	}
	go func() {
		defer close(r.done)
		r.err = r.Run(ctx)
	}()
	t.Cleanup(func() {
		if cfg.Cluster != nil {
			r.closeNode()
		}
		cancel()
		// The second signal closes connections that the test left open. The first may arrive before Run sees the context end.
		for range 2 {
			select {
			case r.signals <- os.Interrupt:
			case <-r.done:
			}
		}
		<-r.done
		if t.Failed() {
			t.Log(r.log.String())
		}
	})
	return r
}

// closeNode stops the cluster node, if it still runs, without announcing that it leaves. The announcement takes up to a second.
func (r *running) closeNode() {
	if member := r.node.Current(); member != nil {
		_ = member.Close()
	}
}

func (r *running) load() (*config.Config, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.loader != nil {
		return r.loader()
	}
	return config.Parse("weir.yaml", []byte(configHead+r.text))
}

// tryReload loads another configuration and returns the error.
func (r *running) tryReload(text string) error {
	r.mu.Lock()
	r.text = text
	r.mu.Unlock()
	return r.Server.Reload(r.t.Context())
}

func (r *running) mustReload(text string) {
	r.t.Helper()
	if err := r.tryReload(text); err != nil {
		r.t.Fatalf("reload: %v", err)
	}
}

// addr returns the address of an entrypoint.
func (r *running) addr(entrypoint string) string {
	r.t.Helper()
	return r.entrypoint(entrypoint).Address
}

func (r *running) entrypoint(name string) admin.Entrypoint {
	r.t.Helper()
	for _, e := range r.State().Entrypoints {
		if e.Name == name {
			return e
		}
	}
	r.t.Fatalf("no entrypoint %s", name)
	return admin.Entrypoint{}
}

// backend returns the state of a backend.
func (r *running) backend(addr string) admin.Backend {
	r.t.Helper()
	b, ok := r.lookup(addr)
	if !ok {
		r.t.Fatalf("no backend %s", addr)
	}
	return b
}

func (r *running) lookup(addr string) (admin.Backend, bool) {
	for _, b := range r.State().Backends {
		if b.Address == addr {
			return b, true
		}
	}
	return admin.Backend{}, false
}

// settle waits until the control goroutine and all event loops have finished the work that they have been given. State
// and commands wait by themselves; a test needs settle before it reads the log or the internals of a part.
func (r *running) settle() {
	r.t.Helper()
	if !r.loop.Do(r.t.Context(), func() {}) {
		r.t.Fatal("Run has returned")
	}
	r.loop.Settle(r.t.Context())
}

// endDraining ends the grace time of what was removed.
func (r *running) endDraining() {
	r.t.Helper()
	r.tick(12 * time.Hour)
}

// tick does the work that the topology has scheduled for the given time from now, without waiting for its timer.
func (r *running) tick(ahead time.Duration) {
	r.t.Helper()
	r.loop.Do(r.t.Context(), func() { r.topology.Tick(time.Now().Add(ahead)) })
	r.settle()
}

func (r *running) eventually(cond func() bool, msg string) {
	r.t.Helper()
	weirtest.Eventually(r.t, time.Minute, cond, msg)
}

// lineClient is a TCP client that sends and receives lines.
type lineClient struct {
	net.Conn
	t    testing.TB
	r    *bufio.Reader
	host string // Host header of requests
}

func dial(t testing.TB, addr string) *lineClient {
	t.Helper()
	conn, err := net.DialTimeout("tcp", addr, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return newLineClient(t, conn)
}

func newLineClient(t testing.TB, conn net.Conn) *lineClient {
	t.Helper()
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	return &lineClient{Conn: conn, t: t, r: bufio.NewReader(conn), host: "a.example"}
}

// say sends a line and returns the answer.
func (l *lineClient) say(text string) string {
	l.t.Helper()
	if _, err := io.WriteString(l, text+"\n"); err != nil {
		l.t.Fatalf("send %q: %v", text, err)
	}
	answer, err := l.r.ReadString('\n')
	if err != nil {
		l.t.Fatalf("answer to %q: %v", text, err)
	}
	return strings.TrimSuffix(answer, "\n")
}

// staysOpen fails if the server closes the connection, or sends something, within a time.
func (l *lineClient) staysOpen(within time.Duration) {
	l.t.Helper()
	if err := l.SetReadDeadline(time.Now().Add(within)); err != nil {
		l.t.Fatal(err)
	}
	if _, err := l.r.Peek(1); !os.IsTimeout(err) {
		l.t.Fatalf("the connection does not stay open: %v", err)
	}
	if err := l.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		l.t.Fatal(err)
	}
}

// waitClosed waits until the server closes the connection. Any other input is an error.
func (l *lineClient) waitClosed() {
	l.t.Helper()
	if answer, err := l.r.ReadString('\n'); err == nil {
		l.t.Fatalf("connection says %q instead of ending", answer)
	} else if os.IsTimeout(err) {
		l.t.Fatal("connection does not end")
	}
}

// tcpConfig returns a configuration with one entrypoint, one TCP router and one TCP service.
func tcpConfig(listen string, servers ...string) string {
	var list []string
	for _, s := range servers {
		list = append(list, `{ address: "`+s+`" }`)
	}
	return `entryPoints: { web: { address: "` + listen + `" } }
tcp:
  routers: { all: { rule: "HostSNI(` + "`*`" + `)", service: app } }
  services: { app: { loadBalancer: { servers: [ ` + strings.Join(list, ", ") + ` ], slowStart: 0s` +
		weirtest.LongTimeouts("") + ` } } }
`
}

// withBalancer adds settings to the load balancer of a tcpConfig. They may replace its long timeouts.
func withBalancer(text, settings string) string {
	return strings.Replace(text, weirtest.LongTimeouts(""), ", "+settings+weirtest.LongTimeouts(settings), 1)
}

// object returns the address that a path of unexported fields, map keys and slice indexes leads to, or nil. Tests compare
// the results to see whether a reload has kept an object.
func object(root any, path ...any) unsafe.Pointer {
	if v := follow(root, path...); v.IsValid() {
		return v.UnsafePointer()
	}
	return nil
}

func follow(root any, path ...any) reflect.Value {
	v := reflect.ValueOf(root)
	for _, step := range path {
		v = reflect.Indirect(v)
		switch v.Kind() {
		case reflect.Map:
			v = v.MapIndex(reflect.ValueOf(step))
		case reflect.Slice:
			v = v.Index(step.(int))
		default:
			if v = v.FieldByName(step.(string)); !v.IsValid() {
				panic(fmt.Sprintf("no field %s in the path %v", step, path))
			}
		}
	}
	return v
}
