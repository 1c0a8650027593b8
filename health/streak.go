package health

import "github.com/weirlb/weir/upstream"

// streak derives the health state from consecutive probe results. It is immutable: observe returns the next value.
type streak struct {
	health upstream.Health
	ok     bool // last result
	run    int  // consecutive results equal to the last, including it; 0 = none yet
}

// observe adds a result and reports whether the health state changes. The first result decides alone. After that, fall
// consecutive failures or rise consecutive successes are needed.
func (s streak) observe(ok bool, rise, fall int) (next streak, changed bool) {
	next = streak{health: s.health, ok: ok, run: 1}
	if s.run > 0 && s.ok == ok {
		next.run = s.run + 1
	}
	need, health := fall, upstream.Down
	if ok {
		need, health = rise, upstream.Up
	}
	if s.health == upstream.Unknown {
		need = 1
	}
	if s.health != health && next.run >= need {
		next.health = health
		return next, true
	}
	return next, false
}

// interrupt adds a failure that ends a run of successes, but does not count toward fall.
func (s streak) interrupt() streak {
	if s.ok {
		return streak{health: s.health}
	}
	return s
}

// inTransition reports whether the last result contradicts the health state.
func (s streak) inTransition() bool {
	return s.run > 0 && s.ok != (s.health == upstream.Up)
}
