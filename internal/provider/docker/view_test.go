package docker

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/test/random"
)

// Updates of single containers lead to the same objects as a full list.
func TestViewMatchesFullList(t *testing.T) {
	describe := func(all []provider.Object) (lines []string) {
		for _, o := range all {
			lines = append(lines, fmt.Sprint(o))
		}
		return slices.Sorted(slices.Values(lines))
	}
	for seed := range random.Seeds(t, 5) {
		r := rand.New(rand.NewPCG(seed, 0))
		pick := func(prefix string, n int) string { return fmt.Sprint(prefix, r.IntN(n)) }
		v, running := view{identity: &identity{ids: []string{"c0"}}}, make(map[string]container)
		for step := range 200 {
			c := container{entry: entry{ID: pick("c", 10)}, Names: []string{pick("/n", 20)}, State: "running", Created: r.Int64N(20)}
			c.HostConfig.NetworkMode = []string{"bridge", "bridge", "bridge", "host", pick("container:c", 10)}[r.IntN(5)]
			c.NetworkSettings.Networks = make(map[string]attachment)
			for range 2 {
				c.NetworkSettings.Networks[pick("net", 3)] = attachment{IPAddress: pick("10.0.0.", 9), Gateway: pick("10.1.0.", 2)}
			}
			fresh, stopped, before := []container{c}, map[string]bool{pick("c", 30): true}, describe(v.objects)
			running[c.ID] = c
			if r.IntN(4) == 0 {
				fresh = nil
				delete(running, c.ID)
			}
			changed := v.update([]string{c.ID}, fresh, stopped, func([]container) {})
			all, _ := objects(withoutStopped(slices.Collect(maps.Values(running)), stopped), v.identity)
			if got, want := describe(v.objects), describe(all); !slices.Equal(got, want) || (!changed && !slices.Equal(got, before)) {
				t.Fatalf("seed %d, step %d: changed is %t, got\n%q, want\n%q", seed, step, changed, got, want)
			}
		}
	}
}

// A daemon whose events never pause must not cause a full list for each event.
func TestChangedContainersExpire(t *testing.T) {
	var c changed
	now := time.Now()
	for i := range 2 * maxChanged {
		now = now.Add(settleTime)
		c.add(fmt.Sprint(i), now)
		if ids := c.recent(now, settleTime); len(ids) != min(i+1, 2) {
			t.Fatalf("after event %d, the containers to list are %q", i, ids)
		}
	}
}
