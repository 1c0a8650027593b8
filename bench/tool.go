package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/weirlb/weir/bench/load"
	"github.com/weirlb/weir/bench/proc"
)

// tool is a running load generator or backend.
type tool struct {
	name     string
	p        *proc.Process
	input    *os.File // closing it ends the tool
	events   chan load.Event
	log      string
	finished bool
}

// job is the task of a tool.
type job struct {
	name string // name of the tool
	spec any
}

// place says where a tool runs.
type place struct {
	dir string // directory of the log
	log string // name of the log; empty = name of the tool
	cpu int
	via []string // command that starts it in another namespace; empty = this one
	own bool     // in a new network namespace, which requires privileges

	metered []int // processes whose CPU time the events report
}

// startTool runs this program with a hidden command.
func startTool(j job, at place) (*tool, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the load tools: %w", err)
	}
	text, err := json.Marshal(j.spec)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", j.name, err)
	}
	inR, inW, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", j.name, err)
	}
	outR, outW, err := os.Pipe()
	if err != nil {
		inR.Close()
		inW.Close()
		return nil, fmt.Errorf("%s: %w", j.name, err)
	}
	if at.log == "" {
		at.log = j.name + ".log"
	}
	t := &tool{name: j.name, input: inW, events: make(chan load.Event, 4), log: filepath.Join(at.dir, at.log)}
	line := slices.Concat(at.via, []string{self, j.name, string(text)})
	for _, pid := range at.metered {
		line = append(line, strconv.Itoa(pid))
	}
	t.p, err = proc.Start(proc.Command{
		Path: line[0], Args: line[1:], CPU: at.cpu, Log: t.log, Input: inR, Output: outW, OwnNetwork: at.own,
	})
	if err != nil {
		inW.Close()
		outR.Close()
		return nil, err
	}
	go t.readEvents(outR)
	return t, nil
}

// readEvents forwards the events of the tool until it exits.
func (t *tool) readEvents(out *os.File) {
	defer out.Close()
	defer close(t.events)
	reports := json.NewDecoder(out)
	for {
		var ev load.Event
		if reports.Decode(&ev) != nil {
			return
		}
		t.events <- ev
	}
}

// expect waits for the next event, which must be of the given kind.
func (t *tool) expect(ctx context.Context, kind string) (load.Event, error) {
	select {
	case ev, ok := <-t.events:
		switch {
		case !ok:
			return ev, fmt.Errorf("%s exited: %s", t.name, proc.Tail(t.log, 500))
		case ev.Kind == load.Failed:
			return ev, fmt.Errorf("%s: %s", t.name, ev.Error)
		case ev.Kind != kind:
			return ev, fmt.Errorf("%s reports %s instead of %s", t.name, ev.Kind, kind)
		}
		return ev, nil
	case <-ctx.Done():
		return load.Event{}, fmt.Errorf("%s is not %s: %w", t.name, kind, ctx.Err())
	}
}

// finish lets a tool that has done its work close its connections and exit.
func (t *tool) finish(ctx context.Context) {
	t.input.Close()
	select {
	case <-t.p.Done():
		t.finished = true
	case <-ctx.Done():
	}
}

// stop stops the tool.
func (t *tool) stop() {
	t.input.Close()
	if !t.finished {
		t.p.Stop(stopGrace)
	}
}
