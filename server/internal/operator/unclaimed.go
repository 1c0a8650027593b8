package operator

import (
	"log/slog"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

// releaseRetention is how long after its command an unclaimed release is kept. All earlier holds have ended by then.
const releaseRetention = 2 * cluster.MaxHold

// unclaimedHolds has the latest hold or release for each service that this node lacks, as during a rolling rename. This
// node needs it if it gets the service, and the other nodes need it after a restart.
type unclaimedHolds map[string]topology.Hold

// unclaimedName returns the name under which an unclaimed hold is published. A record under the service's own name would
// confirm that this node holds the service.
func unclaimedName(service string) string { return cluster.PartOf(service, "unclaimed") }

func (all unclaimedHolds) add(h topology.Hold) {
	if h.Supersedes(all[h.Service].Hold) {
		all[h.Service] = h
	}
}

// expire turns the holds that have ended into releases, and removes old releases. It returns when the next hold ends.
func (all unclaimedHolds) expire(now time.Time, self *node.Member) (next time.Time) {
	for service, h := range all {
		switch {
		case now.Before(h.Until):
			next = control.Earlier(next, h.Until)
		case h.For > 0:
			h.For, h.Published = 0, false
			all[service] = h
		case now.Sub(h.Stamp.Time()) > releaseRetention:
			all.remove(service, self)
		}
	}
	return next
}

// claim removes and returns the holds whose services now exist.
func (all unclaimedHolds) claim(t *topology.Topology, self *node.Member) (claimed []topology.Hold) {
	for service, h := range all {
		if t.Pool(plan.ParseServiceKey(service)) != nil {
			all.remove(service, self)
			h.Published = false
			claimed = append(claimed, h)
		}
	}
	return claimed
}

func (all unclaimedHolds) remove(service string, self *node.Member) {
	delete(all, service)
	if self != nil {
		_ = self.Delete(cluster.HoldKey(unclaimedName(service))) // fails only if the node has stopped
	}
}

// publish shares the holds that have changed. self is nil without a cluster.
func (all unclaimedHolds) publish(self *node.Member, log *slog.Logger) {
	for service, h := range all {
		if h.Published || self == nil {
			continue
		}
		h.Published = true
		all[service] = h
		h.Service = unclaimedName(service)
		if err := self.Set(h.Record()); err != nil {
			log.Warn("cannot publish a hold to the other nodes", "service", service, "error", err)
		}
	}
}
