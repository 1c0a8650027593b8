package election

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
)

// Sentinels are the Redis Sentinels that decide instead of the election.
type Sentinels struct {
	Master  string
	Servers []string
	Client  SentinelClient
}

// A SentinelClient speaks to Sentinels.
type SentinelClient interface {
	// SameAs reports whether another client has the same settings.
	SameAs(SentinelClient) bool
	// Subscribe passes each response or failure to heard, until stop is called.
	Subscribe(heard func(sentinel string, a Appointment, err error)) (stop func())
}

// Appointment is the master that a Sentinel has named.
type Appointment struct {
	Addrs  []netip.AddrPort // in order; more than one only if the Sentinel has given a host name
	Epoch  uint64           // the later failover has the higher one
	Coming bool             // it is about to be promoted
}

// master returns the addresses of the server that the Sentinels have named for the latest failover; nil = none yet.
func (p *core) master() []netip.AddrPort {
	var latest Appointment
	for _, a := range p.named {
		if latest.Addrs == nil || a.Epoch > latest.Epoch {
			latest = a
		}
	}
	return latest.Addrs
}

// sentinelTrouble returns why the first of the failed Sentinels has failed, after a colon, or "".
func (p *core) sentinelTrouble() string {
	for _, addr := range p.sentinel.Servers {
		if err := p.failed[addr]; err != nil {
			return fmt.Sprintf(": %s: %v", addr, err)
		}
	}
	return ""
}

// noteSentinel records the response or failure of a Sentinel, and reports whether it names another master than before.
func (p *core) noteSentinel(sentinel string, a Appointment, err error, now time.Time) bool {
	if err != nil {
		p.failed[sentinel] = err
		return false
	}
	delete(p.failed, sentinel)
	if last := p.named[sentinel]; last.Epoch == a.Epoch && slices.Equal(last.Addrs, a.Addrs) {
		return false
	}
	p.named[sentinel] = a
	p.probeOthers(netip.AddrPort{}, now)
	return true
}

// isPromoted reports whether the server that the Sentinels have chosen says that it is the master.
func (p *core) isPromoted(a Appointment) bool {
	return slices.ContainsFunc(a.Addrs, func(addr netip.AddrPort) bool {
		s := p.Servers[addr]
		return s != nil && s.Role == failure.Primary
	})
}
