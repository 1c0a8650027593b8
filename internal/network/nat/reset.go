package nat

import (
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// A deleted connection is unknown to its client and its server. One that waits for the other would do so for hours, so it gets a reset.
//
// A reset needs the sequence number, which conntrack does not tell. But a host answers a SYN within a connection by an ACK that has it (RFC 5961,
// section 4), and this machine, which knows no such connection, answers that ACK by the reset.

// reset is one side of a deleted connection.
type reset struct {
	local, peer netip.AddrPort
	deleteEntry bool // conntrack's entry for the SYN would keep a client from using its port again
}

// resets appends the sides of a flow that may be waiting. A server that sees the client's address would not send its ACK to this machine.
func (f *flow) resets(to []reset) []reset {
	if f.protocol != unix.IPPROTO_TCP || f.state < established || f.state >= timeWait {
		return to
	}
	to = append(to, reset{f.local, f.client, true})
	if f.source != f.client {
		to = append(to, reset{f.source, f.server, false})
	}
	return to
}

// queueResets lists the connections to some servers, before these are deleted.
func (f *Forwarder) queueResets(servers []server) error {
	ending := make(map[uint32]bool) // by the number of the server
	for _, s := range servers {
		n, known := f.marks.numbers[s]
		if known && !slices.ContainsFunc(f.loaded, func(l Service) bool { return l.Network == "udp" && encode(l.Name) == s.service }) {
			ending[n] = true
		}
	}
	if len(ending) == 0 {
		return nil
	}
	return eachFlow(func(fl *flow) {
		if ending[fl.mark&numberMask] {
			f.resets = fl.resets(f.resets)
		}
	})
}

// send sends the SYN. It fails if the address has moved to another machine, where the connection may go on. After any failure, the peer gets its
// reset with its next packet.
func (r reset) send() {
	domain := unix.AF_INET
	if r.local.Addr().Is6() {
		domain = unix.AF_INET6
	}
	fd, err := unix.Socket(domain, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return
	}
	defer unix.Close(fd)
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) // the entrypoint listens at this port
	if unix.Bind(fd, sockaddrOf(r.local)) == nil {
		_ = unix.Connect(fd, sockaddrOf(r.peer))
	}
}

func sockaddrOf(a netip.AddrPort) unix.Sockaddr {
	if a.Addr().Is4() {
		return &unix.SockaddrInet4{Addr: a.Addr().As4(), Port: int(a.Port())}
	}
	return &unix.SockaddrInet6{Addr: a.Addr().As16(), Port: int(a.Port())}
}

// resetTimeSlice is how long the forwarder sends resets before it looks for other work, such as a change of the rules.
const resetTimeSlice = 20 * time.Millisecond

// shutdownResetTime is how long it sends them when weir stops.
const shutdownResetTime = 2 * time.Second

// resetEntryLifetime is how long a peer has for its ACK. That is less than a client takes to repeat a SYN.
const resetEntryLifetime = 500 * time.Millisecond

// sentResets are entries of conntrack that are to be deleted at a time.
type sentResets struct {
	entries []tuple
	at      time.Time
}

// sendResets sends those that are due for a time at most, and returns when to call it again.
func (f *Forwarder) sendResets(limit time.Duration) (wait time.Duration) {
	var sent []tuple
	for end := time.Now().Add(limit); len(f.resets) > 0 && time.Now().Before(end); f.resets = f.resets[1:] {
		r := f.resets[0]
		if r.send(); r.deleteEntry {
			sent = append(sent, tuple{unix.IPPROTO_TCP, r.local, r.peer})
		}
	}
	if len(sent) > 0 {
		f.sent = append(f.sent, sentResets{sent, time.Now().Add(resetEntryLifetime)})
	}
	for ; len(f.sent) > 0 && time.Now().After(f.sent[0].at); f.sent = f.sent[1:] {
		_ = deleteFlows(f.sent[0].entries) // they expire by themselves, too
	}
	switch {
	case len(f.resets) > 0:
		return 0
	case len(f.sent) > 0:
		return time.Until(f.sent[0].at)
	}
	f.resets, f.sent = nil, nil
	return checkInterval
}
