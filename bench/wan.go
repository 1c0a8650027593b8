package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/bench/wan"
)

// wanCommand is the command that compares throughput over lines with delay and loss.
const wanCommand = "wan"

// wanTarget is the ratio to the best rival that weir should reach in every row.
const wanTarget = 0.95

// wanOptions has the flags of that command.
type wanOptions struct {
	balancers []balancer // weir is the first
	rows      []wanRow
	rounds    int
	parallel  int
	limit     time.Duration
}

// wanRow is one measurement, which each balancer repeats in every round.
type wanRow struct {
	line wan.Conditions
	path wanPath
	work wanWork
}

// wanPath is a protocol with the balancer's port for it.
type wanPath struct {
	name      string
	protocol  wan.Protocol
	port      int
	needs     shape // a balancer without this shape is left out
	farServer bool  // the line is between the balancer and the server
}

type wanWork struct {
	name string
	wan.Work
}

var (
	wanPaths = []wanPath{
		{"TCP", wan.Plain, 8001, shapeTCP, false},
		{"HTTP/1.1", wan.HTTP1, 8002, shapeHTTPS, false},
		{"HTTP/2", wan.HTTP2, 8002, shapeHTTP2, false},
		{"gRPC", wan.GRPC, 8003, shapeHTTP2, false},
		{"gRPC, far server", wan.GRPC, 8004, shapeHTTP2, true},
		{"HTTP/3", wan.HTTP3, 8002, shapeHTTP3, false},
	}
	wanWorks = []wanWork{
		{"upload", wan.Work{Requests: 1, Up: 10 << 20}},
		{"download", wan.Work{Requests: 1, Down: 10 << 20}},
		{"page", wan.Work{Requests: 100, Down: 32 << 10}},
	}
)

func (r wanRow) lineName() string { return fmt.Sprintf("%v, %g%% loss", r.line.RTT, 100*r.line.Loss) }

func (r wanRow) String() string { return r.lineName() + ", " + r.path.name + ", " + r.work.name }

// wanRows returns the rows whose names contain all the words, for a rate in bits per second.
func wanRows(rate float64, words []string) (rows []wanRow) {
	for _, rtt := range []time.Duration{50 * time.Millisecond, 150 * time.Millisecond} {
		for _, loss := range []float64{0, 0.01} {
			for _, path := range wanPaths {
				for _, work := range wanWorks {
					r := wanRow{wan.Conditions{RTT: rtt, Loss: loss, Rate: rate}, path, work}
					has := split(r.String())
					if !slices.ContainsFunc(words, func(w string) bool { return !slices.Contains(has, w) }) {
						rows = append(rows, r)
					}
				}
			}
		}
	}
	return rows
}

func parseWAN(args []string, errOut io.Writer) (o wanOptions, err error) {
	flags := flag.NewFlagSet("bench "+wanCommand, flag.ContinueOnError)
	flags.SetOutput(errOut)
	path := flags.String("weir", "bin/weir", "path of weir")
	rivals := flags.String("rivals", defaultRivals(),
		"balancers to compare with, comma-separated: haproxy, nginx, caddy")
	only := flags.String("only", "", "run only the rows with all of these words, such as 150ms,HTTP/2,upload")
	rate := flags.Float64("rate", 100, "rate of the line in Mbit/s, 1 to 400")
	flags.IntVar(&o.rounds, "rounds", 3, "rounds of each row, 1 to 100")
	flags.IntVar(&o.parallel, "parallel", 4*runtime.NumCPU(), "lines that are busy at the same time")
	flags.DurationVar(&o.limit, "limit", 5*time.Second, "time after which a transfer ends, and its bytes so far count")
	if err := readFlags(flags, args); err != nil {
		return o, err
	}
	if *rate < 1 || *rate > 400 || o.rounds < 1 || o.rounds > 100 || o.parallel < 1 || o.limit < time.Second {
		return o, misused(flags, "use -rate 1 to 400, -rounds 1 to 100, -parallel 1 or more, and -limit 1s or more")
	}
	if o.rows = wanRows(*rate*1e6, split(*only)); len(o.rows) == 0 {
		return o, misused(flags, "-only %q: no row has all of these words", *only)
	}
	if o.balancers, err = chooseRivals(split(*rivals), nil); err != nil {
		return o, misused(flags, "%v", err)
	}
	o.balancers = append([]balancer{weir(*path)}, o.balancers...)
	return o, nil
}

// benchWAN gives each balancer its own line for each set of conditions, and measures on several lines at once.
func benchWAN(ctx context.Context, o wanOptions, out, progress io.Writer) error {
	if os.Geteuid() != 0 {
		return errors.New("the lines are made of network namespaces: run it as root")
	}
	// A child process is killed when its parent thread exits, so avoid the short-lived threads of inNamespace.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var scenes []*wanScene
	var names []string
	for _, b := range o.balancers {
		path, err := b.locate(ctx)
		if err != nil {
			return err
		}
		b.dropLacking(ctx, path)
		names = append(names, b.name)
		fmt.Fprintln(out, b.name, b.versionOf(ctx, path))
		for i, row := range o.rows {
			if i > 0 && row.line == o.rows[i-1].line {
				continue
			}
			s := &wanScene{balancer: b, conditions: row.line}
			defer s.close()
			if err := s.open(ctx, path); err != nil {
				return fmt.Errorf("%s: %w", b.name, err)
			}
			scenes = append(scenes, s)
		}
	}
	rates, err := measureWAN(ctx, o, scenes, progress)
	fmt.Fprintf(out, "\nMB/s on a line of %g Mbit/s, median of %d rounds\n\n", o.rows[0].line.Rate/1e6, o.rounds)
	rates.print(out, o.rows, names)
	return err
}

// measureWAN runs all rows in every round. After a failed transfer, it continues and returns all errors.
func measureWAN(ctx context.Context, o wanOptions, scenes []*wanScene, progress io.Writer) (wanRates, error) {
	var mutex sync.Mutex
	var errs []error
	var running sync.WaitGroup
	rates, busy := make(wanRates), make(chan struct{}, o.parallel)
	for _, s := range scenes {
		running.Go(func() {
			for round := range o.rounds {
				for _, row := range o.rows {
					if row.line != s.conditions || s.without(row.path.needs) != "" || ctx.Err() != nil {
						continue
					}
					busy <- struct{}{}
					rate, err := s.measure(ctx, row, uint64(round), o.limit)
					<-busy
					mutex.Lock()
					cell := (wanCell{row, s.name})
					if err == nil {
						rates[cell] = append(rates[cell], rate/1e6)
						fmt.Fprintf(progress, "%s, %s: %.2f MB/s\n", row, s.name, rate/1e6)
					} else {
						errs = append(errs, fmt.Errorf("%s, %s: %w", row, s.name, err))
					}
					mutex.Unlock()
				}
			}
		})
	}
	running.Wait()
	return rates, errors.Join(errs...)
}

// wanRates has the throughput of each round in MB/s.
type wanRates map[wanCell][]float64

type wanCell struct {
	row      wanRow
	balancer string
}

// print writes a table. The first balancer is compared with the best of the others.
func (r wanRates) print(out io.Writer, rows []wanRow, balancers []string) {
	fmt.Fprintf(out, "| Line | Protocol | Work | %s | Ratio to the best rival |\n", strings.Join(balancers, " | "))
	fmt.Fprintf(out, "|---|---|---|%s--:|\n", strings.Repeat("--:|", len(balancers)))
	compared, missed := 0, 0
	for _, row := range rows {
		fmt.Fprintf(out, "| %s | %s | %s |", row.lineName(), row.path.name, row.work.name)
		var medians []float64
		for _, name := range balancers {
			rate := median(r[wanCell{row, name}])
			medians = append(medians, rate)
			if rate > 0 {
				fmt.Fprintf(out, " %.2f |", rate)
			} else {
				fmt.Fprint(out, " - |")
			}
		}
		best := slices.Max(append([]float64{0}, medians[1:]...))
		if best == 0 {
			fmt.Fprintln(out, " - |")
			continue
		}
		format := " %.2f |\n"
		compared++
		if medians[0]/best < wanTarget {
			missed++
			format = " **%.2f** |\n"
		}
		fmt.Fprintf(out, format, medians[0]/best)
	}
	fmt.Fprintf(out, "\n%d of %d rows with a rival are below %.2f.\n", missed, compared, wanTarget)
}
