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
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/weirlb/weir/bench/proc"
)

// failoverCommand is the command that lets the machine of a balancer die under open connections.
const failoverCommand = "failover"

// failoverPatience is how long a connection may stand still. It then counts as lost.
const failoverPatience = 15 * time.Second

// failoverOptions has the flags of that command.
type failoverOptions struct {
	Weir, HAProxy, Keepalived string // empty = not measured
	Runs, Connections         int
}

func parseFailover(args []string, errOut io.Writer) (o failoverOptions, err error) {
	flags := flag.NewFlagSet("bench "+failoverCommand, flag.ContinueOnError)
	flags.SetOutput(errOut)
	flags.StringVar(&o.Weir, "weir", "bin/weir", "path of weir; empty = do not measure it")
	flags.StringVar(&o.HAProxy, "haproxy", pinned("haproxy"), "path of HAProxy; empty = do not measure it")
	flags.StringVar(&o.Keepalived, "keepalived", "keepalived", "path of keepalived, which moves the address of HAProxy")
	flags.IntVar(&o.Runs, "runs", 30, "failures for each balancer, 1 to 1000")
	flags.IntVar(&o.Connections, "connections", 5, "downloads, and as many sessions of psql, 1 to 100")
	if err := readFlags(flags, args); err != nil {
		return o, err
	}
	if o.Runs < 1 || o.Runs > 1000 || o.Connections < 1 || o.Connections > 100 {
		return o, misused(flags, "-runs %d -connections %d: use 1 to 1000, 1 to 100", o.Runs, o.Connections)
	}
	programs := []*string{&o.Weir, &o.HAProxy, &o.Keepalived}
	if o.HAProxy == "" {
		programs = programs[:1]
	}
	for _, path := range programs {
		if *path != "" {
			if *path, err = findProgram(*path); err != nil {
				return o, err
			}
		}
	}
	return o, nil
}

// benchFailover runs the measurement in a network namespace of its own. It needs root.
func benchFailover(ctx context.Context, o failoverOptions, out, progress io.Writer) error {
	return inOwnNetwork(ctx, failoverTool, o, out, progress)
}

// inOwnNetwork runs a hidden command of this program in a new network namespace.
func inOwnNetwork(ctx context.Context, tool string, options any, out, progress io.Writer) error {
	text, err := json.Marshal(options)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, self, tool, string(text))
	cmd.Stdout, cmd.Stderr = out, progress
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("measure in a network namespace: %w", err)
	}
	return nil
}

// pair is a way to run two balancers with one address.
type pair struct {
	name  string
	files map[string]string // templates by file name
	lines [][]string        // programs with their arguments, templates
	paths func(failoverOptions) []string
}

// Addresses of the service and of the servers' gateway. Both move.
const (
	movingAddress = "10.0.0.100"
	movingGateway = "10.0.0.101"
)

var pairs = []pair{
	{"weir, `forwarding: kernel`", map[string]string{"weir.yaml": `admin: { address: "127.0.0.1:9901" }
entryPoints:
  files: { address: "10.0.0.100:8080", forwarding: kernel, keepClientAddress: true }
  db: { address: "10.0.0.100:5432", forwarding: kernel, keepClientAddress: true }
tcp:
  routers:
    files: { entryPoints: files, rule: "HostSNI(` + "`*`" + `)", service: files }
    db: { entryPoints: db, rule: "HostSNI(` + "`*`" + `)", service: db }
  services:
    files: { loadBalancer: { strategy: maglev, servers: [ { address: "{{.Server}}:8080" } ] } }
    db: { loadBalancer: { strategy: maglev, servers: [ { address: "{{.Server}}:5432" } ] } }
cluster:
  name: bench
  node: "{{.Name}}"
  bind: "{{.Addr}}:7946"
  join: [ "{{.Other}}" ]
  keyFile: "{{.Dir}}/key"
  stateFile: "{{.Dir}}/state"
  addresses: [ { address: 10.0.0.100, with: 10.0.0.101, prefer: [ one, two ] } ]
`}, [][]string{{"run", "-c", "{{.Dir}}/weir.yaml"}}, func(o failoverOptions) []string { return []string{o.Weir} }},
	{"HAProxy with keepalived", map[string]string{"haproxy.cfg": `defaults
  timeout connect 5s
  timeout client 1m
  timeout server 1m
listen files
  bind 10.0.0.100:8080 transparent
  server s {{.Server}}:8080
listen db
  bind 10.0.0.100:5432 transparent
  server s {{.Server}}:5432
`, "keepalived.conf": `vrrp_instance service {
  state BACKUP
  interface eth0
  virtual_router_id 51
  priority {{if eq .Name "one"}}150{{else}}100{{end}}
  advert_int 1
  virtual_ipaddress { 10.0.0.100/32 }
}
`}, [][]string{
		{"-db", "-f", "{{.Dir}}/haproxy.cfg"},
		{"-n", "-l", "-P", "-f", "{{.Dir}}/keepalived.conf", "-p", "{{.Dir}}/main.pid", "-r", "{{.Dir}}/vrrp.pid"},
	}, func(o failoverOptions) []string {
		if o.HAProxy == "" {
			return []string{""}
		}
		return []string{o.HAProxy, o.Keepalived}
	}},
}

// failoverHost is a network namespace on the bridge.
type failoverHost struct {
	Name, Addr, Dir string
	Other, Server   string // addresses of the other balancer and of the server

	via     []string
	port    string // its interface on the bridge
	holder  *tool
	running []*proc.Process
}

// failoverScene has a client, a server and two balancers on one network.
type failoverScene struct {
	o              failoverOptions
	dir            string
	client, server *failoverHost
	balancers      [2]*failoverHost
}

// measureFailover is benchFailover in the namespace.
func measureFailover(text string, out, progress io.Writer) error {
	var o failoverOptions
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		return err
	}
	ctx := context.Background() // the caller ends this process
	runtime.LockOSThread()      // the kernel ends programs with the thread that has started them
	defer runtime.UnlockOSThread()
	dir, err := os.MkdirTemp("", "weir-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	s := &failoverScene{o: o, dir: dir}
	defer s.close()
	if err := s.build(ctx); err != nil {
		return err
	}
	fmt.Fprint(out, "| | connections | go on | longest wait, median | worst |\n|---|--:|--:|--:|--:|\n")
	for _, p := range pairs {
		if p.paths(o)[0] == "" {
			continue
		}
		var waits []float64
		total, kept := 0, 0
		for run := range o.Runs {
			all, err := s.run(ctx, p)
			if err != nil {
				return fmt.Errorf("%s, run %d: %w", p.name, run+1, err)
			}
			longest, lost := time.Duration(0), 0
			var why error
			for _, c := range all {
				if c.err != nil {
					lost, why = lost+1, c.err
				} else {
					longest = max(longest, c.longest)
				}
			}
			total, kept = total+len(all), kept+len(all)-lost
			if longest > 0 {
				waits = append(waits, longest.Seconds())
			}
			fmt.Fprintf(progress, "%s, run %d: %d of %d go on, after %.2f s at most; error of a lost one: %v\n", p.name, run+1, len(all)-lost, len(all), longest.Seconds(), why)
		}
		if len(waits) == 0 {
			fmt.Fprintf(out, "| %s | %d | %d | - | - |\n", p.name, total, kept)
			continue
		}
		fmt.Fprintf(out, "| %s | %d | %d | %.2f s | %.2f s |\n", p.name, total, kept, median(waits), slices.Max(waits))
	}
	return nil
}

// build creates the network and starts the servers.
func (s *failoverScene) build(ctx context.Context) error {
	if err := s.connect(ctx); err != nil {
		return err
	}
	if err := inNamespace(s.server.via, func() error { return serveDownloads(s.server.Addr + ":8080") }); err != nil {
		return err
	}
	return s.startPostgres(ctx)
}

// connect creates the network.
func (s *failoverScene) connect(ctx context.Context) error {
	for _, line := range []string{"ip link set lo up", "ip link add br0 type bridge", "ip link set br0 up"} {
		if err := runLine(ctx, "", strings.Fields(line)...); err != nil {
			return err
		}
	}
	for i, place := range []struct {
		name string
		host **failoverHost
	}{{"client", &s.client}, {"server", &s.server}, {"one", &s.balancers[0]}, {"two", &s.balancers[1]}} {
		h, err := s.addHost(ctx, place.name, i+1)
		if h != nil {
			*place.host = h
		}
		if err != nil {
			return err
		}
	}
	for i, b := range s.balancers {
		b.Other, b.Server = s.balancers[1-i].Addr, s.server.Addr
		if err := b.do(ctx, "sysctl", "-q", "-w", "net.ipv4.ip_forward=1"); err != nil {
			return err
		}
	}
	// The way back leads through whichever balancer has the gateway's address. For HAProxy the client is the balancer, so it does not matter.
	return s.server.do(ctx, "ip", "route", "add", s.client.Addr+"/32", "via", movingGateway)
}

func (s *failoverScene) addHost(ctx context.Context, name string, number int) (*failoverHost, error) {
	h := &failoverHost{Name: name, Addr: fmt.Sprintf("10.0.0.%d", number), Dir: filepath.Join(s.dir, name), port: "port" + strconv.Itoa(number)}
	if err := os.Mkdir(h.Dir, 0o755); err != nil {
		return nil, err
	}
	var err error
	h.holder, h.via, err = addToBridge(ctx, h.Dir, h.port, h.Addr)
	return h, err
}

// do runs a program on the host.
func (h *failoverHost) do(ctx context.Context, line ...string) error {
	path, err := findProgram(line[0])
	if err != nil {
		return err
	}
	return runLine(ctx, "", slices.Concat(h.via, []string{path}, line[1:])...)
}

// start starts a program on the host that goes on.
func (h *failoverHost) start(log string, line ...string) error {
	all := slices.Concat(h.via, line)
	p, err := proc.Start(proc.Command{Path: all[0], Args: all[1:], Dir: h.Dir, CPU: proc.Anywhere, Log: filepath.Join(h.Dir, log)})
	if err == nil {
		h.running = append(h.running, p)
	}
	return err
}

// die kills all programs of a host at once.
func (h *failoverHost) die() {
	for _, p := range h.running {
		p.Kill()
	}
	h.running = nil
}

func (s *failoverScene) close() {
	for _, h := range []*failoverHost{s.client, s.server, s.balancers[0], s.balancers[1]} {
		if h != nil {
			h.die()
			if h.holder != nil {
				h.holder.stop()
			}
		}
	}
}

// serveDownloads sends without end to everybody who connects.
func serveDownloads(addr string) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() {
				defer conn.Close()
				for piece := make([]byte, 16<<10); ; time.Sleep(10 * time.Millisecond) {
					if _, err := conn.Write(piece); err != nil {
						return
					}
				}
			}()
		}
	}()
	return nil
}

// startPostgres starts a server that trusts everybody.
func (s *failoverScene) startPostgres(ctx context.Context) error {
	found, err := filepath.Glob("/usr/lib/postgresql/*/bin/postgres")
	if err != nil || len(found) == 0 {
		return fmt.Errorf("PostgreSQL is not installed (apt-get install postgresql)")
	}
	bin, data := filepath.Dir(found[0]), filepath.Join(s.dir, "postgres")
	if err := os.Chmod(s.dir, 0o755); err != nil {
		return err
	}
	for _, line := range [][]string{
		{"install", "-d", "-o", "postgres", data},
		{"runuser", "-u", "postgres", "--", bin + "/initdb", "-D", data, "-A", "trust", "--no-sync"},
		{"sh", "-c", "echo 'host all all 0.0.0.0/0 trust' >> " + data + "/pg_hba.conf"},
	} {
		if err := runLine(ctx, "", line...); err != nil {
			return err
		}
	}
	return s.server.start("postgres.log", "runuser", "-u", "postgres", "--", bin+"/postgres", "-D", data, "-h", s.server.Addr, "-k", data, "-c", "fsync=off")
}

// run starts the balancers, lets the one with the address die, and returns what has become of the connections.
func (s *failoverScene) run(ctx context.Context, p pair) ([]*failoverConn, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	key := base64.StdEncoding.EncodeToString(make([]byte, 32))
	for _, b := range s.balancers {
		defer b.die()
		if err := b.clean(ctx); err != nil {
			return nil, err
		}
		if err := os.WriteFile(filepath.Join(b.Dir, "key"), []byte(key), 0o600); err != nil {
			return nil, err
		}
		for name, text := range p.files {
			text, err := fillTemplate(text, b)
			if err != nil {
				return nil, err
			}
			if err := os.WriteFile(filepath.Join(b.Dir, name), []byte(text), 0o600); err != nil {
				return nil, err
			}
		}
		for i, path := range p.paths(s.o) {
			line := []string{path}
			for _, arg := range p.lines[i] {
				arg, err := fillTemplate(arg, b)
				if err != nil {
					return nil, err
				}
				line = append(line, arg)
			}
			if err := b.start(filepath.Base(path)+".log", line...); err != nil {
				return nil, err
			}
		}
	}
	owner, err := s.awaitOwner(ctx)
	if err != nil {
		return nil, err
	}
	var all []*failoverConn
	for range s.o.Connections {
		all = append(all, &failoverConn{use: s.download}, &failoverConn{use: s.query})
	}
	var wait sync.WaitGroup
	ctx, stop := context.WithCancel(ctx)
	defer wait.Wait()
	defer stop()
	for _, c := range all {
		wait.Go(func() {
			if err := c.use(ctx, c.moved); err != nil && ctx.Err() == nil {
				c.fail(err)
			}
		})
	}
	if err := awaitAll(ctx, all, func(c *failoverConn) bool { return c.count > 20 }); err != nil {
		return nil, err
	}
	if err := runLine(ctx, "", "ip", "link", "set", owner.port, "down"); err != nil {
		return nil, err
	}
	owner.die()
	died := time.Now()
	err = awaitAll(ctx, all, func(c *failoverConn) bool {
		return c.err != nil || c.last.Sub(died) > 2*time.Second || time.Since(c.last) > failoverPatience
	})
	if err != nil {
		return nil, err
	}
	for _, c := range all {
		c.mu.Lock()
		if c.err == nil && time.Since(c.last) > failoverPatience {
			c.err = os.ErrDeadlineExceeded
		}
		c.mu.Unlock()
	}
	return all, nil
}

// clean removes what killed balancers have left.
func (h *failoverHost) clean(ctx context.Context) error {
	_ = os.Remove(filepath.Join(h.Dir, "state"))
	for _, addr := range []string{movingAddress, movingGateway} {
		_ = h.do(ctx, "ip", "address", "delete", addr+"/32", "dev", "eth0") // it may not be there
	}
	if err := h.do(ctx, "nft", "flush", "ruleset"); err != nil {
		return err
	}
	return runLine(ctx, "", "ip", "link", "set", h.port, "up")
}

// awaitOwner returns the balancer that has the address, once clients get through.
func (s *failoverScene) awaitOwner(ctx context.Context) (*failoverHost, error) {
	for {
		err := s.download(ctx, func() bool { return false })
		for _, b := range s.balancers {
			if err == nil && b.do(ctx, "sh", "-c", "ip address show dev eth0 | grep -q "+movingAddress+"/") == nil {
				return b, nil
			}
		}
		if ctx.Err() != nil {
			return nil, fmt.Errorf("clients do not get through: %w%s", err, s.logs())
		}
		time.Sleep(100 * time.Millisecond)
	}
}
