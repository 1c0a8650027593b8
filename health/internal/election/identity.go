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

// followWriter implements Election.FollowWriter.
func (p *core) followWriter(r PrimaryRecord, now time.Time) {
	if !p.Writer.Equal(r) {
		p.Writer = r
		p.locate()
		p.resolve(now)
	}
}

// acceptData implements Election.AcceptData.
func (p *core) acceptData(addr netip.AddrPort, now time.Time) (changed bool, err error) {
	s := p.Servers[addr]
	if s != nil && s.Lockout.active() && p.MultiWriter {
		s.trust()
		return true, nil
	}
	if s == nil || !s.responds() || (!s.hasOtherData() && s.Screening.Verdict != eligibility.Outside) {
		return false, nil
	}
	if p.Writer.Data.ID != 0 {
		return false, errors.New("the service with role: primary decides which data is right: run the command for it")
	}
	p.recordDataOf(s, now)
	p.resolve(now)
	return true, nil
}

func (s *peer) hasOtherData() bool {
	v := s.Screening.Verdict
	return v == eligibility.OtherData || v == eligibility.Disputed || v == eligibility.Unidentified
}

// recordDataOf records the identity of a server that an operator has chosen.
func (p *core) recordDataOf(s *peer, now time.Time) {
	r := p.Record
	switch {
	case (s.Outside || s.NoIdentity) && r.Data.ID != 0:
		r.Data = r.Data.replace(0, now)
	case !s.Outside && s.Identity != 0:
		r.Data = r.Data.replace(s.Identity, now)
	}
	p.setRecord(r)
}

// recordIdentity records an identity that the rule has chosen.
func (p *core) recordIdentity(id uint64, now time.Time) {
	r := p.Record
	switch {
	case id == r.Data.ID:
		return
	case p.Writer.Data.ID != 0:
		r.Data = r.Data.merge(p.Writer.Data)
	case !r.Data.known():
		r.Data = DataIdentity{ID: id, Since: now.UnixMilli()}
	default:
		r.Data = r.Data.replace(id, now)
	}
	p.setRecord(r)
}

// recordDirectory records what the primary has just reported.
func (p *core) recordDirectory(s *peer, now time.Time) {
	r := p.Record
	r.Directory = r.Directory.after(s.Evidence)
	r.Directory.Rewound = false
	r.Directory.Restart = RestartPoint{}
	if s.Position >= r.Directory.StandbyPosition || p.allRebuilt(s) {
		r.Directory.StandbyPosition = 0
	}
	if r.Directory != p.Record.Directory {
		r.Revision = nextVersion(r.Revision, now)
		p.setRecord(r)
	}
}
