package nat

import (
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// A segment that reaches the wrong host, or has the wrong source, causes a reset. A dropped segment is retransmitted.
// The rules therefore drop the segments of another node's connection for a limited time before they guess.

const (
	// pinWait is how long a connection waits for its pin. If the connection started just before the address moved, its
	// pin may still be in flight.
	pinWait = 500 * time.Millisecond
	// suspectWait is how long a connection with direct server return waits for the recovery of a suspect server.
	suspectWait = 10 * time.Second
	// waitMemory outlasts the gaps between retransmissions, so that a connection waits only once.
	waitMemory = 5 * time.Minute
)

// await drops the packets of each client for a time. client selects the packets, and loads the address and the port.
func (b *batch) await(chain *nftables.Chain, f family, name string, client []expr.Any, wait time.Duration) {
	newSet := func(prefix string, timeout time.Duration) *nftables.Set {
		set := &nftables.Set{
			Table: b.Table, Name: prefix + name, Concatenation: true, Dynamic: true,
			HasTimeout: true, Timeout: timeout, Size: maxPins, KeyType: concatType(f.addr, portType),
		}
		b.AddSet(set, nil)
		return set
	}
	seen := newSet("unpinned_", waitMemory)
	waiting := newSet("waiting_", wait)
	b.Rule(chain, client, []expr.Any{
		&expr.Lookup{SourceRegister: reg0, SetName: seen.Name, Invert: true},
		addTo(seen), addTo(waiting),
	})
	b.Rule(chain, client, []expr.Any{inSet(waiting)}, verdict(expr.VerdictDrop))
}

func (f family) loadSender() []expr.Any {
	return []expr.Any{f.loadSource(), loadL4(reg0+f.words(), 0, 2)}
}

// awaitPins makes the clients of unknown connections wait, unless the targets determine their servers.
func (b *batch) awaitPins(chain *nftables.Chain, s Service, f family) {
	targets := len(f.targets(s.Targets))
	uncertain := s.TargetsVary || targets == 0 || (s.Hash == Random && targets > 1) || len(s.Suspect) > 0
	if uncertain && targets+len(s.continuing) > 0 {
		client := slices.Concat(f.match(), hasFlags(tcpSYN, 0), f.loadSender())
		b.await(chain, f, f.name+"_"+encode(s.Name), client, pinWait)
	}
}

// awaitReplyPins makes the servers of unknown connections wait if addFailoverRules cannot translate their packets.
func (b *batch) awaitReplyPins(f family, fromServer []expr.Any) {
	chain := b.midstreamChain()
	recipient := []expr.Any{f.loadDest(), loadL4(reg0+f.words(), 2, 2)}
	b.Rule(chain, isForwarded(), verdict(expr.VerdictReturn))
	b.Rule(chain, f.match(), goTo(b.untranslated))
	b.await(b.untranslated, f, f.name, slices.Concat(isProtocol(unix.IPPROTO_TCP), fromServer, recipient), pinWait)
}

// withholdReplies keeps the servers of services with Withheld from resuming their connections.
func (b *batch) withholdReplies(f family, services []Service) {
	for _, s := range services {
		if !s.Withheld || !s.movesConnections() {
			continue
		}
		for _, t := range f.targets(s.Targets) {
			sender := slices.Concat(f.match(), isProtocol(unix.IPPROTO_TCP), equals(f.loadSource(), t.Addr.Addr().AsSlice()...))
			if !s.KeepPort {
				sender = append(sender, equals(loadL4(reg0, 0, 2), portBytes(t.Addr)[:2]...)...)
			}
			b.Rule(b.midstreamChain(), sender, verdict(expr.VerdictDrop))
		}
	}
}

// awaitSuspects makes an unknown connection with direct server return wait if it may belong to a suspect server. It has
// no pin if only this node suspects the server.
func (b *batch) awaitSuspects(chain *nftables.Chain, s Service, f family) {
	s.Hash = s.dsrHash()
	if slots, n := b.nominalSlots("suspect_", s, f, s.Suspect); slots != nil {
		client := slices.Concat(hasFlags(tcpSYN, 0), loadSlot(s.Hash, f, uint32(n)), lookUp(slots), f.loadSender())
		b.await(chain, f, encode(s.Name), client, suspectWait)
	}
}
