package upstream

import (
	"net/netip"
	"time"
)

// A UDP server can fail without any error. But healthy servers also ignore requests, such as those with a wrong secret.
// A missing response is therefore a failure only if the backend responds to nobody while another backend responds.
// All methods in this file are lock-free.

// Quiet reports whether Succeeded has not been called for a backend since a time. It may overlook calls in the first
// 250 ms.
func (p *Pool) Quiet(b *Backend, since time.Time) bool {
	return b.succeededAt.Load() <= int64(p.snapshot.Load().sinceEpoch(since))
}

// Unanswered records that a request has been waiting for a response since a time. It counts as a failure under the
// conditions above, and never for the last usable backend.
func (p *Pool) Unanswered(b *Backend, since, now time.Time) {
	s := p.snapshot.Load()
	if s.usable < 2 || !p.Quiet(b, since) {
		return
	}
	sent := s.sinceEpoch(since)
	othersRespond := p.succeededAt.Load() > int64(sent)
	// A standby gets no request that it could respond to.
	if othersRespond || (s.options.ActiveStandby && b.silentFor(sent) > briefSilence) {
		b.AddConnectFailure(true)
		p.Failed(b, now)
	}
}

// briefSilence is how long the active server may ignore requests, because this node's own network may have a fault.
const briefSilence = 2 * time.Second

// silentFor records when an unanswered request was sent, and returns the time from the first one since the last success.
func (b *Backend) silentFor(sent time.Duration) time.Duration {
	first := b.unansweredAt.Load()
	if first > b.succeededAt.Load() {
		return sent - time.Duration(first)
	}
	b.unansweredAt.CompareAndSwap(first, int64(sent))
	return 0
}

// Avoid records that a quiet backend has ignored a client. The client should use other backends until this one responds
// to anybody, or for the ejection time. Otherwise a hash or a stick table would keep returning it there.
func (p *Pool) Avoid(b *Backend, client netip.AddrPort, now time.Time) {
	s := p.snapshot.Load()
	at := s.sinceEpoch(now)
	if at-time.Duration(b.avoidedAt.Swap(int64(at))) >= s.options.Passive.EjectionTime {
		b.avoidedBy.Store(0)
	}
	b.avoidedBy.Or(clientBit(client))
}

// Avoided reports whether Avoid applies to a client, and when it was last called. It may also apply to other clients.
func (p *Pool) Avoided(b *Backend, client netip.AddrPort, now time.Time) (since time.Time, avoided bool) {
	clients := b.avoidedBy.Load()
	if clients == 0 || clients&clientBit(client) == 0 {
		return time.Time{}, false
	}
	s := p.snapshot.Load()
	since = s.epoch.Add(time.Duration(b.avoidedAt.Load()))
	return since, now.Sub(since) < s.options.Passive.EjectionTime
}

func clientBit(client netip.AddrPort) uint64 { return 1 << (KeyOf(SourceIP, client, "") % 64) }
