package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/weirlb/weir/bench/proc"
)

// crowdCommand is the command that lets weir and its machine die under many connections, while its configuration changes.
const crowdCommand = "failover-load"

// crowdOptions has the flags of that command.
type crowdOptions struct {
	Weir                          string
	Connections, Servers, Reloads int           // reloads a minute
	Phase                         time.Duration // of each part
}

func parseCrowd(args []string, errOut io.Writer) (o crowdOptions, err error) {
	flags := flag.NewFlagSet("bench "+crowdCommand, flag.ContinueOnError)
	flags.SetOutput(errOut)
	flags.StringVar(&o.Weir, "weir", "bin/weir", "path of weir")
	flags.IntVar(&o.Connections, "connections", 10000, "open connections, 1 to 15000")
	flags.IntVar(&o.Servers, "servers", 1000, "servers, 2 to 10000")
	flags.IntVar(&o.Reloads, "reloads", 100, "reloads a minute, 1 to 1000")
	flags.DurationVar(&o.Phase, "phase", 30*time.Second, "time of each of the three parts, 5s to 1h")
	if err := readFlags(flags, args); err != nil {
		return o, err
	}
	if o.Connections < 1 || o.Connections > 15000 || o.Servers < 2 || o.Servers > 10000 || o.Reloads < 1 || o.Reloads > 1000 || o.Phase < 5*time.Second || o.Phase > time.Hour {
		return o, misused(flags, "-connections %d -servers %d -reloads %d -phase %v: use 1 to 15000, 2 to 10000, 1 to 1000, 5s to 1h", o.Connections, o.Servers, o.Reloads, o.Phase)
	}
	o.Weir, err = findProgram(o.Weir)
	return o, err
}

// benchCrowd runs the measurement in a network namespace of its own. It needs root.
func benchCrowd(ctx context.Context, o crowdOptions, out, progress io.Writer) error {
	return inOwnNetwork(ctx, crowdTool, o, out, progress)
}

const crowdConfig = `admin: { address: "127.0.0.1:9901" }
entryPoints:
  line: { address: "10.0.0.100:5400", forwarding: kernel, keepClientAddress: true }
tcp:
  routers: { line: { rule: "HostSNI(` + "`*`" + `)", service: line } }
  services:
    line:
      loadBalancer:
        strategy: maglev
        healthCheck: { type: tcp, interval: 10s, timeout: 5s }
        servers: [ {{range .Servers}}{ address: "{{.}}:5401" }, {{end}} ]
cluster:
  name: bench
  node: "{{.Host.Name}}"
  bind: "{{.Host.Addr}}:7946"
  join: [ "{{.Host.Other}}" ]
  keyFile: "{{.Host.Dir}}/key"
  stateFile: "{{.Host.Dir}}/state"
  addresses: [ { address: 10.0.0.100, with: 10.0.0.101 } ]
`

// crowdScene is a failoverScene whose server has thousands of addresses.
type crowdScene struct {
	failoverScene
	o       crowdOptions
	servers []string

	mu      sync.Mutex // for what follows, and for the processes of the balancers
	reloads int
}

// measureCrowd is benchCrowd in the namespace.
func measureCrowd(text string, out, progress io.Writer) error {
	var o crowdOptions
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background()) // the caller ends this process
	defer cancel()
	runtime.LockOSThread() // the kernel ends programs with the thread that has started them
	defer runtime.UnlockOSThread()
	dir, err := os.MkdirTemp("", "weir-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	s := &crowdScene{failoverScene: failoverScene{dir: dir}, o: o}
	defer s.close()
	if err := s.build(ctx); err != nil {
		return err
	}
	clients, err := startCrowd(s.client.via, crowdClient{
		Target: movingAddress + ":5400", Connections: o.Connections, Interval: 5 * time.Second, Pause: 50 * time.Millisecond,
	}, progress)
	if err != nil {
		return err
	}
	defer clients.stop()
	if _, err := clients.report(); err != nil { // all have connected
		return err
	}
	var reloading sync.WaitGroup
	defer reloading.Wait()
	defer cancel()
	reloading.Go(func() { s.reload(ctx, progress) })

	fmt.Fprint(out, "| | open connections | ended | longest wait | new connections | failed | longest wait | reloads |\n|---|--:|--:|--:|--:|--:|--:|--:|\n")
	for _, phase := range []struct {
		name string
		do   func(owner *failoverHost) error
	}{
		{"reloads", func(*failoverHost) error { return nil }},
		{"`kill -9` of weir", func(owner *failoverHost) error {
			s.die(owner)
			time.Sleep(o.Phase / 2)
			return s.startWeir(owner)
		}},
		{"its machine dies", func(owner *failoverHost) error {
			// Cut the link first. Otherwise, the other node learns from the kernel that weir has exited.
			if err := runLine(ctx, "", "ip", "link", "set", owner.port, "down"); err != nil {
				return err
			}
			s.die(owner)
			return nil
		}},
	} {
		owner := s.owner(ctx)
		if owner == nil {
			return fmt.Errorf("%s: no balancer has the address%s", phase.name, s.logs())
		}
		if _, err := clients.report(); err != nil {
			return err
		}
		before, began := s.count(), time.Now()
		if err := phase.do(owner); err != nil {
			return err
		}
		time.Sleep(o.Phase - time.Since(began))
		r, err := clients.report()
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "| %s | %d | %d | %.2f s | %d | %d | %.2f s | %d |\n",
			phase.name, o.Connections, r.Ended, r.Longest.Seconds(), r.New, r.Failed, r.LongestNew.Seconds(), s.count()-before)
		if r.Example != "" {
			fmt.Fprintf(progress, "%s: %s\n", phase.name, r.Example)
		}
	}
	return nil
}

// build creates the network, and starts the servers and the balancers.
func (s *crowdScene) build(ctx context.Context) error {
	if err := s.connect(ctx); err != nil {
		return err
	}
	for i := range s.o.Servers {
		s.servers = append(s.servers, fmt.Sprintf("10.1.%d.%d", i/250, i%250+1))
	}
	if err := s.server.do(ctx, "ip", "route", "add", "local", "10.1.0.0/16", "dev", "lo"); err != nil {
		return err
	}
	if err := inNamespace(s.server.via, func() error {
		l, err := net.Listen("tcp", ":5401")
		if err == nil {
			go echoLines(l)
		}
		return err
	}); err != nil {
		return err
	}
	for _, b := range s.balancers {
		if err := b.do(ctx, "ip", "route", "add", "10.1.0.0/16", "via", s.server.Addr); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(b.Dir, "key"), []byte(base64.StdEncoding.EncodeToString(make([]byte, 32))), 0o600); err != nil {
			return err
		}
		if err := s.configure(b, false); err != nil {
			return err
		}
		if err := s.startWeir(b); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for {
		ready := s.owner(ctx) != nil
		for _, b := range s.balancers {
			ready = ready && b.do(ctx, "sh", "-c", "nft list ruleset | grep -q jhash") == nil
		}
		if ready {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("the balancers have no rules%s", s.logs())
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// configure writes a balancer's configuration, with all servers or without the last hundredth.
func (s *crowdScene) configure(b *failoverHost, fewer bool) error {
	servers := s.servers
	if fewer {
		servers = servers[:len(servers)-len(servers)/100-1]
	}
	text, err := fillTemplate(crowdConfig, struct {
		Host    *failoverHost
		Servers []string
	}{b, servers})
	if err != nil {
		return err
	}
	file := filepath.Join(b.Dir, "weir.yaml")
	if err := os.WriteFile(file+".new", []byte(text), 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

// startWeir returns when weir serves. Before, the signal for a reload would end it.
func (s *crowdScene) startWeir(b *failoverHost) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := b.start("weir.log", s.o.Weir, "run", "-c", filepath.Join(b.Dir, "weir.yaml")); err != nil {
		return err
	}
	for end := time.Now().Add(startLimit); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if log, err := os.ReadFile(filepath.Join(b.Dir, "weir.log")); err == nil && strings.Contains(string(log), "msg=serving") {
			return nil
		}
	}
	return fmt.Errorf("weir does not serve%s", s.logs())
}

func (s *crowdScene) die(b *failoverHost) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b.die()
}

func (s *crowdScene) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reloads
}

// reload changes the servers of both balancers again and again.
func (s *crowdScene) reload(ctx context.Context, progress io.Writer) {
	tick := time.NewTicker(time.Minute / time.Duration(s.o.Reloads))
	defer tick.Stop()
	for fewer := true; ; fewer = !fewer {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for _, b := range s.balancers {
			if err := s.configure(b, fewer); err != nil {
				fmt.Fprintln(progress, err)
			}
		}
		s.mu.Lock()
		s.reloads++
		for _, b := range s.balancers {
			for _, p := range b.running {
				_ = syscall.Kill(p.PID, syscall.SIGHUP)
			}
		}
		s.mu.Unlock()
	}
}

// owner returns the balancer that has the address, nil if none has.
func (s *crowdScene) owner(ctx context.Context) *failoverHost {
	for _, b := range s.balancers {
		if b.do(ctx, "sh", "-c", "ip address show dev eth0 | grep -q "+movingAddress+"/") == nil {
			return b
		}
	}
	return nil
}

func (s *failoverScene) logs() string {
	var all strings.Builder
	for _, b := range s.balancers {
		found, _ := filepath.Glob(b.Dir + "/*.log")
		for _, log := range found {
			fmt.Fprintf(&all, "\n%s:\n%s", log, proc.Tail(log, 1500))
		}
	}
	return all.String()
}
