package server

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
)

func withLifeCycle(text, keys string) string {
	return strings.Replace(text, `address: "127.0.0.1:0" }`, `address: "127.0.0.1:0", transport: { lifeCycle: { `+keys+` } } }`, 1)
}

func TestGracefulStopWaitsForConnections(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	r := start(t, tcpConfig(weirtest.FreeAddr(t), a.Addr))
	web := r.addr("web")
	c := dial(t, web)
	c.say("x")
	r.signals <- syscall.SIGTERM
	r.eventually(func() bool { return strings.Contains(r.log.String(), "msg=stopping") }, "the stop has counted the connections")
	r.eventually(func() bool { conn, err := net.Dial("tcp", web); return err != nil || conn.Close() != nil }, "nothing is accepted any more")
	if reasons := r.State().NotReady; len(reasons) != 1 || reasons[0] != "stopping" {
		t.Errorf("not ready because of %v", reasons)
	}
	if !slices.ContainsFunc(r.loop.Events.List(), func(e admin.Event) bool { return e.Kind == "stop" && e.Impact == "open connections: 1" }) {
		t.Errorf("no event counts the connection: %+v", r.loop.Events.List())
	}
	if got := c.say("y"); got != "a" {
		t.Errorf("the open connection answers %q", got)
	}
	if err := r.tryReload(tcpConfig("127.0.0.1:0", a.Addr)); err == nil {
		t.Error("a stopping weir reloads")
	}
	c.Close()
	select {
	case <-r.done:
	case <-time.After(time.Minute):
		t.Fatal("does not stop although the last connection has ended")
	}
	if r.err != nil {
		t.Errorf("Run: %v", r.err)
	}
}

// The next process can start while the old one waits for its last connections.
func TestNextProcessStartsDuringStop(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	text := "admin: { address: \"" + weirtest.FreeAddr(t) + "\" }\nengine: { loops: 2 }\n" + tcpConfig(weirtest.FreeAddr(t), a.Addr)
	old := launchAs(t, text, nil)
	<-old.Ready()
	c := dial(t, old.addr("web"))
	c.say("x")
	old.signals <- syscall.SIGTERM
	old.eventually(func() bool { return strings.Contains(old.log.String(), "listeners closed") }, "the old one accepts nothing any more")

	next := launchAs(t, text, nil)
	select {
	case <-next.Ready():
	case <-next.done:
		t.Fatalf("the next one does not start: %v", next.err)
	}
	if got := dial(t, next.addr("web")).say("x"); got != "a" {
		t.Errorf("the next one answers %q", got)
	}
	if got := c.say("y"); got != "a" {
		t.Errorf("the connection of the old one answers %q", got)
	}
}

func TestGracefulStopEndsAfterGraceTime(t *testing.T) {
	t.Parallel()
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	r := start(t, withLifeCycle(tcpConfig("127.0.0.1:0", a.Addr), "graceTimeOut: 200ms"))
	c := dial(t, r.addr("web"))
	c.say("x")
	begin := time.Now()
	r.cancel()
	c.waitClosed()
	if took := time.Since(begin); took < 200*time.Millisecond {
		t.Errorf("cut after %v, before its graceTimeOut", took)
	}
	<-r.done
	if n := r.State().Ended["shutdown"]; n != 1 {
		t.Errorf("%d connections ended by shutdown, want 1", n)
	}
}

func TestStopAcceptsForItsGraceTime(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	r := start(t, withLifeCycle(tcpConfig("127.0.0.1:0", a.Addr), "requestAcceptGraceTimeout: 1m"))
	web := r.addr("web")
	r.signals <- syscall.SIGTERM
	r.eventually(func() bool { return len(r.State().NotReady) > 0 }, "readiness goes red")
	if got := dial(t, web).say("x"); got != "a" {
		t.Errorf("answer %q within requestAcceptGraceTimeout", got)
	}
}

// A load balancer before weir learns from /ping that weir is going to stop, while requests still pass.
func TestPingDuringStop(t *testing.T) {
	for ping, want := range map[string]int{"ping: {}": 503, "ping: { terminatingStatusCode: 204 }": 204} {
		r := start(t, withLifeCycle("entryPoints: { traefik: { address: \"127.0.0.1:0\" } }\n", "requestAcceptGraceTimeout: 1m")+ping+"\n")
		url := "http://" + r.addr("traefik") + "/ping"
		if got := statusOf(t, url); got != 200 {
			t.Errorf("%s: status %d before the stop", ping, got)
		}
		r.signals <- syscall.SIGTERM
		r.eventually(func() bool { return statusOf(t, url) == want }, fmt.Sprintf("%s: status %d during the stop", ping, want))
	}
}

func statusOf(t *testing.T, url string) int {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	return resp.StatusCode
}

func TestSecondSignalStopsAtOnce(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	r := start(t, tcpConfig("127.0.0.1:0", a.Addr))
	c := dial(t, r.addr("web"))
	c.say("x")
	r.signals <- syscall.SIGINT
	r.signals <- syscall.SIGTERM
	select {
	case <-r.done:
	case <-time.After(time.Minute):
		t.Fatal("does not stop at the second signal")
	}
	c.waitClosed()
	if r.err != nil {
		t.Errorf("Run: %v", r.err)
	}
}

func TestFailedStartLeavesNothing(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	free := weirtest.FreeAddr(t)
	text := strings.Replace(tcpConfig(taken.Addr().String(), "127.0.0.1:1"), "entryPoints: {", `entryPoints: { also: { address: "`+free+`" },`, 1)
	r := launch(t, text)
	<-r.done
	if r.err == nil || !strings.Contains(r.err.Error(), taken.Addr().String()) {
		t.Errorf("Run: %v, want it to name the address", r.err)
	}
	ln, err := net.Listen("tcp", free)
	if err != nil {
		t.Fatalf("a socket stays open: %v", err)
	}
	ln.Close()
}

func TestReadyzFollowsReadiness(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	adminAddr := weirtest.FreeAddr(t)
	text := withLifeCycle(tcpConfig("127.0.0.1:0", a.Addr), "requestAcceptGraceTimeout: 1m")
	r := &running{t: t, log: parttest.NewLog(t)}
	r.Server = New(Options{
		Config: parttest.Parse(t, `admin: { address: "`+adminAddr+`" }`+"\n"+text), Log: NewLog(r.log), Build: Build{"test", "none"},
	})
	if len(r.State().NotReady) == 0 {
		t.Error("ready before it runs")
	}
	signals := make(chan error, 1)
	go func() { signals <- r.Run(t.Context()) }()
	<-r.Ready()
	status := func() int {
		resp, err := http.Get("http://" + adminAddr + "/readyz")
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		return resp.StatusCode
	}
	if got := status(); got != http.StatusOK {
		t.Errorf("/readyz is %d", got)
	}
	r.loop.Do(t.Context(), func() { r.beginStop("test") })
	if got := status(); got != http.StatusServiceUnavailable {
		t.Errorf("/readyz is %d while stopping", got)
	}
	r.loop.Do(t.Context(), func() { r.stop.Force("test") })
	if err := <-signals; err != nil {
		t.Error(err)
	}
	http.DefaultClient.CloseIdleConnections()
}

func TestEventsDoNotPostponeTheShutdown(t *testing.T) {
	a := weirtest.Serve(t, weirtest.Echo)
	r := start(t, withLifeCycle(tcpConfig("127.0.0.1:0", a.Addr), "graceTimeOut: 1h"))
	dial(t, r.addr("web")).say("x")
	r.cancel()
	r.eventually(func() bool { return r.loop.Phase().Stopping() }, "the shutdown has begun")
	var first, second time.Time
	r.loop.Call(func() { first, second = r.stop.Reconcile(time.Now()), r.stop.Reconcile(time.Now().Add(time.Hour)) })
	if !first.Equal(second) {
		t.Errorf("a later event moves the next tick from %v to %v", first, second)
	}
}
