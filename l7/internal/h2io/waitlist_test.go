package h2io

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// A waitlist holds what a slice would.
func TestWaitlist(t *testing.T) {
	type guest struct{ spot Waiter[guest] }
	rapid.Check(t, func(t *rapid.T) {
		var q Waitlist[guest]
		var want []*guest
		all := make([]guest, 5)
		for range 50 {
			g := &all[rapid.IntRange(0, len(all)-1).Draw(t, "guest")]
			at := slices.Index(want, g)
			switch rapid.IntRange(0, 2).Draw(t, "step") {
			case 0:
				q.Add(&g.spot, g, false)
				if at < 0 {
					want = append(want, g)
				}
			case 1:
				q.Add(&g.spot, g, true)
				if at < 0 {
					want = slices.Insert(want, 0, g)
				}
			case 2:
				q.Remove(&g.spot)
				if at >= 0 {
					want = slices.Delete(want, at, at+1)
				}
			}
			var got, back []*guest
			for w := q.first; w != nil; w = w.next {
				got = append(got, w.of)
			}
			for w := q.last; w != nil; w = w.prev {
				back = append(back, w.of)
			}
			slices.Reverse(back)
			if !slices.Equal(got, want) || !slices.Equal(back, want) || q.Count != len(want) || (q.Head() == nil) != (len(want) == 0) {
				t.Fatalf("%p, backwards %p, %d in all, want %p", got, back, q.Count, want)
			}
		}
	})
}
