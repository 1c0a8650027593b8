package plan

import (
	"cmp"
	"maps"
	"slices"
)

// A load balancer that is put under a weighted or failover service gets a new name, while the new parent takes over the
// former name. Routers and other services still refer to the former name, so only the pool moves. The same happens in
// reverse when the parent is removed.

// findPoolMoves pairs the pools that some steps drain with the pools that they make, except for renamed services.
func findPoolMoves(from, to *Plan, steps []Step, r Renames, servers ServerLister) map[ServiceKey]ServiceKey {
	var drained, made []ServiceKey
	taken := invert(r.Services)
	maps.Copy(taken, r.Services)
	for _, s := range steps {
		switch _, renamed := taken[s.Key]; {
		case renamed:
		case s.Kind == DrainPool:
			drained = append(drained, s.Key)
		case s.Kind == MakePool:
			made = append(made, s.Key)
		}
	}
	if len(drained) == 0 || len(made) == 0 {
		return nil
	}
	all := from.profiles(drained, servers)
	maps.Copy(all, to.profiles(made, servers))
	moves := make(map[ServiceKey]ServiceKey)
	pair(moves, drained, made, func(key ServiceKey) []string { return all[key].exact() })
	pair(moves, drained, made, func(key ServiceKey) []string { return all[key].overlap() })
	return moves
}

// Apply returns a copy of a plan with the new names of all objects.
func (r Renames) Apply(p *Plan) *Plan {
	moved := r.applyNames(p)
	for old, now := range r.Pools {
		if old.Protocol == HTTP {
			Move(moved.HTTP.Services, old.Name, now.Name)
		} else {
			Move(moved.Services, old, now)
		}
	}
	return moved
}

// Diff returns the steps from one plan to another that remain after the renames.
func (r Renames) Diff(from, to *Plan) []Step {
	steps := Diff(r.applyNames(from), to)
	if len(r.Pools) == 0 {
		return steps
	}
	steps = slices.DeleteFunc(steps, Step.concernsPool)
	for _, s := range Diff(r.Apply(from), to) {
		if s.concernsPool() {
			steps = append(steps, s)
		}
	}
	slices.SortStableFunc(steps, func(a, b Step) int { return cmp.Compare(a.Kind, b.Kind) })
	return steps
}

func (s Step) concernsPool() bool {
	switch s.Kind {
	case MakePool, SetSources, UpdatePool, EmptyPool, SetChecks, DrainBackend, DrainPool:
		return true
	}
	return false
}
