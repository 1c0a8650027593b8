package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/bench/proc"
)

const (
	// quietWarmUp lets the work that follows a start end, also in the other contestants' scenes.
	quietWarmUp = 15 * time.Second
	// Light traffic is lightQueries per second on a pool of sessions, and one new client per second.
	lightQueries = 10
)

// measureQuietPair runs in the trial's process.
func (s *addressScene) measureQuietPair() (trialResult, error) {
	if err := s.startHosts(""); err != nil {
		return trialResult{}, err
	}
	if err := s.startDatabases(); err != nil {
		return trialResult{}, err
	}
	if err := s.startKeepingTier(); err != nil {
		return trialResult{}, err
	}
	time.Sleep(quietWarmUp)
	idle, err := s.usageDuring(func() error { return pause(context.Background(), s.Quiet) })
	if err != nil {
		return trialResult{}, err
	}
	pool, err := openSessions(s.client)
	if err != nil {
		return trialResult{}, err
	}
	light, err := s.usageDuring(func() error { return s.sendLightTraffic(pool) })
	return trialResult{Quiet: &quietPair{Idle: idle, Light: light}}, err
}

func (s *addressScene) sendLightTraffic(pool []*databaseSession) error {
	const interval = time.Second / lightQueries
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for i := range int(s.Quiet / interval) {
		<-tick.C
		if _, err := pool[i%len(pool)].exchange(queryMessage("select 1")); err != nil {
			return err
		}
		if i%lightQueries != 0 {
			continue
		}
		if err := reachPrimary(s.client, sceneVirtual); err != nil {
			return err
		}
	}
	return nil
}

// usageDuring measures both nodes while load runs.
func (s *addressScene) usageDuring(load func() error) (used pairUsage, err error) {
	owner, ownerErr := newNodeMeter(s.owner)
	standby, standbyErr := newNodeMeter(s.standby)
	if err := errors.Join(ownerErr, standbyErr); err != nil {
		return used, err
	}
	if err := load(); err != nil {
		return used, err
	}
	if owners := s.owners(); !slices.Equal(owners, []*sceneHost{s.owner}) {
		return used, fmt.Errorf("the address has moved from %s to %v", s.owner, owners)
	}
	used.Owner, ownerErr = owner.read()
	used.Standby, standbyErr = standby.read()
	return used, errors.Join(ownerErr, standbyErr)
}

// nodeMeter measures the processes of a node.
type nodeMeter struct {
	node     *sceneHost
	pids     []int
	began    time.Time
	clock    *proc.Clock
	children time.Duration // see childTime
}

func newNodeMeter(node *sceneHost) (*nodeMeter, error) {
	var pids []int
	for _, p := range node.programs {
		members, err := proc.Members(p.PID)
		if err != nil {
			return nil, err
		}
		pids = append(pids, members...)
	}
	return &nodeMeter{node, pids, time.Now(), proc.ClockOf(pids), childTime(procFiles(pids, "stat"))}, nil
}

// read returns the CPU usage since the meter was made, and the current memory. Call it once.
func (m *nodeMeter) read() (used nodeUsage, err error) {
	cpu := m.clock.Lap() + childTime(procFiles(m.pids, "stat")) - m.children
	used.CPU = 100 * cpu.Seconds() / time.Since(m.began).Seconds()
	for _, text := range procFiles(m.pids, "smaps_rollup") {
		used.Resident += int64(numberAfter(text, "Rss:")) << 10
		used.Anonymous += int64(numberAfter(text, "Anonymous:")) << 10
	}
	for name, p := range m.node.programs {
		select {
		case <-p.Done():
			return used, fmt.Errorf("%s has exited on %s", name, m.node)
		default:
		}
	}
	return used, nil
}

// procFiles returns a file of each process that still exists.
func procFiles(pids []int, name string) (texts []string) {
	for _, pid := range pids {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
		if err == nil {
			texts = append(texts, string(text))
		}
	}
	return texts
}

// childTime returns the CPU time of exited children, such as keepalived's scripts, from the lines of /proc/PID/stat.
func childTime(stats []string) (sum time.Duration) {
	const state, cutime, cstime = 3, 16, 17 // the numbers of the fields in proc(5)
	for _, line := range stats {
		fields := strings.Fields(line[strings.LastIndexByte(line, ')')+1:])
		for _, field := range []int{cutime, cstime} {
			ticks, _ := strconv.Atoi(fields[field-state]) // the kernel writes a number
			sum += time.Duration(ticks) * 10 * time.Millisecond
		}
	}
	return sum
}
