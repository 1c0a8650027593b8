package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/weirlb/weir/bench/load"
	"github.com/weirlb/weir/bench/proc"
)

// stage has what the balancers of a scenario share.
type stage struct {
	scenario
	dir     string
	backend *tool
	server  *proc.Process // of an application
	origins [2]string
	hello   []byte // content of the requests; nil means a fixed pattern
	h2load  string // path
	machine machine
}

// newStage starts the backend of a scenario.
func newStage(ctx context.Context, sc scenario, m machine) (_ *stage, err error) {
	s := &stage{scenario: sc, machine: m}
	s.connections = min(s.connections, maxConn(m.NoFile))
	switch sc.shape {
	case shapeSNI:
		s.hello, err = load.Hello(sniNames[1])
		s.exchange.Request = len(s.hello)
	case shapeHTTP2:
		s.h2load, err = findProgram("h2load")
	}
	if err != nil {
		return nil, err
	}
	if s.dir, err = os.MkdirTemp("", "weir-bench-"); err != nil {
		return nil, err
	}
	if err := s.startBackend(ctx); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *stage) startBackend(ctx context.Context) (err error) {
	var server realServer = s.application
	if s.defaults != nil {
		server = s.defaults.server
	}
	if server != nil {
		s.origins[0], err = freeAddr(s.network(), "127.0.0.2") // no balancer can take the address between turns
		if err != nil {
			return err
		}
		s.origins[1] = s.origins[0]
		s.server, err = server.serve(ctx, s)
		return err
	}
	j := job{serverTool, load.ServerSpec{Kinds: []load.Exchange{s.exchange, s.exchange}}}
	if s.flows != nil {
		j = job{echoTool, load.EchoSpec{Datagrams: s.flows.Datagrams, Addr: netip.MustParseAddr("127.0.0.1")}}
	}
	if s.backend, err = startTool(j, place{dir: s.dir, cpu: s.machine.LoadCPU}); err != nil {
		return err
	}
	up, err := s.backend.expect(ctx, load.Listening)
	copy(s.origins[:], up.Addrs)
	return err
}

func (s *stage) close() {
	if s.backend != nil {
		s.backend.stop()
	}
	if s.server != nil {
		s.server.Stop(stopGrace)
	}
	os.RemoveAll(s.dir)
}

// instance is a running balancer. Without a process, it stands for the backend itself.
type instance struct {
	at      site
	process *proc.Process
	pids    []int // of all its processes; set after the warm-up, when its workers exist
}

// start runs a balancer with one loop.
func (s *stage) start(ctx context.Context, e *entrant) (instance, error) {
	at, err := s.configure(e, 1)
	if err != nil {
		return instance{}, err
	}
	p, err := e.balancer.start(ctx, e.Path, e.balancer.args, at, s.machine.BalancerCPU)
	return instance{at: at, process: p}, err
}

// configure writes a balancer's files for the scenario.
func (s *stage) configure(e *entrant, loops int) (at site, err error) {
	at = site{
		Network: s.network(), Names: sniNames, Origins: s.origins, Dir: filepath.Join(s.dir, fmt.Sprint(e.Name, "-", loops)),
		NoFile: s.machine.NoFile, MaxConn: maxConn(s.machine.NoFile),
	}
	if at.Listen, err = freeAddr(at.Network, "127.0.0.1"); err != nil {
		return at, err
	}
	if at.Admin, err = freeAddr("tcp", "127.0.0.1", at.Listen); err != nil {
		return at, err
	}
	if err := cmp.Or(os.Mkdir(at.Dir, 0o755), at.addScenario(s.scenario), e.balancer.addPorts(&at)); err != nil {
		return at, err
	}
	at.Loops = loops
	err = e.balancer.write(s.shape, &at)
	return at, err
}

// client returns the job of a load generator that measures for d after a warm-up.
func (s *stage) client(at site, d time.Duration) job {
	warm := d / 4
	var secure *load.TLS
	if s.shape.secure() {
		secure = &load.TLS{Name: at.Hosts[0], Certificate: at.der, PostQuantum: s.mlkem}
	}
	switch {
	case s.flows != nil:
		spec := *s.flows
		spec.Addr, spec.Flows, spec.Hold = at.Listen, s.connections, s.idle
		spec.Patience, spec.Warm, spec.Duration = patience, warm, d
		return job{flowsTool, spec}
	case s.shape == shapeHTTP2:
		return job{streamsTool, load.StreamSpec{
			Program: s.h2load, Addr: at.Listen, Name: secure.Name, Connections: s.connections, Streams: s.streams,
			Answer: s.exchange.Answer, Warm: warm / 3, Duration: d, Dir: at.Dir, // it warms up three times
		}}
	case s.shape == shapeHTTP3:
		return job{requestsTool, load.RequestsSpec{
			Version: 3, Addr: at.Listen, TLS: *secure, Connections: s.connections, Streams: s.streams,
			Answer: s.exchange.Answer, Close: s.exchange.Close, Warm: warm, Duration: d, Hold: s.idle,
		}}
	}
	return job{clientTool, load.ClientSpec{
		Addr: at.Listen, Connections: s.connections, Exchange: s.exchange, Payload: s.hello, Targets: s.targets,
		TLS: secure, Rate: s.rate, Warm: warm, Duration: d, Hold: s.idle,
	}}
}

// warmUp lets the heap and the connection pools of a balancer grow.
func (s *stage) warmUp(ctx context.Context, in *instance, d time.Duration) (err error) {
	if _, err = s.turn(ctx, *in, d); err == nil {
		in.pids, err = proc.Members(in.process.PID)
	}
	return withExit(in.process, err)
}

// turn measures the CPU time of a balancer under load.
func (s *stage) turn(ctx context.Context, in instance, d time.Duration) (sample, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*d+reportGrace)
	defer cancel()
	if s.application != nil {
		clock := proc.ClockOf(in.pids)
		res, err := s.application.drive(ctx, s, in.at.Listen, d)
		return sampleOf(s.unit(), clock.Lap(), res), cmp.Or(err, checkResult(res))
	}
	client, err := startTool(s.client(in.at, d), place{dir: s.dir, cpu: s.machine.LoadCPU, metered: in.pids})
	if err != nil {
		return sample{}, err
	}
	defer client.stop()
	if _, err := client.expect(ctx, load.Measuring); err != nil {
		return sample{}, err
	}
	done, err := client.expect(ctx, load.Finished)
	if err != nil {
		return sample{}, err
	}
	client.finish(ctx)
	return sampleOf(s.unit(), done.CPU, *done.Result), checkResult(*done.Result)
}

// checkResult returns an error if the result has wrong answers or no work.
func checkResult(res load.Result) error {
	if res.Exchanges == 0 && res.Bytes < megabyte {
		return fmt.Errorf("not one exchange; %d errors, the last: %q", res.Errors, res.LastError)
	}
	if res.Wrong > 0 {
		return fmt.Errorf("%d wrong answers, the last: %s", res.Wrong, res.LastError)
	}
	return nil
}

func sampleOf(u unit, cpu time.Duration, res load.Result) sample {
	cost := over(cpu.Seconds()*1e6, float64(res.Exchanges))
	if u == perGigabyte {
		cost = over(cpu.Seconds()*1e3, float64(res.Bytes)/gigabyte)
	}
	return sample{
		Cost: math.Round(cost*1000) / 1000, Rate: math.Round(over(float64(res.Exchanges), res.Elapsed.Seconds())),
		P50: res.P50.Microseconds(), P99: res.P99.Microseconds(), P999: res.P999.Microseconds(), Errors: res.Errors + res.Lost,
	}
}

// hold measures the memory that idle connections add to a new balancer. It waits for settle before each reading.
func (s *stage) hold(ctx context.Context, in instance, settle time.Duration) (sample, error) {
	resident := func() (float64, error) {
		if err := pause(ctx, settle); err != nil {
			return 0, err
		}
		used, err := proc.Measure(in.process.PID)
		return float64(used.RSS) / 1024, err
	}
	before, err := resident()
	if err != nil {
		return sample{}, err
	}
	client, err := startTool(s.client(in.at, 0), place{dir: s.dir, cpu: s.machine.LoadCPU})
	if err != nil {
		return sample{}, err
	}
	defer client.stop()
	if _, err := client.expect(ctx, load.Holding); err != nil {
		return sample{}, err
	}
	after, err := resident()
	return sample{Cost: (after - before) / float64(s.connections)}, err
}
