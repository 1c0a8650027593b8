package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"
)

const quietScenario = defaultsFamily + "-quiet"

// quietPeriod is how long each load is measured. It is a multiple of most intervals of the contestants.
const quietPeriod = 20 * time.Second

// quietResults is what the nodes of the README's pair use while they have little to do.
type quietResults struct {
	Period time.Duration `json:"period"`
	Pairs  []quietPair   `json:"pairs"`
}

// quietPair is the result of one contestant.
type quietPair struct {
	Name  string    `json:"name"`
	Idle  pairUsage `json:"idle"`
	Light pairUsage `json:"light"`
}

type pairUsage struct {
	Owner   nodeUsage `json:"owner"`
	Standby nodeUsage `json:"standby"`
}

// nodeUsage covers all processes of a node.
type nodeUsage struct {
	CPU       float64 `json:"cpu"`       // in percent of one core
	Resident  int64   `json:"resident"`  // bytes
	Anonymous int64   `json:"anonymous"` // the part of Resident that is not a mapped file or kernel table
}

// quietContestant is an addressKeeper with the paths of its programs.
type quietContestant struct {
	name, keeper string
	programs     map[string]string
}

// measureQuiet runs all contestants side by side, each in its own scene. It returns nil without root.
func measureQuiet(ctx context.Context, r *runner) (*quietResults, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	contestants, err := quietContestants(r.entrants)
	if err != nil || len(contestants) == 0 {
		return nil, err
	}
	command, err := readmeCommand(filepath.Join(r.root, readmePath), "--vip "+sceneVirtual)
	if err != nil {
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
	common := trial{Quiet: quietPeriod, Command: withOwnPins + command, Dir: dir}
	results := &quietResults{Period: quietPeriod, Pairs: make([]quietPair, len(contestants))}
	errs := make([]error, len(contestants))
	var running sync.WaitGroup
	for i, c := range contestants {
		running.Go(func() { results.Pairs[i], errs[i] = c.measure(ctx, common) })
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return results, nil
}

// quietContestants returns the entrants that can form a pair. HAProxy needs keepalived for that.
func quietContestants(entrants []*entrant) (all []quietContestant, err error) {
	for _, e := range entrants {
		switch e.Name {
		case weirName, baselineName:
			all = append(all, quietContestant{e.Name, weirName, map[string]string{weirName: e.Path}})
		case "haproxy":
			keepalived, err := findProgram("keepalived")
			if err != nil {
				return nil, err
			}
			programs := map[string]string{e.Name: e.Path, "keepalived": keepalived}
			all = append(all, quietContestant{usualRival, usualRival, programs})
			all = append(all, quietContestant{fastRival, fastRival, programs})
		}
	}
	return all, nil
}

func (c quietContestant) measure(ctx context.Context, t trial) (quietPair, error) {
	runtime.LockOSThread() // see benchForwarding
	defer runtime.UnlockOSThread()
	t.Keeper = c.keeper
	t.Programs = c.programs
	t.Logs = filepath.Join(t.Dir, "logs", c.name)
	result := t.runIsolated(ctx)
	if result.Error != "" {
		return quietPair{}, fmt.Errorf("quiet nodes, %s: %s", c.name, result.Error)
	}
	result.Quiet.Name = c.name
	return *result.Quiet, nil
}
