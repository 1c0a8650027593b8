//go:build system

package main

import (
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/bench/proc"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestMain lets the test binary act as the load tools, which the runner starts from its own executable.
func TestMain(m *testing.M) {
	if len(os.Args) >= 3 && slices.Contains([]string{serverTool, clientTool, echoTool, flowsTool, holdTool, trialTool}, os.Args[1]) {
		main()
		return
	}
	m.Run()
}

// installedBalancers returns weir, built from this tree, and the default rivals.
func installedBalancers(t *testing.T) []*entrant {
	t.Helper()
	all, err := enter(t.Context(), options{weir: weirtest.Binary(t), rivals: rivalBalancers()})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// TestSmoke runs a few scenarios with weir, HAProxy and nginx. It does not check the measured values.
func TestSmoke(t *testing.T) {
	weirtest.Binary(t)         // the build may need the network
	if !weirtest.Isolated(t) { // from the sockets and packet filters of other packages' tests
		return
	}
	res := &results{Entrants: installedBalancers(t), Rounds: 1}
	var chosen []scenario
	for _, name := range []string{readmeScenario, "tcp-keepalive", "tcp-kernel", "udp-roundtrip", "udp-dns", "http-keepalive", "https-keepalive"} {
		sc := scenarioNamed(t, name)
		sc.connections = min(sc.connections, 4)
		chosen = append(chosen, sc)
	}
	// Unlike measure, this runner pins no process, so it works on a busy machine.
	r := &runner{
		machine:  machine{BalancerCPU: proc.Anywhere, LoadCPU: proc.Anywhere, NoFile: 1000},
		entrants: res.Entrants,
		root:     "..",
		rounds:   res.Rounds,
		duration: 250 * time.Millisecond,
	}
	if err := r.all(t.Context(), chosen, res, t.Output()); err != nil {
		t.Fatal(err)
	}
	for _, o := range res.Scenarios {
		for _, row := range o.Rows {
			if len(row.Samples) != 1 {
				t.Errorf("%s, %s: %d samples, want 1; failure: %q", o.Name, row.Balancer, len(row.Samples), row.Failed)
			} else if s := row.Samples[0]; s.Rate == 0 || s.Errors != 0 || s.Cost == 0 {
				t.Errorf("%s, %s: sample %+v, want exchanges, CPU time and no errors", o.Name, row.Balancer, s)
			}
		}
	}
	if left, err := proc.Members(os.Getpid()); err != nil || len(left) != 1 {
		t.Errorf("processes after the run: %v, %v; want only %d", left, err, os.Getpid())
	}
}

// TestDefaultsSmoke runs each client of the default scenarios against its real server, directly and through weir.
func TestDefaultsSmoke(t *testing.T) {
	weirtest.Binary(t)
	if !weirtest.Isolated(t) {
		return
	}
	r := &runner{machine: machine{NoFile: 1000}, entrants: installedBalancers(t)[:1], rounds: 1, duration: quietGap}
	for _, name := range []string{"redis", "postgres-pool", "dns", "sni", "http"} {
		all, err := measureDefaults(t.Context(), r, scenarioNamed(t, defaultsFamily+"-"+name))
		if err != nil || len(all) == 0 {
			t.Errorf("%s: %d outcomes, error %v", name, len(all), err)
		}
		for _, o := range all {
			if o.row(weirName).Total.P50 == 0 || o.row(directName).Total.P50 == 0 {
				t.Errorf("%s, %s: a row has no requests", name, o.Pattern)
			}
		}
	}
}

// TestConfigurationsAreValid checks that each balancer accepts all its configurations without warnings.
func TestConfigurationsAreValid(t *testing.T) {
	for _, e := range installedBalancers(t) {
		b := e.balancer
		for _, sh := range slices.Sorted(maps.Keys(b.configs)) {
			if b.without(sh) != "" {
				continue
			}
			t.Run(b.name+"/"+string(sh), func(t *testing.T) {
				at := example(t, sh)
				if err := b.write(sh, &at); err != nil {
					t.Fatal(err)
				}
				args, err := renderAll(b.check, at)
				if err != nil {
					t.Fatal(err)
				}
				out, err := exec.Command(e.Path, args...).CombinedOutput()
				if err != nil || strings.Contains(strings.ToLower(string(out)), "warn") {
					t.Errorf("%s %s: %v\n%s", e.Path, strings.Join(args, " "), err, out)
				}
			})
		}
	}
}
