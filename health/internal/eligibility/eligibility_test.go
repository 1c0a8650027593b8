package eligibility

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirlb/weir/internal/test/random"
)

// randomService returns servers that have formed up to three groups. The first two groups have the recorded identity.
func randomService(r *rand.Rand) (in Service, groups []int) {
	in = Service{Complete: true, Identity: 1}
	sizes := make(map[int]int)
	for range 1 + r.IntN(5) {
		group := r.IntN(3)
		groups = append(groups, group)
		sizes[group]++
	}
	recorded := r.IntN(len(groups) + 1)
	for i, group := range groups {
		s := Server{
			Listed: true, Responds: true, Writable: true, Recorded: i == recorded, Synced: r.IntN(3) > 0,
			Identity: uint64(max(group, 1)), Instance: uint64(i + 1), Members: sizes[group],
		}
		s.Blocked = !s.Synced
		in.Servers = append(in.Servers, s)
	}
	return in, groups
}

// Clients reach at most one group, which has the recorded data. They reach it whenever the choice is clear.
func TestDecideAgainstModel(t *testing.T) {
	r := random.New(t)
	for range random.Scaled(20000) {
		in, groups := randomService(r)
		identity, verdicts := Decide(in)
		var sizes [3]int
		for _, group := range groups {
			sizes[group]++
		}
		winner := -1
		switch {
		case sizes[2] == len(groups):
			winner = 2
		case sizes[0] > sizes[1]:
			winner = 0
		case sizes[1] > sizes[0]:
			winner = 1
		}
		synced := false
		for i, s := range in.Servers {
			synced = synced || (groups[i] == winner && s.Synced)
		}
		for i, s := range in.Servers {
			want := groups[i] == winner && (s.Synced || !synced)
			if winner < 0 {
				want = s.Recorded && groups[i] != 2
			}
			if (verdicts[i] == Eligible) != want || identity != uint64(max(winner, 1)) {
				t.Fatalf("server %d of groups %v: got identity %d and verdicts %v for %+v", i, groups, identity, verdicts, in)
			}
		}

		slices.Reverse(in.Servers)
		slices.Reverse(verdicts)
		in.Identity = identity
		if again, reversed := Decide(in); again != identity || !slices.Equal(reversed, verdicts) {
			t.Fatalf("in reverse order: got %d and %v, want %d and %v", again, reversed, identity, verdicts)
		}
		in.Identity = 3
		in.Servers[0].Responds = false
		if got, _ := Decide(in); got != in.Identity {
			t.Fatalf("identity %d was accepted although a server does not respond: %+v", got, in)
		}
	}
}
