package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// readmeScenario runs pgbench through the commands of the README. The row weirName is the command for a tier.
const readmeScenario = "tcp-readme"

// A turn is one run of pgbench. Turns are short, because the speed of a machine changes within seconds.
const (
	turnQueries = "400"
	queryTurn   = 20 * time.Millisecond // about as long as they take
)

// queryTrial is the part of a trial that readmeScenario sets.
type queryTrial struct {
	First         string // the README's first command
	Rounds, Turns int
}

// queryPath is the address at which a contestant serves.
type queryPath struct{ name, addr string }

// measureReadme leaves out the baseline, which may lack the README's flags.
func measureReadme(ctx context.Context, r *runner, sc scenario) (*outcome, error) {
	runtime.LockOSThread() // see benchForwarding
	defer runtime.UnlockOSThread()
	readme := filepath.Join(r.root, readmePath)
	first, firstErr := readmeCommand(readme, "--from postgres://:5432")
	tier, tierErr := readmeCommand(readme, "--vip "+sceneVirtual)
	if err := errors.Join(firstErr, tierErr); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "weir-bench-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := createDatabase(ctx, dir); err != nil {
		return nil, err
	}
	t := trial{
		trialKey: trialKey{Keeper: weirName}, Command: withOwnPins + tier, Programs: make(map[string]string),
		Queries: queryTrial{first, r.rounds, int(r.duration / queryTurn)}, Dir: dir, Logs: filepath.Join(dir, "logs"),
	}
	for _, e := range r.entrants {
		t.Programs[e.Name] = e.Path
	}
	result, got := t.runIsolated(ctx), sc.newOutcome()
	if result.Error != "" {
		got.add(weirName).Failed = result.Error
		return got, nil
	}
	got.Rows = result.Queries.Rows
	return got, nil
}

// measureQueries runs in the trial's process. All programs inherit its one CPU.
func (s *addressScene) measureQueries() (trialResult, error) {
	cpu, err := firstCPU()
	if err != nil {
		return trialResult{}, err
	}
	var one unix.CPUSet
	one.Set(cpu)
	if err := unix.SchedSetaffinity(0, &one); err != nil {
		return trialResult{}, err
	}
	paths, err := s.startQueryPaths()
	if err != nil {
		return trialResult{}, err
	}
	got := new(outcome)
	for _, p := range paths {
		got.add(p.name)
	}
	for range s.Queries.Rounds {
		times, err := s.queryRound(paths, cpu)
		if err != nil {
			return trialResult{}, err
		}
		for i, r := range got.Rows {
			direct := median(times[0])
			own := direct * compare(times[i], times[0]).Median
			added := max(own-direct, sessionResolution)
			r.record(sample{Cost: math.Round(added*1000) / 1000, Rate: math.Round(1e6 / own)}, nil)
		}
	}
	return trialResult{Queries: got}, nil
}

// queryRound returns the µs per query, by path and turn.
func (s *addressScene) queryRound(paths []queryPath, cpu int) ([][]float64, error) {
	at := &stage{dir: s.client.Dir, machine: machine{LoadCPU: cpu}}
	pgbench := []string{postgresApp{}.program("pgbench"), "-n", "-f", "query.sql", "-t", turnQueries}
	times := make([][]float64, len(paths))
	for range s.Queries.Turns {
		for _, i := range rand.Perm(len(paths)) {
			url := "postgres://" + trustedUser + "@" + paths[i].addr + ":5432/postgres?gssencmode=disable"
			output, err := runProgram(context.Background(), at, slices.Concat(s.client.via, pgbench, []string{url})...)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", paths[i].name, err)
			}
			times[i] = append(times[i], 1e6/numberAfter(output, "tps ="))
		}
	}
	return times, nil
}

// startQueryPaths starts the databases and the contestants. The first path is direct.
func (s *addressScene) startQueryPaths() ([]queryPath, error) {
	if err := s.startHosts("192.0.2.33 db3\n192.0.2.41 " + relayName + "\n192.0.2.42 haproxy\n192.0.2.43 nginx\n"); err != nil {
		return nil, err
	}
	// The bridge stands for a switch. The key exists only if the kernel has br_netfilter.
	if err := runLine(context.Background(), "", "sysctl", "-ew", "net.bridge.bridge-nf-call-iptables=0"); err != nil {
		return nil, err
	}
	more := s.hosts[len(s.hosts)-4:]
	if err := s.startDatabases(more[0]); err != nil {
		return nil, err
	}
	paths := []queryPath{{directName, s.primary.Addr}}
	if s.Programs[weirName] != "" {
		if err := s.startKeepingTier(); err != nil {
			return nil, err
		}
		paths = append(paths, queryPath{weirName, sceneVirtual})
	}
	for _, h := range more[1:] {
		p := s.relayOn(h)
		if s.Programs[p.name] == "" {
			continue
		}
		if err := errors.Join(p.install(s.Programs[p.name], nodeSettings{Dir: h.Dir}), h.start(p.name, p.command)); err != nil {
			return nil, err
		}
		if err := eventually(h.Name+" does not serve", func() error { return reachPrimary(s.client, h.Addr) }); err != nil {
			return nil, err
		}
		paths = append(paths, queryPath{h.Name, h.Addr})
	}
	return paths, os.WriteFile(filepath.Join(s.client.Dir, "query.sql"), []byte("select 1;\n"), 0o644)
}

func (s *addressScene) startKeepingTier() error {
	for _, n := range s.nodes {
		if err := errors.Join(n.mountPins(), s.startNode(n)); err != nil {
			return err
		}
	}
	return s.settle()
}

// relayOn returns the contestant after which a host is named. The rivals are configured as for the command forwarding.
func (s *addressScene) relayOn(h *sceneHost) keeperProgram {
	w, isRival := sessionWay(h.Name, "")
	if !isRival {
		return keeperProgram{name: weirName, command: s.Queries.First}
	}
	config := strings.NewReplacer("198.18.0.1:5400", h.Addr+":5432", "198.18.1.2:5401", s.primary.Addr+":5432",
		"/usr/lib/", filepath.Dir(s.Programs[h.Name])+"/../lib/").Replace(w.config)
	return keeperProgram{h.Name, "bin/" + h.Name + " " + strings.Join(w.args, " ") + " config", map[string]string{"config": config}}
}
