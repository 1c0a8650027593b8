package wasm

import "github.com/weirlb/weir/internal/memory"

// spareThreshold is the percentage of the budget up to which spare instances start. It is below the first level of
// overload, which closes them.
const spareThreshold = 40

// admit reports whether another instance may start. The base instance always may, and counts as configuration. A spare
// instance is charged to the budget.
func (p *Plugin) admit(b *memory.Budget) (c charge, ok bool) {
	select {
	case <-p.noBase:
		return c, true
	default:
	}
	size := p.size.Load()
	if used, room := b.Usage(); room > 0 && used+size > room/100*spareThreshold {
		return c, false
	}
	c.budget = b
	c.set(int(size))
	return c, true
}

// dismiss undoes admit.
func (p *Plugin) dismiss(c *charge) {
	c.set(0)
	if c.budget == nil {
		p.noBase <- struct{}{}
	}
}

// charge is an instance's share of the memory budget.
type charge struct {
	budget *memory.Budget // nil for the base instance
	bytes  int
}

func (c *charge) set(bytes int) {
	if c.budget != nil && bytes != c.bytes {
		c.budget.Charge(bytes - c.bytes)
		c.bytes = bytes
	}
}

// tooCostly reports whether the instance should be closed to free its memory.
func (c *charge) tooCostly() bool { return c.budget != nil && c.budget.Level() >= memory.Shrink }
