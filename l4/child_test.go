package l4

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// childVariable is the environment variable with the configuration of a child process. A child runs only a server, so
// that its memory and descriptors can be measured without those of clients and backends.
const childVariable = "WEIR_L4_CHILD"

func TestMain(m *testing.M) {
	if orders := os.Getenv(childVariable); orders != "" {
		if err := serveChild(orders); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	weirtest.AddSpareProcessors()
	goleak.VerifyTestMain(m)
}

// childConfig is the configuration of a child.
type childConfig struct {
	Backend      netip.AddrPort
	NoFile       uint64 // limit of file descriptors; 0 = unchanged
	TLS          bool   // inspect first bytes and route TLS
	Plain        bool   // also route plaintext; always so without TLS
	SniffTimeout time.Duration
	UDPBackend   netip.AddrPort // backend of the UDP entrypoint; zero = no UDP entrypoint
	IdleTimeout  time.Duration  // idle timeout of UDP flows
	Shared       *SharedSockets // nil = flows
}

// childReport is the state of a child.
type childReport struct {
	Addr                 string
	RSS                  int64 // anonymous memory in bytes
	Heap                 int64 // heap in use in bytes
	Active, Pauses       int64
	Internal, TimedOut   int64 // connections that ended for these reasons
	Opened, ActiveByStat int64
	UDPAddr              string
	UDP, UDPService      flow.Stats
	UDPFailures          uint64 // counted for the backend of the UDP entrypoint
	Flows                int64
}

// Commands for a child.
const (
	expireConns = "expire connections" // let timeouts of longTimeout expire
	expireFlows = "expire flows"       // let all UDP flows expire
)

// serveChild runs a server until its standard input is closed, and prints a report for every line it reads. It
// first executes the line if that is a command.
func serveChild(orders string) error {
	var o childConfig
	if err := json.Unmarshal([]byte(orders), &o); err != nil {
		return err
	}
	if o.NoFile > 0 {
		limit := syscall.Rlimit{Cur: o.NoFile, Max: o.NoFile}
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
			return err
		}
	}
	s, err := NewServer(Options{Loops: 1, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	defer s.Close()
	pool := upstream.NewPool("svc", nil)
	pool.Update(upstream.Options{Connect: upstream.ConnectOptions{Timeout: patience}},
		[]*upstream.Backend{upstream.NewBackend("svc", upstream.Endpoint{Addr: o.Backend, Weight: 1})}, time.Now())
	routes, err := childRoutes(o, s.NewService("svc", pool))
	if err != nil {
		return err
	}
	table, err := NewTable(routes, nil, nil)
	if err != nil {
		return err
	}
	sockets, err := s.Bind([]netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:0")})
	if err != nil {
		return err
	}
	e, err := s.Open("ep", sockets, EntrypointOptions{SniffTimeout: o.SniffTimeout}, table)
	if err != nil {
		return err
	}
	defer e.Close()
	udp, err := openChildUDP(s, o)
	if err != nil {
		return err
	}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		switch lines.Text() {
		case expireConns:
			if err := s.workers[0].loop.AdvanceTimers(2 * longTimeout); err != nil {
				return err
			}
		case expireFlows:
			udp.expire()
		}
		r := reportOf(e, sockets.Addrs()[0].String())
		if udp != nil {
			udp.report(&r)
		}
		if err := json.NewEncoder(os.Stdout).Encode(r); err != nil {
			return err
		}
	}
	return lines.Err()
}

// childUDP is the UDP entrypoint of a child.
type childUDP struct {
	entry   *UDPEntrypoint
	service *UDPService
	backend *upstream.Backend
	addr    netip.AddrPort
}

// openChildUDP opens the UDP entrypoint if the configuration has one.
func openChildUDP(s *Server, o childConfig) (*childUDP, error) {
	if !o.UDPBackend.IsValid() {
		return nil, nil
	}
	u := &childUDP{backend: upstream.NewBackend("udp", upstream.Endpoint{Addr: o.UDPBackend, Weight: 1})}
	pool := upstream.NewPool("udp", nil)
	pool.Update(upstream.Options{}, []*upstream.Backend{u.backend}, time.Now())
	u.service = s.NewUDPService("udp", pool)
	sockets, err := s.BindUDP([]netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:0")})
	if err != nil {
		return nil, err
	}
	u.addr = sockets.Addrs()[0]
	u.entry, err = s.OpenUDP("udp", sockets, UDPOptions{IdleTimeout: o.IdleTimeout, MaxFlows: 1 << 16},
		&UDPRoute{Name: "udp", Service: u.service, Shared: o.Shared})
	return u, err
}

// expire shortens the idle timeout until all flows have ended.
func (u *childUDP) expire() {
	o, route := u.entry.settings.UDPOptions, u.entry.settings.route
	u.entry.Set(UDPOptions{IdleTimeout: time.Millisecond, MaxFlows: o.MaxFlows}, route)
	for deadline := time.Now().Add(patience); u.entry.Flows() > 0 && time.Now().Before(deadline); {
		time.Sleep(time.Millisecond)
	}
	u.entry.Set(o, route)
}

func (u *childUDP) report(r *childReport) {
	r.UDPAddr, r.Flows, r.UDPFailures = u.addr.String(), u.entry.Flows(), u.backend.Stats().ConnectFailures
	r.UDP, r.UDPService = u.entry.Stats(), u.service.Stats()
}

func childRoutes(o childConfig, v *Service) (routes []*Route, err error) {
	if o.TLS {
		r, err := newRoute("named", "HostSNI(`one.test`)", 1, Passthrough, v)
		if err != nil {
			return nil, err
		}
		routes = append(routes, r)
	}
	if o.Plain || !o.TLS {
		r, err := newRoute("plain", "HostSNI(`*`)", 1, NoTLS, v)
		if err != nil {
			return nil, err
		}
		routes = append(routes, r)
	}
	return routes, nil
}

func reportOf(e *Entrypoint, addr string) childReport {
	runtime.GC()
	debug.FreeOSMemory()
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	stats := e.Stats()
	return childReport{
		Addr: addr, RSS: anonymous(), Heap: int64(memory.HeapInuse),
		Active: e.Active(), Pauses: e.Pauses(), ActiveByStat: stats.Active, Opened: stats.Opened,
		Internal: stats.Ended[accesslog.Internal], TimedOut: stats.Ended[accesslog.SniffTimeout],
	}
}

// anonymous returns the anonymous memory of this process in bytes, or -1 if the kernel does not report it.
func anonymous() int64 {
	status, _ := os.ReadFile("/proc/self/status")
	for line := range strings.Lines(string(status)) {
		if rest, ok := strings.CutPrefix(line, "RssAnon:"); ok {
			kb, err := strconv.ParseInt(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(rest), "kB")), 10, 64)
			if err == nil {
				return kb << 10
			}
		}
	}
	return -1
}

// child is a server in its own process.
type child struct {
	t    testing.TB
	in   io.WriteCloser
	out  *json.Decoder
	addr string
}

// childStarting is locked while a child starts. Until it executes its program, it has copies of all sockets, which keep
// their ports bound. Parallel tests that bind a port again after closing it hold the read lock.
var childStarting sync.RWMutex

func startChild(t testing.TB, o childConfig) *child {
	t.Helper()
	return startChildBy(t, func(exe string) *exec.Cmd { return exec.Command(exe) }, o)
}

// startChildBy starts a child with the command that command returns for the executable.
func startChildBy(t testing.TB, command func(exe string) *exec.Cmd, o childConfig) *child {
	t.Helper()
	orders, err := json.Marshal(o)
	if err != nil {
		t.Fatal(err)
	}
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := command(exe)
	cmd.Env = append(os.Environ(), childVariable+"="+string(orders))
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	childStarting.Lock()
	defer childStarting.Unlock()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("child: %v", err)
		}
	})
	c := &child{t: t, in: in, out: json.NewDecoder(out)}
	c.addr = c.report().Addr
	return c
}

func (c *child) report() childReport {
	c.t.Helper()
	return c.do("")
}

// do executes a command and returns the state after it.
func (c *child) do(command string) (r childReport) {
	c.t.Helper()
	if _, err := io.WriteString(c.in, command+"\n"); err != nil {
		c.t.Fatal(err)
	}
	if err := c.out.Decode(&r); err != nil {
		c.t.Fatal(err)
	}
	return r
}
