package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/bench/load"
	"github.com/weirlb/weir/bench/proc"
)

// forwardingCommand is the command that compares ways to forward TCP and UDP by the CPU time of the whole machine.
const forwardingCommand = "forwarding"

// forwardingOptions has the flags of that command.
type forwardingOptions struct {
	programs map[string]string // paths by name; empty = not measured
	duration time.Duration
	only     string // the name of a forwardTable; empty = all
}

func parseForwarding(args []string, errOut io.Writer) (o forwardingOptions, err error) {
	flags := flag.NewFlagSet("bench "+forwardingCommand, flag.ContinueOnError)
	flags.SetOutput(errOut)
	paths := make(map[string]*string)
	for name, path := range map[string]string{
		"weir": "bin/weir", "haproxy": pinned("haproxy"), "nginx": pinned("nginx"), "conntrack": "conntrack",
	} {
		paths[name] = flags.String(name, path, "path of "+name+"; empty = do not measure it")
	}
	flags.DurationVar(&o.duration, "duration", 5*time.Second, "time that each way gets for each kind of work, in turns of some milliseconds; 25ms to 1m")
	flags.StringVar(&o.only, "only", "", "measure one table: port or sni")
	if err := readFlags(flags, args); err != nil {
		return o, err
	}
	if o.duration < 25*time.Millisecond || o.duration > time.Minute {
		return o, misused(flags, "-duration %v: use 25ms to 1m", o.duration)
	}
	if o.only != "" && o.only != byPort.name && o.only != bySNI.name {
		return o, misused(flags, "-only %s: use port or sni", o.only)
	}
	o.programs = make(map[string]string)
	for name, path := range paths {
		if *path != "" {
			if o.programs[name], err = findProgram(*path); err != nil {
				return o, err
			}
		}
	}
	return o, nil
}

// benchForwarding sets up all ways side by side and lets them take short turns, because the speed of a machine changes within seconds by more than
// the ways differ.
func benchForwarding(ctx context.Context, o forwardingOptions, out, progress io.Writer) error {
	if os.Geteuid() != 0 {
		return errors.New("forwarding is measured in network namespaces: run it as root")
	}
	// The kernel ends programs with the thread that has started them, and those of inNamespace end.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	for _, table := range []forwardTable{byPort, bySNI} {
		if o.only == "" || o.only == table.name {
			if err := table.measure(ctx, o, out, progress); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t forwardTable) measure(ctx context.Context, o forwardingOptions, out, progress io.Writer) error {
	var hello []byte
	cpu, err := firstCPU()
	if err == nil && t.serverName != "" {
		hello, err = load.Hello(t.serverName)
	}
	if err != nil {
		return err
	}
	var scenes []*forwardScene
	for _, w := range t.ways {
		if w.program != "" && o.programs[w.program] == "" {
			continue
		}
		s := &forwardScene{way: w, cpu: cpu, load: forwardLoad{direct: w.direct, hello: hello}}
		defer s.close()
		if err := s.open(ctx, o.programs[w.program]); err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
		scenes = append(scenes, s)
	}
	costs := make(forwardCosts)
	for _, work := range t.works {
		rounds := int(o.duration / work.turn)
		fmt.Fprintf(progress, "%s: %d rounds\n", work.title, rounds)
		if err := inNamespace(scenes[0].client, func() error { return takeTurns(ctx, scenes, work, rounds, costs) }); err != nil {
			return fmt.Errorf("%s: %w", work.title, err)
		}
	}
	costs.print(out, t)
	for _, s := range scenes {
		if s.offloads {
			return inNamespace(s.balancer, func() error { return reportOffloads(out) })
		}
	}
	return nil
}

// firstCPU returns the one CPU for load and balancers. A busy balancer never has to wake an idle CPU, which costs a virtual machine more than all else.
func firstCPU() (cpu int, err error) {
	var allowed unix.CPUSet
	err = unix.SchedGetaffinity(0, &allowed)
	for err == nil && !allowed.IsSet(cpu) {
		cpu++
	}
	return cpu, err
}

// takeTurns measures one kind of work. The order changes from round to round, so that no way always follows the same one.
func takeTurns(ctx context.Context, scenes []*forwardScene, work forwardWork, rounds int, costs forwardCosts) error {
	var one unix.CPUSet
	one.Set(scenes[0].cpu)
	if err := unix.SchedSetaffinity(0, &one); err != nil {
		return err
	}
	clock, err := proc.NewClock()
	if err != nil {
		return err
	}
	for range rounds {
		for _, i := range rand.Perm(len(scenes)) {
			s := scenes[i]
			if err := ctx.Err(); err != nil {
				return err
			}
			if work.udp && s.tcpOnly {
				continue
			}
			cost, err := s.turn(work, clock)
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			at := forwardCell{s.name, work.title}
			costs[at] = append(costs[at], cost)
		}
	}
	return nil
}
