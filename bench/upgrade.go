package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
)

// upgradeCommand is the command that replaces running balancers under load.
const upgradeCommand = "upgrade"

// upgradeOptions has the flags of that command.
type upgradeOptions struct {
	weir     string
	rivals   []string
	works    []string // names of kinds of traffic; empty = all
	upgrades int
	clients  int
	interval time.Duration
}

func parseUpgrade(args []string, errOut io.Writer) (upgradeOptions, error) {
	var o upgradeOptions
	var works, rivals string
	flags := flag.NewFlagSet("bench "+upgradeCommand, flag.ContinueOnError)
	flags.SetOutput(errOut)
	flags.StringVar(&o.weir, "weir", "bin/weir", "path of weir; empty = measure only the rivals")
	flags.StringVar(&rivals, "rivals", "haproxy,nginx", "balancers to compare with, comma-separated")
	flags.StringVar(&works, "work", "", "kinds of traffic, comma-separated: "+strings.Join(upgradeWorkNames(), ", ")+"; empty = all")
	flags.IntVar(&o.upgrades, "upgrades", 20, "upgrades for each balancer and kind of traffic, 1 to 1000")
	flags.IntVar(&o.clients, "clients", 16, "concurrent clients, 1 to 1000")
	flags.DurationVar(&o.interval, "interval", 200*time.Millisecond, "time between two upgrades, up to 1m")
	if err := readFlags(flags, args); err != nil {
		return o, err
	}
	wrong := func(format string, a ...any) (upgradeOptions, error) { return o, misused(flags, format, a...) }
	o.works, o.rivals = split(works), split(rivals)
	for _, name := range o.works {
		if !slices.Contains(upgradeWorkNames(), name) {
			return wrong("unknown traffic %q", name)
		}
	}
	for _, name := range o.rivals {
		if _, ok := upgraders[name]; !ok || name == "weir" {
			return wrong("unknown rival %q", name)
		}
	}
	switch {
	case o.upgrades < 1 || o.upgrades > 1000:
		return wrong("-upgrades %d: use 1 to 1000", o.upgrades)
	case o.clients < 1 || o.clients > 1000:
		return wrong("-clients %d: use 1 to 1000", o.clients)
	case o.interval < 0 || o.interval > time.Minute:
		return wrong("-interval %v: use up to 1m", o.interval)
	}
	return o, nil
}

// benchUpgrade upgrades each balancer under each kind of traffic and prints what clients noticed.
func benchUpgrade(ctx context.Context, o upgradeOptions, out, progress io.Writer) error {
	var balancers []balancer
	if o.weir != "" {
		balancers = append(balancers, weir(o.weir))
	}
	for _, name := range o.rivals {
		b, _ := findBalancer(rivalBalancers(), name)
		b.binary = pinned(name)
		balancers = append(balancers, b)
	}
	fmt.Fprintf(out, "%d upgrades, %d clients\n\n| traffic | balancer | upgrades | steps | refused | reset | timed out | other | longest step |\n|---|---|--:|--:|--:|--:|--:|--:|--:|\n",
		o.upgrades, o.clients)
	for _, w := range upgradeWorks {
		if len(o.works) > 0 && !slices.Contains(o.works, w.name) {
			continue
		}
		for _, b := range balancers {
			if b.without(w.shape) != "" {
				continue
			}
			fmt.Fprintf(progress, "%s, %s\n", w.name, b.name)
			r, err := upgradeUnder(ctx, o, b, w)
			if ctx.Err() != nil {
				return errInterrupted
			}
			if err != nil {
				return fmt.Errorf("%s, %s: %w", w.name, b.name, err)
			}
			fmt.Fprintf(out, "| %s | %s | %d | %d | %d | %d | %d | %d | %s |\n", w.name, b.name,
				r.upgrades, r.steps, r.refused, r.reset, r.timedOut, r.other, r.longest.Round(100*time.Microsecond))
			if r.example != nil {
				fmt.Fprintf(progress, "  %v\n", r.example)
			}
			if r.refusal != nil {
				fmt.Fprintf(progress, "  upgrades ended early: %v\n", r.refusal)
			}
		}
	}
	return nil
}

// upgradeResult is what clients noticed.
type upgradeResult struct {
	upgrades int   // that succeeded
	refusal  error // why there were no more
	upgradeCounts
}

// upgradeUnder upgrades a balancer repeatedly while clients work.
func upgradeUnder(ctx context.Context, o upgradeOptions, b balancer, w upgradeWork) (r upgradeResult, err error) {
	path, err := b.find()
	if err != nil {
		return r, err
	}
	dir, err := os.MkdirTemp("", "weir-bench-")
	if err != nil {
		return r, err
	}
	defer os.RemoveAll(dir)
	origin, closeOrigin, err := newUpgradeOrigin(w)
	if err != nil {
		return r, err
	}
	defer closeOrigin()
	at, err := upgradeSite(dir, w, origin)
	if err != nil {
		return r, err
	}
	run, err := startUpgradable(ctx, b, path, w.shape, at)
	if err != nil {
		return r, err
	}
	defer run.stop()
	load := newUpgradeLoad(ctx, o.clients, w, at)
	for range o.upgrades {
		if r.refusal = sleep(ctx, o.interval); r.refusal == nil {
			r.refusal = run.upgrade(ctx)
		}
		if r.refusal != nil {
			break
		}
		r.upgrades++
	}
	_ = sleep(ctx, o.interval)
	r.upgradeCounts = load.end()
	return r, nil
}

// upgradeSite returns the values for the configuration.
func upgradeSite(dir string, w upgradeWork, origin string) (site, error) {
	at := site{
		Network: w.network, Origins: [2]string{origin, origin}, Loops: 2, Dir: dir, NoFile: 8192, MaxConn: 2000, IdleConns: minIdleConns,
	}
	if w.http {
		at.Hosts, at.Paths = []string{"bench.test"}, []string{"/"}
	}
	var err error
	if at.Listen, err = freeAddr(w.network, "127.0.0.1"); err != nil {
		return at, err
	}
	if at.Admin, err = freeAddr("tcp", "127.0.0.1", at.Listen); err != nil {
		return at, err
	}
	at.certificate, err = makeCertificate(dir, "bench.test")
	return at, err
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
