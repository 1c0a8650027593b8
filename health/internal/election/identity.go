package election

import (
	"cmp"
	"errors"
	"net/netip"
	"time"

	"github.com/weirlb/weir/health/internal/eligibility"
)

// DataIdentity identifies the data of a service. It is merged independently of the primary, so that the records of
// releases that lack it do not erase it.
type DataIdentity struct {
	// ID is a hash of PostgreSQL's system identifier, the UUID of a Galera cluster or a MySQL group, or the ID of a
	// MongoDB replica set; 0 = none.
	ID    uint64 `json:"id,omitempty"`
	Term  int64  `json:"term,omitempty"`  // like PrimaryRecord.Term
	Since int64  `json:"since,omitempty"` // like PrimaryRecord.Since

	Copies DataCopies `json:"copies,omitzero"`
}

// known reports whether an identity, or its absence, has been recorded.
func (d DataIdentity) known() bool { return d.ID != 0 || d.Term != 0 || d.Since != 0 }

// merge returns the identity that was accepted last, or else learned first.
func (d DataIdentity) merge(o DataIdentity) DataIdentity {
	known := compareBool(d.known(), o.known())
	switch cmp.Or(known, cmp.Compare(d.Term, o.Term), cmp.Compare(o.Since, d.Since), cmp.Compare(d.ID, o.ID)) {
	case -1:
		return o
	case 0:
		d.Copies = d.Copies.merge(o.Copies)
	}
	return d
}

// replace returns an identity that overrules d.
func (d DataIdentity) replace(id uint64, now time.Time) DataIdentity {
	return DataIdentity{ID: id, Term: nextVersion(d.Term, now), Since: now.UnixMilli()}
}

// DataDirectory describes the data of a primary, for losses that DataIdentity does not show.
type DataDirectory struct {
	Instance        uint64 `json:"instance,omitempty"`        // MySQL: hash of server_uuid
	MinTransactions uint64 `json:"minTransactions,omitempty"` // MySQL, MariaDB: somewhat fewer than it has GTIDs

	// StandbyPosition is the position of a PostgreSQL standby that was ahead of the primary. Rewound says that the loss
	// has not been accepted yet.
	StandbyPosition uint64 `json:"standbyPosition,omitempty"`
	Rewound         bool   `json:"rewound,omitempty"`

	// Written is a position in the log, or a number of GTIDs, that the primary has reached. It is updated only when a
	// replica may be left behind.
	Written uint64 `json:"written,omitempty"`

	// Restart is set while the checks of a MariaDB primary fail or are stopped.
	Restart RestartPoint `json:"restart,omitzero"`
}

// after returns the description after a response of the primary. The margin allows for a binary log that loses its end
// in a power failure, and the steps keep the record from changing with each probe.
func (d DataDirectory) after(e Evidence) DataDirectory {
	least := e.Transactions - e.Transactions/8
	if e.Transactions < d.MinTransactions || least > d.MinTransactions+d.MinTransactions/16 {
		d.MinTransactions = least
	}
	d.Instance = e.Instance
	return d
}

// FollowWriter makes a service of replicas require the data in the record of the service that writes to them. The zero
// record makes it decide alone.
func (p *Election) FollowWriter(r PrimaryRecord) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.writer.Equal(r) {
		p.writer = r
		p.locate()
		p.resolve(time.Now())
	}
}

// AcceptData makes a server's data the data of the service, by an operator's choice. It is for services in which several
// servers pass the check; otherwise use Appoint. It reports whether the server was refused because of its data.
// A Galera server that rejects the check's login is accepted too.
func (p *Election) AcceptData(addr netip.AddrPort) (changed bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.servers[addr]
	if s != nil && s.lockout.active() && p.multiWriter {
		s.trust()
		return true, nil
	}
	if s == nil || !s.responds() || (!s.hasOtherData() && s.screening.verdict != eligibility.Outside) {
		return false, nil
	}
	if p.writer.Data.ID != 0 {
		return false, errors.New("the service with role: primary decides which data is right: run the command for it")
	}
	now := time.Now()
	p.recordDataOf(s, now)
	p.resolve(now)
	return true, nil
}

func (s *peer) hasOtherData() bool {
	v := s.screening.verdict
	return v == eligibility.OtherData || v == eligibility.Disputed || v == eligibility.Unidentified
}

// recordDataOf records the identity of a server that an operator has chosen. The lock is held.
func (p *Election) recordDataOf(s *peer, now time.Time) {
	r := p.record
	switch {
	case (s.Outside || s.NoIdentity) && r.Data.ID != 0:
		r.Data = r.Data.replace(0, now)
	case !s.Outside && s.Identity != 0:
		r.Data = r.Data.replace(s.Identity, now)
	}
	p.setRecord(r)
}

// recordIdentity records an identity that the rule has chosen. The lock is held.
func (p *Election) recordIdentity(id uint64, now time.Time) {
	r := p.record
	switch {
	case id == r.Data.ID:
		return
	case p.writer.Data.ID != 0:
		r.Data = r.Data.merge(p.writer.Data)
	case !r.Data.known():
		r.Data = DataIdentity{ID: id, Since: now.UnixMilli()}
	default:
		r.Data = r.Data.replace(id, now)
	}
	p.setRecord(r)
}

// recordDirectory records what the primary has just reported. The lock is held.
func (p *Election) recordDirectory(s *peer, now time.Time) {
	r := p.record
	r.Directory = r.Directory.after(s.Evidence)
	r.Directory.Rewound = false
	r.Directory.Restart = RestartPoint{}
	if s.Position >= r.Directory.StandbyPosition {
		r.Directory.StandbyPosition = 0
	}
	if r.Directory != p.record.Directory {
		r.Revision = nextVersion(r.Revision, now)
		p.setRecord(r)
	}
}
