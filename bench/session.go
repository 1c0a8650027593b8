package main

import (
	"context"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"
)

// sessionResolution is the least added CPU time that a round can show, in µs.
const sessionResolution = 0.3

// sessionWay returns how a balancer carries a session, or false if it takes no part.
func sessionWay(name, forwarding string) (way, bool) {
	if name != weirName {
		i := slices.IndexFunc(ways, func(w way) bool { return w.program == name })
		if i < 0 {
			return way{}, false
		}
		return ways[i], true
	}
	w := weirWay(name, "forwarding: "+forwarding, forwarding == "kernel")
	w.offloads = forwarding == "offload"
	w.config = strings.Replace(w.config, `/udp", forwarding: offload`, `/udp"`, 1)
	return w, true
}

// measureSession measures round trips on one long-lived connection, with the method of the command forwarding. The kernel
// does not forward in weir's process, so a cost is the CPU time that a balancer adds to the whole machine.
func measureSession(ctx context.Context, r *runner, sc scenario) (*outcome, error) {
	runtime.LockOSThread() // see benchForwarding
	defer runtime.UnlockOSThread()
	cpu, err := firstCPU()
	if err != nil {
		return nil, err
	}
	got := sc.newOutcome()
	got.add(directName)
	scenes := []*forwardScene{{way: ways[0], cpu: cpu, load: forwardLoad{direct: true}}}
	paths := []string{""}
	for _, e := range r.entrants {
		if w, ok := sessionWay(e.Name, sc.forwarding); ok {
			got.add(e.Name)
			scenes, paths = append(scenes, &forwardScene{way: w, cpu: cpu}), append(paths, e.Path)
		}
	}
	for i, s := range scenes {
		defer s.close()
		s.tcpOnly = true
		if err := s.open(ctx, paths[i]); err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
	}
	work := forwardWorks[1]
	for range r.rounds {
		costs, turns := make(forwardCosts), int(r.duration/work.turn)
		err := inNamespace(scenes[0].client, func() error { return takeTurns(ctx, scenes, work, turns, costs) })
		if err != nil {
			return nil, err
		}
		for i, s := range scenes {
			cost := max(costs.added(s.name, work.title), sessionResolution)
			latency := math.Round(median(s.latencies))
			got.Rows[i].record(sample{Cost: math.Round(cost*1000) / 1000, P50: int64(latency)}, nil)
		}
	}
	return got, nil
}
