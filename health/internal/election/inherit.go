package election

import (
	"net/netip"
	"time"
)

// After an upgrade, an election continues with the state of the previous process. A server's part is used only when the
// server turns out to belong to the service, because the configuration may have changed.

// inheritFor is how long the previous process's findings about a server wait for it.
const inheritFor = time.Minute

// inherit replaces the state, before any server has joined.
func (p *core) inherit(s state, now time.Time) {
	p.state = s
	for _, addr := range p.addrs() { // none has a checker yet
		p.rememberAddress(addr)
	}
	p.Servers, p.inherited, p.inheritedAt = nil, s.Servers, now
}

// inheritListed adds all listed servers at once, so that no decision sees only some of them.
func (p *core) inheritListed(now time.Time) {
	for _, addr := range p.members.Listed {
		if p.inherited[addr] != nil {
			p.peer(addr, now).checked = true
		}
	}
}

// takeInherited returns what the previous process knew about a server, or nil.
func (p *core) takeInherited(addr netip.AddrPort, now time.Time) *peer {
	if now.Sub(p.inheritedAt) > inheritFor {
		p.inherited = nil
	}
	s := p.inherited[addr]
	delete(p.inherited, addr)
	if s != nil {
		s.resumed = true
	}
	return s
}

// resume makes the first response in this process comparable with the last one. Each process numbers its own sessions,
// so only the running instance shows that the server has not restarted.
func (s *peer) resume(next Standing) {
	if !s.resumed {
		return
	}
	s.resumed, s.Session = false, next.Session
	if s.Run == 0 || s.Run != next.Run {
		s.Session++
	}
}
