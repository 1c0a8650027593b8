package upstream

import "slices"

// Former returns the backends that were removed from the pool and still have connections.
func (p *Pool) Former() []*Backend {
	return slices.DeleteFunc(slices.Clone(p.snapshot.Load().former), hasNoConns)
}

func hasNoConns(b *Backend) bool { return b.Active() == 0 }

// formerOf returns the backends that are not in all any more, but were in old or in its former ones, and still have
// connections.
func formerOf(old *snapshot, all []*Backend) []*Backend {
	if slices.Equal(old.all, all) {
		return slices.DeleteFunc(slices.Clone(old.former), hasNoConns)
	}
	here := make(map[*Backend]bool, len(all))
	for _, b := range all {
		here[b] = true
	}
	return slices.DeleteFunc(slices.Concat(old.former, old.all), func(b *Backend) bool { return here[b] || hasNoConns(b) })
}
