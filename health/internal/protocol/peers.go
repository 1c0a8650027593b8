package protocol

import (
	"encoding/json"
	"net/netip"

	"github.com/weirlb/weir/health/internal/election"
)

// Peers compares the servers of one service: which one is the primary, how far the replicas are behind, and which name
// servers resolve. The zero value is ready to use.
type Peers struct {
	election election.Election
	dns      dnsPeers
}

// Keep preserves what is known about a server when its checker stops the next time. Call it if another checker will follow.
func (p *Peers) Keep(addr netip.AddrPort) { p.election.Keep(addr) }

// OnChange sets a function that is called whenever the result of Primary or MultiWriter changes. It must not block or call methods of p.
func (p *Peers) OnChange(f func()) { p.election.OnChange(f) }

// Primary returns the current record.
func (p *Peers) Primary() election.PrimaryRecord { return p.election.Primary() }

// PrimaryAddr returns the address at which this node finds the recorded primary. It is zero if none is recorded.
func (p *Peers) PrimaryAddr() netip.AddrPort { return p.election.PrimaryAddr() }

// IsPrimary reports whether an address leads to the recorded primary, which can have several.
func (p *Peers) IsPrimary(addr netip.AddrPort) bool { return p.election.IsPrimary(addr) }

// TakeStranded reports, once, that the open sessions at an address have stayed on a replaced primary, although new
// sessions reach its successor. The function of OnChange is called when that happens.
func (p *Peers) TakeStranded(addr netip.AddrPort) bool { return p.election.TakeStranded(addr) }

// SetMembers replaces what is known about the servers of the service.
func (p *Peers) SetMembers(m election.Members) { p.election.SetMembers(m) }

// Adopt merges a record from a file, an earlier process or another node.
func (p *Peers) Adopt(r election.PrimaryRecord) { p.election.Adopt(r) }

// Appoint makes a server the primary by an operator's choice, accepts its data, and fences all others that claim the
// role. The server must accept writes, or reject the check's login.
func (p *Peers) Appoint(addr netip.AddrPort) error { return p.election.Appoint(addr) }

// FollowWriter makes a service of replicas require the data in the record of the service that writes to them. The zero
// record makes it decide alone.
func (p *Peers) FollowWriter(r election.PrimaryRecord) { p.election.FollowWriter(r) }

// AcceptData makes a server's data the data of the service, by an operator's choice. It is for services in which several
// servers pass the check; otherwise use Appoint. It reports whether the server was refused because of its data.
// A Galera server that rejects the check's login is accepted too.
func (p *Peers) AcceptData(addr netip.AddrPort) (changed bool, err error) {
	return p.election.AcceptData(addr)
}

// MultiWriter reports whether all servers accept writes, as in Galera. They then all pass the check, and the caller has
// to choose among them. The result does not change while the servers are down.
func (p *Peers) MultiWriter() bool { return p.election.MultiWriter() }

// AssumeMultiWriter makes MultiWriter true until probes show otherwise. It is for the findings of an earlier process.
func (p *Peers) AssumeMultiWriter() { p.election.AssumeMultiWriter() }

// Export returns all that the role checks have learned, for the next process of an upgrade.
func (p *Peers) Export() (json.RawMessage, error) { return p.election.Export() }

// Import continues with the result of Export. Call it before SetMembers, and before any checker runs.
func (p *Peers) Import(exported json.RawMessage) error { return p.election.Import(exported) }
