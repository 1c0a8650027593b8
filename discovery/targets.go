package discovery

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"
)

// Most targets have addresses of one family only. Querying the other family whenever its TTL ends would take one
// query per target and refresh, even if the SRV response has all addresses.
const (
	absentPerLookup = 2               // missing families that one lookup queries again
	maxAbsentAge    = 5 * time.Minute // after this time, a missing family is queried in any case
)

// targets returns the distinct targets of an SRV answer.
func (a answer) targets() []string {
	targets := make([]string, len(a.services))
	for i, s := range a.services {
		targets[i] = s.target
	}
	slices.Sort(targets)
	return slices.Compact(targets)
}

// resolveTargets stores the addresses of targets in the cache. It prefers the additional section of their SRV answer.
// A confirmation repeats only the queries whose answers have lost an address.
func (r *Resolver) resolveTargets(ctx context.Context, b *addressCache, a answer, targets []string, how lookupOptions) {
	query := func(keys []addressKey, how lookupOptions) {
		queryAddresses(ctx, b, targets, keys, how.parallel(), func(ctx context.Context, key addressKey) (answer, error) {
			return r.ask(ctx, key.question(), how)
		})
	}
	inAnswer := func(key addressKey) bool { return len(a.glue[key].addrs) > 0 }
	now := time.Now()
	for key, list := range a.glue {
		b.store(key, list, a.reliable, now)
	}
	confirming := how.reliable || how.repeat
	due := b.due(targets, how.avoid.IsValid() && !confirming, now)
	due, postponed := b.postponeAbsent(slices.DeleteFunc(due, inAnswer), now)
	ordinary := lookupOptions{avoid: how.avoid}
	query(due, ordinary)
	// A target that has lost its addresses may have moved to the other family.
	query(slices.DeleteFunc(postponed, func(key addressKey) bool { return b.hasAddress(key.target, now) }), ordinary)
	if confirming {
		query(slices.DeleteFunc(b.shrunk(targets), inAnswer), how)
	}
}

// postponeAbsent splits due queries into those to make now, and those for missing families that can wait.
func (b *addressCache) postponeAbsent(due []addressKey, now time.Time) (urgent, postponed []addressKey) {
	for _, key := range due {
		k := b.known[key]
		if k.err == nil && len(k.addrs) == 0 && now.Sub(k.good) < maxAbsentAge && b.hasAddress(key.target, now) {
			postponed = append(postponed, key)
		} else {
			urgent = append(urgent, key)
		}
	}
	slices.SortFunc(postponed, func(x, y addressKey) int { return b.known[x].good.Compare(b.known[y].good) })
	n := min(absentPerLookup, len(postponed))
	return append(urgent, postponed[:n]...), postponed[n:]
}

// describeUnresolved returns an error that names targets without an address, or nil if there are none.
func describeUnresolved(targets []string, f Family) error {
	if len(targets) == 0 {
		return nil
	}
	var names, kinds []string
	for _, target := range targets[:min(maxShownErrors, len(targets))] {
		names = append(names, shown(target))
	}
	list := strings.Join(names, ", ")
	if more := len(targets) - len(names); more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	for _, family := range f.families() {
		kinds = append(kinds, dns.TypeToString[family.kind()])
	}
	return fmt.Errorf("no %s record for SRV target %s", strings.Join(kinds, " or "), list)
}
