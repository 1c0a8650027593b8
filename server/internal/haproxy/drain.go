package haproxy

import (
	"fmt"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/plan"
)

// A drained server keeps its sticky clients in HAProxy, but not in weir. For a sticky service, HAProxy's drain therefore
// becomes weight 0. The override's author has the earlier weight, so that any node can restore it.
const stickyDrainAuthor = operatorName + ", drain from weight %d"

// applyState sets the overrides for the state ready, drain or maint.
func (s *session) applyState(target *server, state string) error {
	if state == "drain" && isSticky(s.api.View().Plan, target.addresses[0]) {
		return s.beginStickyDrain(target)
	}
	if err := s.override(target, admin.Order{Drain: new(state != "ready")}); err != nil {
		return err
	}
	return s.endStickyDrain(target)
}

func isSticky(p *plan.Plan, b *admin.Backend) bool {
	key := plan.Protocol(b.Protocol).Key(b.Service)
	pool := p.Pool(key)
	if pool == nil {
		return false
	}
	return pool.StickTable != "" || (key.Protocol == plan.HTTP && p.HTTP.Services[key.Name].Balancer.Sticky != nil)
}

func (s *session) beginStickyDrain(target *server) error {
	b := target.addresses[0]
	weight := configuredWeight(s.api.View(), b) // an agent may have reduced the current weight
	if o, ok := s.weightOverride(b); ok {
		weight = o.Weight
	}
	// If the weight is already 0, the existing override keeps its author.
	if err := s.override(target, admin.Order{Weight: new(0), By: fmt.Sprintf(stickyDrainAuthor, weight)}); err != nil {
		return err
	}
	return s.override(target, admin.Order{Drain: new(false)})
}

func (s *session) endStickyDrain(target *server) error {
	o, _ := s.weightOverride(target.addresses[0])
	var weight int
	if n, _ := fmt.Sscanf(o.By, stickyDrainAuthor, &weight); n == 0 {
		return nil
	}
	return s.overrideWeight(target, weight)
}

func (s *session) weightOverride(b *admin.Backend) (admin.StandingOrder, bool) {
	for _, o := range s.api.Overrides() {
		if !o.Drained && o.Service == b.Service && o.Protocol == b.Protocol && o.Backend == b.Address {
			return o, true
		}
	}
	return admin.StandingOrder{}, false
}
