package sweep

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// The census takes seconds to list a client, so new clients are also reported at once. Most of them soon disconnect.
// They are kept apart, so that they cannot displace long-lived clients.

const (
	// maxUnsent limits the new clients that wait for their report, and maxRecent the received reports.
	maxUnsent = 1 << 10
	maxRecent = 1 << 14
	// recentTime is how long before a node's last report a client may have connected without being in its census.
	recentTime = 4 * roundInterval
)

// Accepted reports new clients of virtual IPs to the other nodes. It neither blocks nor keeps its argument.
func (s *Sweeper) Accepted(clients []End) {
	for _, e := range clients {
		if s.Presence(e.Via) == 0 {
			continue
		}
		select {
		case s.accepted <- s.public(e):
		default: // the census lists it later
		}
	}
}

// reportAccepted sends the clients of Accepted until the context ends.
func (s *Sweeper) reportAccepted(ctx context.Context) {
	for {
		var records []record
		select {
		case <-ctx.Done():
			return
		case e := <-s.accepted:
			records = append(records, record{e, stateOpen})
		}
		for range len(s.accepted) {
			records = append(records, record{<-s.accepted, stateOpen})
		}
		s.unlisted.add(records)
		for _, message := range encode(records) {
			message[1] = recentVersion
			s.options.Broadcast(message)
			time.Sleep(messageGap)
		}
	}
}

// unlistedClients holds this node's clients that are too new for its census. If the node was paused or cut off, their
// report has missed the takeover, and their resets are lost too. It is safe for concurrent use.
type unlistedClients struct {
	mu                sync.Mutex
	current, previous []End // the first census after a pause may not know yet that an address is gone
}

func (u *unlistedClients) add(records []record) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, r := range records {
		u.current = append(u.current, r.End)
	}
	u.current = u.current[max(len(u.current)-maxUnsent, 0):]
}

// rotate returns the clients that have connected since the call before the last one.
func (u *unlistedClients) rotate() []End {
	u.mu.Lock()
	defer u.mu.Unlock()
	all := slices.Concat(u.previous, u.current)
	u.previous = u.current
	u.current = nil
	return all
}

// recentClients holds the latest clients of other nodes. It is safe for concurrent use.
type recentClients struct {
	mu      sync.Mutex
	clients []recentClient // oldest first
}

type recentClient struct {
	End
	at time.Time
}

func (r *recentClients) add(records []record, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range records {
		r.clients = append(r.clients, recentClient{c.End, now})
	}
	r.clients = r.clients[max(len(r.clients)-maxRecent, 0):]
}

// take removes the clients of the addresses that this node owns, and returns the clients that a census may lack.
func (r *recentClients) take(addrs map[netip.Addr]Presence, now time.Time) (ends []End) {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := make(map[netip.Addr]time.Time)
	for _, c := range r.clients {
		last[c.Via] = c.at
	}
	kept := r.clients[:0]
	for _, c := range r.clients {
		switch {
		case last[c.Via].Sub(c.at) > recentTime || now.Sub(c.at) > generationTime:
		case addrs[c.Via] >= Forwarding:
			ends = append(ends, c.End)
		default:
			kept = append(kept, c)
		}
	}
	r.clients = kept
	return ends
}
