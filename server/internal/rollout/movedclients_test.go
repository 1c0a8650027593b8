package rollout

import (
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/server/internal/announce"
)

func TestTrialNeedsTheClientsOfItsAddresses(t *testing.T) {
	const trial = 10 * time.Second
	ip := netip.MustParseAddr("192.0.2.1")
	began := time.Unix(1e9, 0)
	for name, tt := range map[string]struct {
		from, to string
		at       time.Duration
		passes   bool
	}{
		"no move":                  {"a", "a", -time.Hour, true},
		"move before the trial":    {"a", "c", -time.Second, false},
		"early move":               {"a", "c", time.Second, false},
		"late move":                {"a", "c", trial / 2, true},
		"move between trial nodes": {"a", "b", 0, true},
		"move between other nodes": {"c", "d", 0, true},
	} {
		after := map[netip.Addr]announce.Owner{ip: {Node: tt.to, Since: began.Add(tt.at)}}
		err := formerOwners{ip: {Node: tt.from}}.check(after, []string{"a", "b"}, trial, began.Add(trial))
		if (err == nil) != tt.passes {
			t.Errorf("%s: got %v, want success to be %t", name, err, tt.passes)
		}
	}
}
