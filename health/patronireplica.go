package health

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Probe also records what Patroni says about replication, because /replica succeeds even if that is broken.
func (p patroniProber) Probe(ctx context.Context, addr netip.AddrPort) error {
	prober := p.httpProber
	found := new(replicaState)
	if value, ok := p.replicas.Load(addr); ok {
		found = value.(*replicaState)
	}
	found.link = linkUnknown
	prober.inspect = func(body []byte) {
		*found = patroniReplicaState(body)
		found.written = p.peers.leaderPosition(found.written)
	}
	err := prober.Probe(ctx, addr)
	if err == nil && found.role == Replica && p.asksForWriter() {
		return &RoleError{reason: "holds Patroni's leader lock, but its promotion has not finished", standby: Replica}
	}
	return err
}

// asksForWriter reports whether the path promises writes. Patroni decides that by the leader lock alone. /leader does not
// count, because it also selects the leader of a standby cluster.
func (p patroniProber) asksForWriter() bool {
	path, _, _ := strings.Cut(p.first.path, "?")
	return slices.Contains([]string{"/", "/primary", "/master", "/read-write"}, path)
}

func (p patroniProber) follow(addr netip.AddrPort, _ func()) (stop func()) {
	found := new(replicaState)
	p.replicas.Store(addr, found)
	return func() { p.replicas.CompareAndDelete(addr, found) }
}

func (p patroniProber) details(addr netip.AddrPort) (d details) {
	if value, ok := p.replicas.Load(addr); ok {
		d.replica = *value.(*replicaState)
	}
	return d
}

// leaderPosition records the position of Patroni's leader, unless it is 0, and returns the last one recorded.
func (p *Peers) leaderPosition(reported uint64) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if reported != 0 {
		p.written = append(p.written[:0], progress{time.Now(), reported})
	}
	return p.lastWritten()
}

// patroniReplicaState interprets the body of a response.
func patroniReplicaState(body []byte) (found replicaState) {
	var member struct {
		State, Role string
		Replication string `json:"replication_state"`
		Xlog        struct {
			Paused   bool
			Location uint64
			Replayed uint64 `json:"replayed_location"`
		}
		Patroni struct{ Version string }
	}
	if json.Unmarshal(body, &member) != nil || member.State != "running" {
		return found
	}
	if member.Role != "replica" {
		return replicaState{role: patroniRoles[member.Role], written: member.Xlog.Location}
	}
	found.role, found.position = Replica, member.Xlog.Replayed
	version := make([]int, 3)
	_, _ = fmt.Sscanf(member.Patroni.Version, "%d.%d.%d", &version[0], &version[1], &version[2]) // 0 = unknown
	switch {
	case member.Replication == "streaming":
		found.link = linkUp
	case slices.Compare(version, []int{3, 0, 4}) >= 0: // earlier releases never report the state
		found.link, found.fault = linkDown, faultDisconnected
	}
	if member.Xlog.Paused {
		found.fault = "its replay is paused"
	}
	return found
}
