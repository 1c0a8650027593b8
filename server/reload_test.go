package server

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
)

func TestReloadKeepsWhatItDoesNotConcern(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	b := weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	r := start(t, tcpConfig("127.0.0.1:0", a.Addr))
	web := r.addr("web")
	old := dial(t, web)
	if got := old.say("x"); got != "a" {
		t.Fatalf("answer %q, want a", got)
	}
	pool, member, live := r.topology.Pool(plan.TCP.Key("app")), r.topology.Pool(plan.TCP.Key("app")).Backends()[0], r.topology.Entrypoint("web").TCP()

	r.mustReload(tcpConfig("127.0.0.1:0", a.Addr, b.Addr) + "accessLog: { path: " + t.TempDir() + "/access.log }\n")

	if got := old.say("y"); got != "a" {
		t.Errorf("the old connection answers %q", got)
	}
	if r.topology.Pool(plan.TCP.Key("app")) != pool || pool.Backends()[0] != member || r.topology.Entrypoint("web").TCP() != live {
		t.Error("pool, backend or entrypoint are other objects after the reload")
	}
	if got := r.addr("web"); got != web {
		t.Errorf("entrypoint moved from %s to %s", web, got)
	}
	if got := r.backend(a.Addr); got.Connections != 1 || got.Active != 1 {
		t.Errorf("backend counts %d connections, %d active after the reload", got.Connections, got.Active)
	}
	r.eventually(func() bool { return r.backend(a.Addr).BytesOut == uint64(len("a\na\n")) }, "the bytes of the open connection are counted")
	seen := map[string]bool{}
	for range 4 {
		seen[dial(t, web).say("z")] = true
	}
	if !seen["a"] || !seen["b"] {
		t.Errorf("answers from %v, want both backends", seen)
	}
	if s := r.State(); s.Generation != 2 || s.Reloads.Succeeded != 1 || !s.Reloads.Last.OK {
		t.Errorf("generation %d, reloads %+v", s.Generation, s.Reloads)
	}
}

func TestFailedBindLeavesEverythingAsItWas(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	b := weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	r := start(t, tcpConfig("127.0.0.1:0", a.Addr))
	web := r.addr("web")
	old := dial(t, web)
	old.say("x")
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	free := weirtest.FreeAddr(t)
	log := t.TempDir() + "/access.log"

	text := strings.Replace(tcpConfig("127.0.0.1:0", b.Addr), `entryPoints: {`,
		`entryPoints: { also: { address: "`+free+`" }, more: { address: "`+taken.Addr().String()+`" },`, 1)
	text = strings.Replace(text, "tcp:\n", "tcp:\n  middlewares: { m: { inFlightConn: { amount: 1 } } }\n", 1)
	text = strings.Replace(text, "services: {", "services: { extra: { loadBalancer: { servers: [ { address: \""+b.Addr+"\" } ] } },", 1)
	err = r.tryReload(text + "accessLog: { path: " + log + " }\n")

	if err == nil || !strings.Contains(err.Error(), "more") || !strings.Contains(err.Error(), taken.Addr().String()) {
		t.Fatalf("reload: %v, want it to name the entrypoint and the address", err)
	}
	if got := old.say("y"); got != "a" {
		t.Errorf("the old connection answers %q", got)
	}
	if got := dial(t, web).say("z"); got != "a" {
		t.Errorf("a new connection goes to %q, want the old backend", got)
	}
	s := r.State()
	if s.Generation != 1 || s.Reloads.Failed != 1 || s.Reloads.Last.OK || len(s.Entrypoints) != 1 || len(s.Services) != 1 || len(s.Backends) != 1 {
		t.Errorf("state after a failed reload: generation %d, %+v, %d entrypoints, %d services, %d backends",
			s.Generation, s.Reloads, len(s.Entrypoints), len(s.Services), len(s.Backends))
	}
	if ln, err := net.Listen("tcp", free); err != nil {
		t.Errorf("a socket of the failed reload stays open: %v", err)
	} else {
		ln.Close()
	}
	count := func(path ...any) int { return follow(r.topology, path...).Len() }
	left := [...]int{count("middlewares"), count("pools"), count("services"), count("drains", "draining")}
	if format := r.topology.AccessLog().Format(); left != [...]int{0, 1, 1, 0} || format != 0 {
		t.Errorf("left behind: %v middlewares, pools, services and draining objects; access log %v", left, format)
	}
	r.mustReload(tcpConfig("127.0.0.1:0", a.Addr, b.Addr))
}

func TestEntrypointsComeAndGo(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	one := tcpConfig("127.0.0.1:0", a.Addr)
	two := strings.Replace(one, `entryPoints: {`, `entryPoints: { more: { address: "`+weirtest.FreeAddr(t)+`", transport: { lifeCycle: { graceTimeOut: 100ms } } },`, 1)
	r := start(t, one)
	web := dial(t, r.addr("web"))
	r.mustReload(two)
	more := r.addr("more")
	guest := dial(t, more)
	if got := guest.say("x"); got != "a" {
		t.Fatalf("the new entrypoint answers %q", got)
	}
	r.mustReload(one)
	if _, err := net.Dial("tcp", more); err == nil {
		t.Error("the removed entrypoint still accepts")
	}
	guest.waitClosed() // after its graceTimeOut
	if got := web.say("y"); got != "a" {
		t.Errorf("the other entrypoint's connection answers %q", got)
	}
}

func TestEntrypointMoves(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	first, second := weirtest.FreeAddr(t), weirtest.FreeAddr(t)
	r := start(t, tcpConfig(first, a.Addr))
	old := dial(t, first)
	old.say("x")
	r.mustReload(tcpConfig(second, a.Addr))
	if _, err := net.Dial("tcp", first); err == nil {
		t.Error("the old address still accepts")
	}
	if old.say("y") != "a" || dial(t, second).say("z") != "a" {
		t.Error("old connection or new address do not answer")
	}
}

func TestRemovedBackendDrains(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	b := weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	grace := func(text string) string {
		return strings.Replace(text, `address: "127.0.0.1:0" }`, `address: "127.0.0.1:0", transport: { lifeCycle: { graceTimeOut: 1h } } }`, 1)
	}
	both, only := grace(tcpConfig("127.0.0.1:0", a.Addr, b.Addr)), grace(tcpConfig("127.0.0.1:0", a.Addr))
	r := start(t, both)
	web := r.addr("web")
	stays, goes := dial(t, web), dial(t, web)
	if stays.say("x") == "b" {
		stays, goes = goes, stays
		stays.say("x")
	} else {
		goes.say("x")
	}
	r.mustReload(only)
	if got := r.backend(b.Addr); !got.Draining || got.Active != 1 {
		t.Errorf("removed backend: draining %v, %d active", got.Draining, got.Active)
	}
	if got := goes.say("still"); got != "b" {
		t.Errorf("a connection of the removed backend answers %q", got)
	}
	for range 3 {
		if got := dial(t, web).say("new"); got != "a" {
			t.Errorf("a new connection goes to %q", got)
		}
	}
	r.endDraining()
	goes.waitClosed()
	if got := stays.say("y"); got != "a" {
		t.Errorf("the other backend's connection answers %q", got)
	}
	r.eventually(func() bool { _, ok := r.lookup(b.Addr); return !ok }, "the drained backend is gone")
	if n := r.State().Ended["drain"]; n != 1 {
		t.Errorf("%d connections ended by drain, want 1", n)
	}
}

func TestBackendThatComesBackIsTheSame(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	b := weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	both, only := tcpConfig("127.0.0.1:0", a.Addr, b.Addr), tcpConfig("127.0.0.1:0", a.Addr)
	r := start(t, both)
	web := r.addr("web")
	var goes *lineClient
	for goes == nil {
		if c := dial(t, web); c.say("x") == "b" {
			goes = c
		}
	}
	before := r.backend(b.Addr)
	r.mustReload(only)
	r.mustReload(both)
	if got := r.backend(b.Addr); got.Draining || got.Connections != before.Connections || got.Active != 1 {
		t.Errorf("came back as draining %v, %d connections, %d active; was %+v", got.Draining, got.Connections, got.Active, before)
	}
	if got := goes.say("y"); got != "b" {
		t.Errorf("its connection answers %q", got)
	}
}

func TestRemovedServiceServesOldTableAndComesBack(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	b := weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	first := tcpConfig("127.0.0.1:0", a.Addr)
	second := strings.ReplaceAll(tcpConfig("127.0.0.1:0", b.Addr), "app", "other")
	r := start(t, first)
	pool := r.topology.Pool(plan.TCP.Key("app"))
	old := dial(t, r.addr("web"))
	old.say("x")
	r.mustReload(second)
	if got := dial(t, r.addr("web")).say("y"); got != "b" {
		t.Errorf("a new connection goes to %q", got)
	}
	if got := old.say("z"); got != "a" {
		t.Errorf("the connection of the removed service answers %q", got)
	}
	r.mustReload(first)
	if r.topology.Pool(plan.TCP.Key("app")) != pool {
		t.Error("the service that came back has another pool")
	}
	if got := r.backend(a.Addr); got.Connections != 1 {
		t.Errorf("its backend counts %d connections, want 1", got.Connections)
	}
}

func TestBrokenConfigurationChangesNothing(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	r := start(t, tcpConfig("127.0.0.1:0", a.Addr))
	err := r.tryReload(strings.Replace(tcpConfig("127.0.0.1:0", a.Addr), "service: app", "service: nobody", 1))
	if err == nil || !strings.Contains(err.Error(), "nobody") {
		t.Errorf("reload: %v", err)
	}
	if got := dial(t, r.addr("web")).say("x"); got != "a" {
		t.Errorf("answer %q", got)
	}
}

func TestRestartKeysAreNamedAndTheRestApplies(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	b := weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	file := filepath.Join(t.TempDir(), "weir.yaml")
	parttest.Write(t, file, configHead+tcpConfig("127.0.0.1:0", a.Addr))
	r := watched(t, file)
	parttest.Write(t, file, "admin: { address: '127.0.0.1:7' }\nengine: { loops: 5, maxConnections: 80 }\n"+tcpConfig("127.0.0.1:0", b.Addr))
	r.eventually(func() bool { return r.State().Generation == 2 }, "the configuration is active")
	if got := dial(t, r.addr("web")).say("x"); got != "b" {
		t.Errorf("answer %q", got)
	}
	if log := r.log.String(); strings.Count(log, "[admin.address engine.loops engine.maxConnections]") != 1 {
		t.Errorf("the log does not name the keys once:\n%s", log)
	}
}

func TestSIGHUPReloadsAndSIGUSR1Reopens(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	b := weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	log := t.TempDir() + "/access.log"
	tail := "accessLog: { path: " + log + " }\n"
	r := start(t, tcpConfig("127.0.0.1:0", a.Addr)+tail)
	r.mu.Lock()
	r.text = tcpConfig("127.0.0.1:0", b.Addr) + tail
	r.mu.Unlock()
	r.signals <- syscall.SIGHUP
	r.eventually(func() bool { return r.State().Generation == 2 }, "SIGHUP reloads")
	if got := dial(t, r.addr("web")).say("x"); got != "b" {
		t.Errorf("answer %q", got)
	}
	if err := os.Rename(log, log+".1"); err != nil {
		t.Fatal(err)
	}
	r.signals <- syscall.SIGUSR1
	r.eventually(func() bool { _, err := os.Stat(log); return err == nil }, "SIGUSR1 opens the log anew")
	c := dial(t, r.addr("web"))
	c.say("y")
	c.Close()
	r.eventually(func() bool { b, _ := os.ReadFile(log); return strings.Contains(string(b), `"app"`) }, "records go to the new file")
}

func TestOverlappingReloadsAreAllAnswered(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	r := start(t, tcpConfig("127.0.0.1:0", a.Addr))
	answers := make(chan error, 20)
	for range cap(answers) {
		go func() { answers <- r.Server.Reload(t.Context()) }()
	}
	for range cap(answers) {
		select {
		case err := <-answers:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(time.Minute):
			t.Fatal("a reload is not answered")
		}
	}
}

func TestQueuedReloadsGetAReplyDuringAShutdown(t *testing.T) {
	a := weirtest.Serve(t, weirtest.Echo)
	r := start(t, withLifeCycle(tcpConfig("127.0.0.1:0", a.Addr), "requestAcceptGraceTimeout: 1h"))
	replies := make(chan error, 3)
	r.loop.Call(func() {
		for range cap(replies) {
			r.reload.Request("test", false, replies)
		}
		r.beginStop("test")
	})
	r.eventually(func() bool { return len(replies) == cap(replies) }, "all requests have a reply")
	<-replies // of the load that had begun
	for range len(replies) {
		if err := <-replies; !errors.Is(err, control.ErrStopping) {
			t.Errorf("a queued request gets %v", err)
		}
	}
}
