package health

import "time"

// MultiWriter reports whether all servers accept writes, as in Galera. They then all pass the check, and the caller has
// to choose among them. The result does not change while the servers are down.
func (p *Peers) MultiWriter() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.multiWriter
}

// AssumeMultiWriter makes MultiWriter true until probes show otherwise. It is for the findings of an earlier process.
func (p *Peers) AssumeMultiWriter() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.multiWriter = true
}

// updateMultiWriter updates the result of MultiWriter. The lock is held.
func (p *Peers) updateMultiWriter() {
	before := p.multiWriter
	if before && len(p.claimants()) > 0 && p.probedSince(time.Time{}, nil) {
		p.multiWriter = false
	}
	for _, s := range p.servers {
		if s.everywhere && !s.gone {
			p.multiWriter = true
		}
	}
	if p.multiWriter != before && p.onChange != nil {
		p.onChange()
	}
}
