package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"github.com/weirlb/weir/bench/proc"
)

// defaultsFamily names the scenarios that time requests through balancers with default settings, with nothing pinned.
const defaultsFamily = "default"

// defaultsSpec is the part of a scenario that only defaultsFamily has.
type defaultsSpec struct {
	scheme   string // for `weir proxy`; empty = the configuration file of the scenario's shape
	server   realServer
	protocol clientProtocol
	pooled   bool // otherwise, each request has its own connection
}

func defaultsScenarios() []scenario {
	of := func(name, title string, sh shape, spec defaultsSpec) scenario {
		sc := scenario{name: defaultsFamily + "-" + name, title: title, shape: sh, defaults: &spec}
		sc.exchange.HTTP = sh == shapeHTTP
		return sc
	}
	return []scenario{
		of("redis-pool", "Redis, pool", shapeTCP, defaultsSpec{"redis", redisApp{}, redisProtocol, true}),
		of("redis", "Redis, new connection", shapeTCP, defaultsSpec{"redis", redisApp{}, redisProtocol, false}),
		of("postgres-pool", "PostgreSQL, pool", shapeTCP, defaultsSpec{"postgres", postgresApp{}, postgresProtocol, true}),
		of("postgres", "PostgreSQL, new connection", shapeTCP, defaultsSpec{"postgres", postgresApp{}, postgresProtocol, false}),
		of("dns", "DNS, new socket", shapeUDPDNS, defaultsSpec{"dns", dnsApp{}, dnsProtocol, false}),
		of("sni", "TLS by SNI, new connection", shapeSNI, defaultsSpec{"", webServer{tls: true}, httpsProtocol, false}),
		of("http", "HTTP, pool", shapeHTTP, defaultsSpec{"http", webServer{}, httpProtocol, true}),
		{name: quietScenario, title: "Quiet nodes of the README's pair", shape: shapeTCP},
	}
}

// manyLoops exposes delays between loops on a small machine.
const manyLoops = 8

// measureDefaults returns an outcome for each traffic pattern, first with a loop per CPU and then with manyLoops.
func measureDefaults(ctx context.Context, r *runner, sc scenario) ([]*outcome, error) {
	unpinned := r.machine
	unpinned.BalancerCPU, unpinned.LoadCPU = proc.Anywhere, proc.Anywhere
	s, err := newStage(ctx, sc, unpinned)
	if err != nil {
		return nil, err
	}
	defer s.close()
	// This process is the client. It has one thread, and collects garbage only between turns.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	usual, err := measurePatterns(ctx, r, s, 0, sparse, bursts, serial, saturated)
	if err != nil {
		return nil, err
	}
	many, err := measurePatterns(ctx, r, s, manyLoops, bursts)
	return append(usual, many...), err
}

// measurePatterns starts the balancers with a number of loops, or with their default for 0.
func measurePatterns(ctx context.Context, r *runner, s *stage, loops int, patterns ...pattern) ([]*outcome, error) {
	clients := []*timedClient{newTimedClient(directName, s.origins[0], s.scenario)}
	for _, e := range r.entrants {
		// Traefik and Caddy are never the best rival here.
		if e.balancer.without(s.shape) != "" || e.Name == "traefik" || e.Name == "caddy" {
			continue
		}
		in, err := startWithDefaults(ctx, s, e, loops)
		if err != nil {
			return nil, err
		}
		defer in.process.Stop(0)
		clients = append(clients, newTimedClient(e.Name, in.at.Listen, s.scenario))
	}
	var all []*outcome
	for _, p := range patterns {
		got := &outcome{Name: s.name, Title: s.title, Pattern: p.name, Loops: loops}
		if err := timePattern(ctx, r, p, clients, got); err != nil {
			return nil, fmt.Errorf("%s: %w", p.name, err)
		}
		all = append(all, got)
	}
	return all, nil
}

// startWithDefaults runs a balancer with a number of loops. For 0, weir has its default and a rival has one per CPU.
func startWithDefaults(ctx context.Context, s *stage, e *entrant, loops int) (instance, error) {
	b := e.balancer
	if isRival(e.Name) {
		loops = cmp.Or(loops, runtime.NumCPU())
	}
	at, err := s.configure(e, loops)
	if err != nil {
		return instance{}, err
	}
	args := b.args
	if scheme := s.defaults.scheme; !isRival(e.Name) && scheme != "" {
		args = []string{"proxy", "--from", scheme + "://:{{port .Listen}}", "--bind", "{{host .Listen}}",
			"--to", s.origins[0], "--admin", at.Admin}
	}
	environment := []string{"STATE_DIRECTORY={{.Dir}}", "WEIR_ENGINE_LOOPS={{.Loops}}", "PGUSER=postgres"}
	p, err := b.start(ctx, "env", slices.Concat(environment, []string{e.Path}, args), at, proc.Anywhere)
	return instance{at: at, process: p}, err
}

// timePattern adds a row for each client to got. A row has a sample for each round, and the percentiles of all requests.
func timePattern(ctx context.Context, r *runner, p pattern, clients []*timedClient, got *outcome) error {
	for _, c := range clients {
		got.add(c.name)
		defer c.closePool()
		if err := c.warmUp(p); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}
	totals := make([]timings, len(clients))
	for range r.rounds {
		runtime.GC()
		round := make([]timings, len(clients))
		for range p.turns {
			for _, i := range rand.Perm(len(clients)) {
				t, err := p.run(clients[i], r.duration)
				if err := cmp.Or(ctx.Err(), err); err != nil {
					return fmt.Errorf("%s: %w", clients[i].name, err)
				}
				round[i].add(t)
			}
		}
		for i, t := range round {
			got.Rows[i].record(t.sample(), nil)
			totals[i].add(t)
		}
	}
	for i, t := range totals {
		got.Rows[i].Total = t.sample()
	}
	return nil
}

// timings are the durations of requests, and the time in which they were made.
type timings struct {
	requests []time.Duration
	elapsed  time.Duration
}

func (t *timings) add(other timings) {
	t.requests = append(t.requests, other.requests...)
	t.elapsed += other.elapsed
}

// sample needs at least one request.
func (t timings) sample() sample {
	sorted := slices.Sorted(slices.Values(t.requests))
	percentile := func(p int) int64 { return sorted[(len(sorted)*p-1)/100].Microseconds() }
	rate := time.Duration(len(sorted)) * time.Second / t.elapsed
	return sample{Rate: float64(rate), P50: percentile(50), P99: percentile(99), Max: percentile(100)}
}
