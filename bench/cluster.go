package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/weirlb/weir/bench/proc"
)

// clusterCommand is the command that measures a cluster instead of comparing balancers.
const clusterCommand = "cluster"

// clusterOptions has the flags of that command.
type clusterOptions struct {
	weir  string
	works []string // names of measurements; empty = all
	plan  clusterPlan
	json  string
}

func parseCluster(args []string, errOut io.Writer) (clusterOptions, error) {
	var o clusterOptions
	var works string
	var quick bool
	flags := flag.NewFlagSet("bench "+clusterCommand, flag.ContinueOnError)
	flags.SetOutput(errOut)
	flags.StringVar(&o.weir, "weir", "bin/weir", "path of weir")
	flags.StringVar(&works, "work", "", "measurements, comma-separated: refused, silent, traffic, balancers, idle, mass; empty = all")
	flags.BoolVar(&quick, "quick", false, "measure less, in about a minute")
	flags.StringVar(&o.json, "json", "", "file for all samples")
	if err := readFlags(flags, args); err != nil {
		return o, err
	}
	wrong := func(format string, a ...any) (clusterOptions, error) { return o, misused(flags, format, a...) }
	o.plan, o.works = fullPlan(), split(works)
	if quick {
		o.plan = quickPlan()
	}
	for _, name := range o.works {
		if !slices.ContainsFunc(o.plan.works(), func(w clusterWork) bool { return w.name == name }) {
			return wrong("unknown measurement %q", name)
		}
	}
	return o, nil
}

// benchCluster measures a cluster.
func benchCluster(ctx context.Context, o clusterOptions, out, progress io.Writer) error {
	m, err := thisMachine()
	if err != nil {
		return err
	}
	m.BalancerCPU, m.LoadCPU = proc.Anywhere, proc.Anywhere
	b := weir(o.weir)
	path, err := b.find()
	if err != nil {
		return fmt.Errorf("%w: build it with `make build`", err)
	}
	res := &clusterResults{
		Date: time.Now().UTC(), Machine: m, Version: b.versionOf(ctx, path), Interval: o.plan.interval, Timeout: o.plan.timeout,
	}
	fmt.Fprintf(progress, "%s\nweir %s; probe interval %v, timeout %v\n", m.kind(), res.Version, res.Interval, res.Timeout)
	if err := measureCluster(ctx, o, path, res, out, progress); err != nil {
		return err
	}
	if o.json != "" {
		if err := save(o.json, res); err != nil {
			return err
		}
	}
	if res.failed() {
		return errFailed
	}
	return nil
}

// measureCluster runs the selected measurements. A failure is recorded in the results; only an interrupt is returned as an
// error.
func measureCluster(ctx context.Context, o clusterOptions, weir string, res *clusterResults, out, progress io.Writer) error {
	scratch, err := os.MkdirTemp("", "weir-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	for _, w := range o.plan.works() {
		if (len(o.works) > 0 && !slices.Contains(o.works, w.name)) || len(w.sizes) == 0 {
			continue
		}
		got := &workResult{Name: w.name, Title: w.title, Aim: w.aim}
		res.Works = append(res.Works, got)
		for _, size := range w.sizes {
			fmt.Fprintf(progress, "%-9s  %2d nodes, %4d backends: ", w.name, size.nodes, size.origins)
			begun := time.Now()
			row, err := w.run(ctx, weir, scratch, o.plan, size)
			if ctx.Err() != nil {
				fmt.Fprintln(progress, "interrupted")
				return errInterrupted
			}
			if err != nil {
				row.Failed = err.Error()
			}
			got.Rows = append(got.Rows, row)
			fmt.Fprintf(progress, "%s, done in %.1f s\n", summarize(row), time.Since(begun).Seconds())
		}
		fmt.Fprint(out, workTable(got))
	}
	return nil
}

// summarize returns a short summary of a row.
func summarize(r *clusterRow) string {
	switch {
	case r.Failed != "":
		return "failed: " + r.Failed
	case r.Quiet != nil:
		return fmt.Sprintf("%.2f probes/s of each backend", r.Quiet.Probes)
	default:
		return fmt.Sprintf("p50 %s ms, p99 %s ms", milliseconds(percentile(r.took(), 50)), milliseconds(percentile(r.took(), 99)))
	}
}
