package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/bench/load"
	"github.com/weirlb/weir/bench/proc"
)

// dnsApp is dnsperf with Unbound. Queries and responses have mixed sizes, because the kernel can send datagrams of equal
// size as one.
type dnsApp struct{}

const unboundConfig = `server:
  interface: %s
  username: ""
  chroot: ""
  directory: "."
  pidfile: ""
  use-syslog: no
  so-rcvbuf: 4m
  module-config: "iterator"
  local-zone: "." refuse
  local-zone: "bench.test." static
  local-data: "www.bench.test. A 192.0.2.1"
`

func (dnsApp) serve(ctx context.Context, s *stage) (*proc.Process, error) {
	config := fmt.Appendf(nil, unboundConfig, strings.Replace(s.origins[0], ":", "@", 1))
	var queries []byte
	r := rand.New(rand.NewPCG(1, 1))
	for i := range 1000 {
		name := fmt.Sprintf("%s%d.bench.test.", strings.Repeat("n", r.IntN(40)), i)
		kind, prefix := "A", "192.0.2."
		if i%3 == 0 {
			kind, prefix = "AAAA", "2001:db8::"
		}
		for record := range 1 + r.IntN(8) {
			config = fmt.Appendf(config, "  local-data: \"%s %s %s%d\"\n", name, kind, prefix, record)
		}
		queries = fmt.Appendln(queries, name, kind)
	}
	err := errors.Join(os.WriteFile(filepath.Join(s.dir, "unbound.conf"), config, 0o644),
		os.WriteFile(filepath.Join(s.dir, "queries"), queries, 0o644))
	if err != nil {
		return nil, err
	}
	return startServer(ctx, s, "start of service", "unbound", "-d", "-c", "unbound.conf")
}

func (dnsApp) drive(ctx context.Context, s *stage, addr string, d time.Duration) (load.Result, error) {
	host, port, _ := strings.Cut(addr, ":")
	output, err := runProgram(ctx, s, "dnsperf", "-s", host, "-p", port, "-d", "queries",
		"-c", strconv.Itoa(s.connections), "-l", fmt.Sprint(d.Seconds()))
	res := resultAt(numberAfter(output, "Queries completed:"), numberAfter(output, "Queries per second:"))
	res.Lost = int(numberAfter(output, "Queries lost:"))
	res.Wrong, res.LastError = res.Exchanges-int(numberAfter(output, "NOERROR")), output
	return res, err
}

// syslogApp sends messages of mixed sizes from many ports, and collects them in the same thread. It limits the messages
// in flight, so that it finds the highest rate at which no buffer overflows.
type syslogApp struct{}

const (
	syslogWindow = 64
	syslogHeader = "<134>Jan 10 12:00:00 web app[1]: "
)

func (syslogApp) serve(context.Context, *stage) (*proc.Process, error) { return nil, nil }

func (a syslogApp) drive(_ context.Context, s *stage, addr string, d time.Duration) (res load.Result, err error) {
	sockets := make([]socket, 1+s.connections)
	for i := range sockets {
		sockets[i], err = newSocket(unix.SOCK_DGRAM)
		if err != nil {
			return res, err
		}
		defer sockets[i].close()
	}
	collector, senders := sockets[0], sockets[1:]
	origin, to := netip.MustParseAddrPort(s.origins[0]), netip.MustParseAddrPort(addr)
	err = unix.Bind(int(collector), &unix.SockaddrInet4{Addr: origin.Addr().As4(), Port: int(origin.Port())})
	for _, sender := range senders {
		err = errors.Join(err, sender.connect(to.Addr().As4(), to.Port()))
	}
	if err != nil {
		return res, err
	}
	defer pinThread(s.machine.LoadCPU)()
	return a.exchange(senders, collector, d)
}

func (syslogApp) exchange(senders []socket, collector socket, d time.Duration) (res load.Result, err error) {
	message, received := []byte(syslogHeader+strings.Repeat("x", 400)), make([]byte, 1024)
	r := rand.New(rand.NewPCG(1, 1))
	for start := time.Now(); res.Elapsed < d || res.Exchanges < res.Sent; res.Elapsed = time.Since(start) {
		if res.Elapsed < d && res.Sent-res.Exchanges < syslogWindow {
			size := len(message) - r.IntN(360)
			if err := senders[res.Sent%len(senders)].send(message[:size]); err != nil {
				return res, err
			}
			res.Sent++
			continue
		}
		n, err := unix.Read(int(collector), received)
		switch {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return res, fmt.Errorf("%d messages are lost: %w", res.Sent-res.Exchanges, err)
		case !bytes.HasPrefix(received[:n], message[:len(syslogHeader)]):
			return res, fmt.Errorf("the collector got %q", received[:n])
		default:
			res.Exchanges++
		}
	}
	return res, nil
}

// pinThread runs the calling goroutine on one CPU until it calls unpin.
func pinThread(cpu int) (unpin func()) {
	if cpu == proc.Anywhere {
		return func() {}
	}
	runtime.LockOSThread()
	var before, one unix.CPUSet
	one.Set(cpu)
	_ = unix.SchedGetaffinity(0, &before) // thisMachine has made the same call, and has chosen the CPU from its result
	_ = unix.SchedSetaffinity(0, &one)
	return func() {
		_ = unix.SchedSetaffinity(0, &before)
		runtime.UnlockOSThread()
	}
}
