package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// addressesCommand is the command that takes nodes with a virtual address away and measures how long clients notice.
const addressesCommand = "addresses"

// addressesOptions has the flags of that command.
type addressesOptions struct {
	Programs map[string]string // by name; empty = its keepers are not measured
	Nodes    []int
	Faults   []string // names; empty = all
	Keepers  []string // names; empty = all
	Rounds   int
	Interval time.Duration
}

func parseAddresses(args []string, errOut io.Writer) (o addressesOptions, err error) {
	var nodes, faults, keepers string
	flags := flag.NewFlagSet("bench "+addressesCommand, flag.ContinueOnError)
	flags.SetOutput(errOut)
	weir := flags.String("weir", "bin/weir", "path of weir; empty = do not measure it")
	keepalived := flags.String("keepalived", "keepalived", "path of keepalived; empty = do not measure it")
	haproxy := flags.String("haproxy", pinned("haproxy"), "path of HAProxy, which serves beside keepalived")
	flags.StringVar(&nodes, "nodes", "3", "numbers of nodes, comma-separated, 2 to 9")
	flags.StringVar(&faults, "fault", "", "what happens, comma-separated: killed, hung, cable, one-way, split, move, restart; empty = all")
	flags.StringVar(&keepers, "keeper", "", "what keeps the address, comma-separated: weir, weir-witness, keepalived, keepalived-fast; empty = all")
	flags.IntVar(&o.Rounds, "rounds", 30, "how often each happens, 1 to 1000")
	flags.DurationVar(&o.Interval, "interval", time.Millisecond, "time between two requests, 100us to 1s")
	if err := readFlags(flags, args); err != nil {
		return o, err
	}
	if o.Rounds < 1 || o.Rounds > 1000 || o.Interval < 100*time.Microsecond || o.Interval > time.Second {
		return o, misused(flags, "-rounds %d -interval %v: use 1 to 1000, 100us to 1s", o.Rounds, o.Interval)
	}
	for _, n := range split(nodes) {
		number, err := strconv.Atoi(n)
		if err != nil || number < 2 || number > 9 {
			return o, misused(flags, "-nodes %q: use numbers from 2 to 9", n)
		}
		o.Nodes = append(o.Nodes, number)
	}
	o.Faults, o.Keepers = split(faults), split(keepers)
	for _, name := range o.Faults {
		if !slices.ContainsFunc(addressFaults, func(f addressFault) bool { return f.name == name }) {
			return o, misused(flags, "unknown fault %q", name)
		}
	}
	for _, name := range o.Keepers {
		if !slices.ContainsFunc(addressKeepers, func(k addressKeeper) bool { return k.name == name }) {
			return o, misused(flags, "unknown keeper %q", name)
		}
	}
	o.Programs = map[string]string{"weir": *weir, "keepalived": *keepalived, "haproxy": *haproxy}
	for name, path := range o.Programs {
		if path != "" && o.wants(name) {
			if o.Programs[name], err = findProgram(path); err != nil {
				return o, err
			}
		}
	}
	return o, nil
}

// wants reports whether a program is needed.
func (o addressesOptions) wants(program string) bool {
	return slices.ContainsFunc(addressKeepers, func(k addressKeeper) bool {
		return (len(o.Keepers) == 0 || slices.Contains(o.Keepers, k.name)) &&
			slices.ContainsFunc(k.programs, func(p keeperProgram) bool { return p.name == program })
	})
}

// benchAddresses runs the measurement in a network namespace of its own. It needs root.
func benchAddresses(ctx context.Context, o addressesOptions, out, progress io.Writer) error {
	return inOwnNetwork(ctx, addressesTool, o, out, progress)
}

// measureAddresses is benchAddresses in the namespace.
func measureAddresses(text string, out, progress io.Writer) error {
	var o addressesOptions
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		return err
	}
	runtime.LockOSThread() // the kernel ends programs with the thread that has started them
	defer runtime.UnlockOSThread()
	for _, line := range []string{"ip link set lo up", "ip address add " + sceneServer + "/32 dev lo"} {
		if err := runLine(context.Background(), "", strings.Fields(line)...); err != nil {
			return err
		}
	}
	if err := serveEchoes(sceneServerPort); err != nil { // this thread is in the namespace
		return err
	}
	fmt.Fprintf(out, "Without an answer, in ms, %d rounds each; a request every %v\n\n", o.Rounds, o.Interval)
	fmt.Fprintln(out, "| event | nodes | | p50 | p99 | longest | failed requests | two owners afterwards |\n|---|--:|---|--:|--:|--:|--:|--:|")
	for _, nodes := range o.Nodes {
		for _, k := range addressKeepers {
			if (len(o.Keepers) > 0 && !slices.Contains(o.Keepers, k.name)) ||
				slices.ContainsFunc(k.programs, func(p keeperProgram) bool { return o.Programs[p.name] == "" }) {
				continue
			}
			if err := measureKeeper(o, k, nodes, out, progress); err != nil {
				return fmt.Errorf("%s with %d nodes: %w", k.name, nodes, err)
			}
		}
	}
	return nil
}

func measureKeeper(o addressesOptions, k addressKeeper, nodes int, out, progress io.Writer) error {
	dir, err := os.MkdirTemp("", "weir-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	s, err := newAddressScene(context.Background(), dir, o, k, nodes) // the caller ends this process
	if err != nil {
		return err
	}
	defer s.close()
	for _, f := range addressFaults {
		if len(o.Faults) > 0 && !slices.Contains(o.Faults, f.name) {
			continue
		}
		var all []addressOutage
		for i := range o.Rounds {
			got, err := s.suffer(f)
			if err != nil {
				return fmt.Errorf("%s, round %d: %w\n%s", f.name, i+1, err, s.logs())
			}
			fmt.Fprintf(progress, "%s, %d nodes, %s: %v, %d of %d requests failed, two owners for %v\n", k.name, nodes, f.name, got.took, got.failed, got.requests, got.twice)
			all = append(all, got)
		}
		fmt.Fprint(out, addressRow(f.title, nodes, k.title, all))
	}
	return nil
}

// addressOutage is what one event has cost.
type addressOutage struct {
	took             time.Duration // from the first failed request to the next that succeeded, the longest
	failed, requests int
	twice            time.Duration // for how long two nodes had the address after the end of the fault
}

func addressRow(event string, nodes int, keeper string, all []addressOutage) string {
	var took []time.Duration
	failed, requests, twice := 0, 0, time.Duration(0)
	for _, o := range all {
		took = append(took, o.took)
		failed, requests, twice = failed+o.failed, requests+o.requests, max(twice, o.twice)
	}
	return fmt.Sprintf("| %s | %d | %s | %d | %d | %d | %d of %d | %d |\n", event, nodes, keeper, percentile(took, 50).Milliseconds(),
		percentile(took, 99).Milliseconds(), slices.Max(took).Milliseconds(), failed, requests, twice.Milliseconds())
}
