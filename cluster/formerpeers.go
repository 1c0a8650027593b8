package cluster

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
)

// A host may move to another cluster with the same name and key. Its saved peers would merge the two clusters, so they
// count only while NodeOptions.Join is unchanged. After a change, the node does not contact them. It also refuses their
// traffic, because they still look for the node unless it has left, until the new Join leads to them.

// joinHash identifies a value of NodeOptions.Join.
func joinHash(join []string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", slices.Sorted(slices.Values(join))))
	return hex.EncodeToString(sum[:16])
}

// retirePeers turns the saved peers into former peers if Join has changed. Files of earlier releases do not show that.
func (s *Saved) retirePeers(join []string) {
	if s.PeersFrom != "" && s.PeersFrom != joinHash(join) {
		s.FormerPeers = slices.Concat(s.FormerPeers, s.Peers)
		s.FormerPeers = s.FormerPeers[max(0, len(s.FormerPeers)-maxPeers):]
		s.Peers = nil
		s.Roster = slices.DeleteFunc(s.Roster, func(k KnownNode) bool { return !k.Forgotten })
	}
}

// formerPeers are the nodes whose traffic is refused. They are compared by IP address, because connections come from
// any port. It is safe for concurrent use.
type formerPeers struct {
	mu    sync.Mutex
	peers []Peer
}

func (f *formerPeers) list() []Peer {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.peers)
}

// has reports whether a former peer has an IP address. The lock is held.
func (f *formerPeers) has(ip netip.Addr) bool {
	return slices.ContainsFunc(f.peers, func(p Peer) bool { return p.Addr.Addr() == ip.Unmap().WithZone("") })
}

// refuses reports whether traffic from an address must be dropped.
func (f *formerPeers) refuses(from net.Addr) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.peers) == 0 || from == nil {
		return false
	}
	addr, _ := netip.ParseAddrPort(from.String()) // no peer has the zero address
	return f.has(addr.Addr())
}

// noteSeed accepts all former peers if one of them is in Join, because the cluster is then still the same.
func (f *formerPeers) noteSeed(addr netip.AddrPort) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.has(addr.Addr()) {
		f.peers = nil
	}
}

// accept ends the refusal of the peers that match.
func (f *formerPeers) accept(match func(Peer) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.peers = slices.DeleteFunc(f.peers, match)
}
