package main

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/bench/load"
	"github.com/weirlb/weir/bench/proc"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// running starts a balancer with two backends, for a shape with changes.
func running(t *testing.T, b balancer, sh shape, backends []*origin) (*site, *proc.Process) {
	t.Helper()
	path, err := b.find()
	if err != nil {
		t.Fatalf("%v; the tests need the Debian package", err)
	}
	at := example(t, sh)
	if at.Admin, err = freeAddr("tcp", "127.0.0.1", at.Listen); err != nil {
		t.Fatal(err)
	}
	for i := range at.Origins {
		at.Origins[i] = backends[i].addr
	}
	if err := b.write(sh, &at); err != nil {
		t.Fatal(err)
	}
	args := b.args
	if b.reloadable != nil {
		args = b.reloadable
	}
	p, err := b.start(t.Context(), path, args, at, proc.Anywhere)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Stop(stopGrace) })
	return &at, p
}

// A reload takes effect in every balancer: new connections go to the other backend, and after the next reload back to the
// first.
func TestReloadsTakePlace(t *testing.T) {
	for _, b := range append(rivalBalancers(), weir(weirtest.Binary(t))) {
		t.Run(b.name, func(t *testing.T) {
			backends, err := newOrigins(2)
			if err != nil {
				t.Fatal(err)
			}
			defer closeOrigins(backends)
			at, p := running(t, b, shapeTCP, backends)
			for i := range 5 {
				want := backends[i%2].addr
				awaitAnswerer(t, at.Listen, want, func() { unix.Kill(p.PID, b.reloadBy) })
				if err := b.reload(shapeTCP, at, p); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// awaitAnswerer waits until the given backend answers. It repeats the reload every second, because HAProxy ignores a signal
// that it gets too early. In scenarios reloads are later.
func awaitAnswerer(t *testing.T, addr, want string, again func()) {
	t.Helper()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for deadline := time.Now().Add(time.Minute); ; {
		select {
		case <-tick.C:
			again()
		default:
		}
		got, err := ask(t.Context(), addr)
		if got == want {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s answers (%v), want %s", got, err, want)
		}
	}
}

// Every balancer keeps working in the scenarios with changes, with its own health checks and reloads.
func TestChangesInEveryBalancer(t *testing.T) {
	program := weirtest.Binary(t)
	for _, name := range []string{"tcp-reload", "http-reload", "tcp-flap", "http-flap"} {
		t.Run(name, func(t *testing.T) {
			var all []*entrant
			for _, b := range append(rivalBalancers(), weir(program)) {
				path, err := b.find()
				if err != nil {
					t.Fatalf("%v; the tests need the Debian package", err)
				}
				all = append(all, &entrant{Name: b.name, Path: path, balancer: b})
			}
			r := shortRunner(t, t.Output(), all...)
			r.rounds, r.duration, r.machine.NoFile = 1, time.Second, 4000
			sc := scenarioNamed(t, name)
			sc.reload, sc.flap = min(sc.reload, 1)*200*time.Millisecond, min(sc.flap, 1)*200*time.Millisecond
			got, err := r.scenario(t.Context(), sc)
			if err != nil {
				t.Fatal(err)
			}
			for _, row := range got.Rows {
				if row.Failed != "" || len(row.Samples) != 1 || row.Samples[0].Exchanges == 0 {
					t.Errorf("%s: %d samples, %s", row.Balancer, len(row.Samples), row.Failed)
				}
			}
			onlySelfIsLeft(t)
		})
	}
}

// The added latency is the difference of two curves at a quantile, or at the next one recorded.
func TestAdded(t *testing.T) {
	s := sample{
		Capacity: 1000, Offered: 700,
		Latencies: []load.Point{{Quantile: 0.5, MS: 3}, {Quantile: 0.99, MS: 10}, {Quantile: 1, MS: 50}},
		Direct:    []load.Point{{Quantile: 0.5, MS: 1}, {Quantile: 0.99, MS: 4}, {Quantile: 0.999, MS: 20}, {Quantile: 1, MS: 25}},
	}
	for q, want := range map[float64]float64{0.5: 2, 0.99: 6, 0.999: 30} {
		if got := added(s, q); !near(got, want) {
			t.Errorf("added at %v: %v ms, want %v", q, got, want)
		}
	}
	r := &row{Balancer: "weir", Samples: []sample{s}}
	if got, want := addition(r), "weir adds 2.000 at p50, 6.000 at p99, 30.000 at p99.9 ms, at 700 of at most 1,000 a second"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got := addition(&row{Samples: []sample{{}}}); got != "" {
		t.Errorf("%q of a scenario that does not ask", got)
	}
}
