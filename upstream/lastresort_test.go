package upstream

import (
	"errors"
	"slices"
	"testing"
	"time"
)

func TestLastResortInPool(t *testing.T) {
	for name, change := range map[string]func(*Endpoint){
		"equal":          func(e *Endpoint) { e.Zone = "here" },
		"later priority": func(e *Endpoint) { e.Priority = 1 },
		"other zone":     func(e *Endpoint) { e.Zone = "there" },
	} {
		set := backendsOf(1, 1)
		edit(set[0], func(e *Endpoint) { e.Zone = "here" })
		edit(set[1], change)
		set[0].SetLastResort(1)
		o := Options{Zones: &Zones{Local: "here"}}
		p := poolOf(o, set...)
		if got := inUse(p, set); !slices.Equal(got, []int{1}) {
			t.Errorf("%s: got the backends %v, want [1]", name, got)
		}
		if err := p.AcquireBackend(set[0], start); !errors.Is(err, ErrNoBackend) {
			t.Errorf("%s: a sticky client got %v, want ErrNoBackend", name, err)
		}
		set[1].SetHealth(Down, start)
		p.Update(o, set, start)
		if got := inUse(p, set); !slices.Equal(got, []int{0}) || !p.HasUsable() {
			t.Errorf("%s: without an alternative, got the backends %v, want [0]", name, got)
		}
	}
}

func TestLastResortInFailover(t *testing.T) {
	set, o := backendsOf(1, 1), Options{HoldFor: time.Second}
	set[0].SetLastResort(1)
	replicas, primary := poolOf(o, set[0]), poolOf(o, set[1])
	if got, _ := (Failover{replicas, primary}).Choose(0); got != primary {
		t.Error("got the last resort, want the fallback")
	}
	set[1].SetHealth(Down, start)
	primary.Update(o, set[1:], start)
	if got, _ := (Failover{replicas, primary}).Choose(0); got != replicas {
		t.Error("got the fallback, which is down, want the last resort")
	}
}

func TestOrderOfLastResorts(t *testing.T) {
	set := backendsOf(1, 1)
	set[0].SetLastResort(3)
	set[1].SetLastResort(1)
	p := poolOf(Options{}, set...)
	for _, want := range []int{1, 0} {
		if got := inUse(p, set); !slices.Equal(got, []int{want}) {
			t.Errorf("got the backends %v, want [%d]", got, want)
		}
		set[want].SetHealth(Down, start)
		p.Update(Options{}, set, start)
	}
}
