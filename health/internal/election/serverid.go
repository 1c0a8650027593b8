package election

import (
	"cmp"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
)

// ServerID identifies a server in a record, whatever its address is. The fields are checksums, and 0 means unknown.
type ServerID struct {
	Name uint32 `json:"name,omitempty"` // the host name or SRV target that leads to this server alone
	Self uint32 `json:"self,omitempty"` // see Standing.Self
	Run  uint32 `json:"run,omitempty"`  // see Standing.Run
}

func (id ServerID) compare(o ServerID) int {
	return cmp.Or(cmp.Compare(id.Name, o.Name), cmp.Compare(id.Self, o.Self), cmp.Compare(id.Run, o.Run))
}

// checksum shortens a result of Fingerprint. It returns 0 only for 0.
func checksum(fingerprint uint64) uint32 {
	if fingerprint == 0 {
		return 0
	}
	return max(uint32(fingerprint), 1)
}

// same reports whether two checksums are known and equal.
func same(a, b uint32) bool { return a != 0 && a == b }

// differ reports whether two checksums are known and not equal.
func differ(a, b uint32) bool { return a != 0 && b != 0 && a != b }

// occupant is what the server at an address has last reported about itself.
type occupant struct {
	Self, Run uint32
	Timeline  uint32    // see Lineage.timelineClaim
	Since     time.Time // end of the first response of this run
	Replica   bool      // it has been a replica in this run
}

// note records a response.
func (c *occupant) note(o Observation) {
	st := o.Standing
	if run := checksum(st.Run); run != c.Run || c.Since.IsZero() {
		*c = occupant{Run: run, Since: o.End}
	}
	c.Self = checksum(st.Self)
	c.Timeline = st.Lineage.timelineClaim()
	c.Replica = c.Replica || st.Role == failure.Replica
}

// timelineClaim is claim for a lineage that outlasts a restart. For other lineages, it returns 0.
func (l Lineage) timelineClaim() uint32 {
	if l.Timeline == 0 {
		return 0
	}
	return l.claim()
}
