package server

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

// lazyPart follows the pool of a tcpConfig like kernel forwarding, but as late as it may: only when somebody waits.
type lazyPart struct {
	control.Stateless
	r *running

	mu             sync.Mutex
	wanted, loaded int // servers in use
}

func (p *lazyPart) attach(r *running) {
	p.r = r
	r.parts = append(r.parts, p)
}

func (p *lazyPart) Reconcile(time.Time) (next time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wanted = p.r.serversInUse()
	return next
}

func (p *lazyPart) Settle(context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.loaded = p.wanted
}

func (p *lazyPart) expect(after string, err error, want int) {
	p.r.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil || p.loaded != want {
		p.r.t.Fatalf("after %s: %d servers in use, error %v; want %d, nil", after, p.loaded, err, want)
	}
}

// serversInUse returns how many servers of a tcpConfig get new connections. Only the control goroutine may call it.
func (r *running) serversInUse() int {
	return r.topology.Pool(plan.TCP.Key("app")).Live().Stats().InUse
}

func (r *running) drain(addr string, on bool) error {
	_, err := r.operator.Override(r.t.Context(), admin.Order{Service: "app", Backend: addr, Drain: &on})
	return err
}

func (r *running) hold(d time.Duration) error {
	_, err := r.operator.Hold(r.t.Context(), admin.Hold{Service: "app", For: d})
	return err
}

func TestCommandsReturnWhenInEffect(t *testing.T) {
	t.Parallel()
	a, b := weirtest.Refused(t), weirtest.Refused(t)
	var p lazyPart
	r := launchAs(t, configHead+tcpConfig("127.0.0.1:0", a), nil, p.attach)
	<-r.Ready()
	p.expect("reload", r.tryReload(tcpConfig("127.0.0.1:0", a, b)), 2)
	p.expect("drain", r.drain(a, true), 1)
	p.expect("undrain", r.drain(a, false), 2)
	p.expect("hold", r.hold(time.Minute), 0)
	p.expect("release", r.hold(0), 2)
	_, err := r.rollout.Rollback(t.Context(), admin.Rollback{})
	p.expect("rollback", err, 1)
}

func TestCommandWaitsForEventLoops(t *testing.T) {
	t.Parallel()
	a := weirtest.Refused(t)
	r := start(t, tcpConfig("127.0.0.1:0", a))
	var finished atomic.Bool
	err := r.topology.Engine().EventLoops()[1].Post(func() {
		time.Sleep(20 * time.Millisecond) // a loop that loses the CPU while it chooses a server
		finished.Store(true)
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.drain(a, true); err != nil || !finished.Load() {
		t.Errorf("after the drain: loop finished = %t, error %v; want true, nil", finished.Load(), err)
	}
}

func TestQueriesShowWhatIsInEffect(t *testing.T) {
	t.Parallel()
	a, b := weirtest.Serve(t, weirtest.Echo), weirtest.Serve(t, weirtest.Echo)
	var p lazyPart
	r := launchAs(t, configHead+checkedConfig("", a.Addr, b.Addr), nil, p.attach)
	<-r.Ready()
	r.eventually(func() bool { return r.backend(a.Addr).Health == "up" && r.backend(b.Addr).Health == "up" }, "both are up")
	p.expect("the state has shown both as up", nil, 2)
	b.Refuse()
	events := r.adminOptions(admin.Access{}).Events
	r.eventually(func() bool { return events()[0].Kind == "backend-down" }, "b is down")
	p.expect("the event", nil, 1)
}

func TestNodeAcknowledgesWhatIsInEffect(t *testing.T) {
	t.Parallel()
	a := weirtest.Refused(t)
	text := tcpConfig("127.0.0.1:0", a, weirtest.Refused(t))
	var p lazyPart
	c := &testCluster{t: t, dir: t.TempDir(), binds: []string{weirtest.FreeAddr(t), weirtest.FreeAddr(t)}}
	c.nodes = []*running{launch(t, c.text(0, text)), launchAs(t, configHead+c.text(1, text), nil, p.attach)}
	c.settle()
	err := c.nodes[0].drain(a, true)
	c.acknowledged(c.nodes[0])
	p.expect("the acknowledgement", err, 1)
}

// changeLog records how many servers are in use at the moment when a change is logged.
type changeLog struct {
	r     *running
	inUse []int
}

func (l *changeLog) Write(line []byte) (int, error) {
	if text := string(line); strings.Contains(text, "operator command") || strings.Contains(text, "backend is up") {
		l.inUse = append(l.inUse, l.r.serversInUse())
	}
	return l.r.log.Write(line)
}

func TestLogFollowsChange(t *testing.T) {
	t.Parallel()
	a := weirtest.Serve(t, weirtest.Echo).Addr
	var log changeLog
	r := launchAs(t, configHead+checkedConfig("", a), nil, func(r *running) {
		log.r = r
		r.options.Log.output.fallback = &log
	})
	r.eventually(func() bool { return strings.Contains(r.log.String(), "backend is up") }, "the server is up")
	for _, err := range []error{r.drain(a, true), r.drain(a, false), r.hold(time.Minute)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if got, want := fmt.Sprint(log.inUse), "[1 0 1 0]"; got != want {
		t.Errorf("servers in use when up, drain, undrain and hold were logged = %s, want %s", got, want)
	}
}

func TestReloadEndsDrainByAgent(t *testing.T) {
	t.Parallel()
	a := weirtest.Serve(t, weirtest.Echo).Addr
	_, port, _ := net.SplitHostPort(weirtest.Serve(t, weirtest.Greet("drain\n")).Addr)
	text := checkedConfig("", a)
	r := start(t, strings.Replace(text, "healthCheck: {", "healthCheck: { agent: { port: "+port+" },", 1))
	r.eventually(func() bool { return r.backend(a).Weight == 0 }, "the agent has drained the server")
	r.mustReload(text)
	if got := r.backend(a).Weight; got != 1 {
		t.Errorf("weight without the agent = %d, want 1", got)
	}
}
