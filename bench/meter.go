package main

import (
	"encoding/json"
	"io"
	"strconv"

	"github.com/weirlb/weir/bench/load"
	"github.com/weirlb/weir/bench/proc"
)

// meter adds the CPU time of a balancer to the events of a load generator. It runs in the load generator: another
// process would read the clock some milliseconds late, and delay the traffic while it does.
type meter struct {
	out   io.Writer
	clock *proc.Clock
}

// newMeter returns a meter for the processes with the given PIDs.
func newMeter(out io.Writer, args []string) (_ meter, err error) {
	pids := make([]int, len(args))
	for i, arg := range args {
		if pids[i], err = strconv.Atoi(arg); err != nil {
			return meter{}, err
		}
	}
	return meter{out, proc.ClockOf(pids)}, nil
}

// Write takes one event.
func (m meter) Write(p []byte) (int, error) {
	ev := load.Event{CPU: m.clock.Lap()}
	if err := json.Unmarshal(p, &ev); err != nil {
		return 0, err
	}
	return len(p), json.NewEncoder(m.out).Encode(ev)
}
