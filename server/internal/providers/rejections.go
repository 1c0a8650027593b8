package providers

import (
	"slices"
	"time"

	"github.com/weirlb/weir/config"
)

// Rejection is what is left out of the configuration, and why.
type Rejection struct {
	provider string
	config.Problem
}

// leftOut returns what is left out of a provider's answer: by the provider, and because it does not go with the rest of the configuration.
func (p *Manager) leftOut(a *providerAnswer) (all []Rejection) {
	if a.content != nil {
		all = slices.Clone(a.content.refused)
	}
	if refused := p.refused.Load(); refused != nil {
		for _, r := range *refused {
			if r.provider == a.provider {
				r.File = a.content.from(r.Path, r.File)
				all = append(all, r)
			}
		}
	}
	return all
}

// reportedFor is how long it is remembered that something was logged: a container that restarts all the time is not news each time.
const reportedFor = 10 * time.Minute

// logLeftOut logs what is left out, each object once.
func (p *Manager) logLeftOut(now time.Time) {
	f := p.found.Load()
	if f == nil {
		return
	}
	if p.reported == nil {
		p.reported = make(map[string]time.Time)
	}
	for _, a := range f.answers {
		for _, r := range p.leftOut(a) {
			key := r.Path + ": " + r.Message
			if _, known := p.reported[key]; !known {
				p.log.Warn("left out what a provider has found", "provider", r.provider, "error", r.Problem)
			}
			p.reported[key] = now
		}
	}
	for key, last := range p.reported {
		if now.Sub(last) > reportedFor {
			delete(p.reported, key)
		}
	}
}
