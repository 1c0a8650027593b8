package election

import "time"

// updateMultiWriter updates the result of Election.MultiWriter.
func (p *core) updateMultiWriter() {
	before := p.MultiWriter
	if before && len(p.claimants()) > 0 && p.probedSince(time.Time{}, nil) {
		p.MultiWriter = false
	}
	for _, s := range p.Servers {
		if s.Everywhere && !s.Gone {
			p.MultiWriter = true
		}
	}
	p.effects.changed = p.effects.changed || p.MultiWriter != before
}
