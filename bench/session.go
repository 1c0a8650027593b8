package main

import (
	"context"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/bench/proc"
)

// sessionResolution is the least added CPU time that a round can show, in µs.
const sessionResolution = 0.3

// sessionWay returns how a balancer carries a session, or false if it takes no part.
func sessionWay(name, forwarding string) (way, bool) {
	if name != weirName && name != baselineName {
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

var redisRequest = []byte("SET key " + strings.Repeat("x", 100) + "\r\n")

// openRedisSession starts the balancer at path and Redis, and connects the scene's client.
func openRedisSession(ctx context.Context, s *forwardScene, path string) (*proc.Process, error) {
	if err := s.openBalancer(ctx, path); err != nil {
		return nil, err
	}
	line := []string{"redis-server", "--port", strconv.Itoa(serverPort), "--protected-mode", "no", "--save", ""}
	at := &stage{dir: s.dir, machine: machine{LoadCPU: s.cpu}}
	redis, err := startServer(ctx, at, "Ready to accept", slices.Concat(s.server, line)...)
	if err != nil {
		return nil, err
	}
	s.load.hello = redisRequest
	err = inNamespace(s.client, func() (err error) {
		s.load.tcp.client, err = s.load.dial(unix.SOCK_STREAM)
		if err != nil {
			return err
		}
		return receiveOK(&s.load)
	})
	if err != nil {
		redis.Stop(0)
		return nil, err
	}
	return redis, nil
}

func redisRoundTrip(l *forwardLoad) error {
	if err := l.tcp.client.send(redisRequest); err != nil {
		return err
	}
	return receiveOK(l)
}

func receiveOK(l *forwardLoad) error {
	const want = "+OK\r\n"
	got := l.message[:len(want)]
	err := l.tcp.client.receive(got)
	if err == nil && string(got) != want {
		return fmt.Errorf("got the response %q, want %q", got, want)
	}
	return err
}

// measureSession measures requests on one connection to Redis, with the method of the command forwarding. The kernel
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
		redis, err := openRedisSession(ctx, s, paths[i])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		defer redis.Stop(0)
	}
	work := forwardWork{step: redisRoundTrip, turn: 4 * time.Millisecond}
	for range r.rounds {
		costs, turns := make(forwardCosts), int(r.duration/work.turn)
		err := inNamespace(scenes[0].client, func() error { return takeTurns(ctx, scenes, work, turns, costs) })
		if err != nil {
			return nil, err
		}
		for i, s := range scenes {
			cost := max(costs.added(s.name, work.title), sessionResolution)
			latency := math.Round(median(s.latencies))
			rate := math.Round(float64(len(s.latencies)) / work.turn.Seconds())
			got.Rows[i].record(sample{Cost: math.Round(cost*1000) / 1000, Rate: rate, P50: int64(latency)}, nil)
		}
	}
	return got, nil
}
