package nat

import (
	"errors"
	"net/netip"
	"time"

	"github.com/ti-mo/conntrack"
	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/network/sweep"
)

// Neither client nor server notices that a conntrack entry was deleted. A peer that is waiting for the other would hang
// for hours, so weir sends it a reset.
//
// A reset needs the sequence number, which conntrack does not expose. But a host replies to a SYN on an open connection
// with a challenge ACK (RFC 5961, section 4), and this host, which has no such connection, replies to that with a
// reset.

// reset is one side of a deleted connection.
type reset struct {
	sweep.End
	deleteEntry bool // the SYN's conntrack entry would keep a client from reusing its port
}

// resets appends the sides of a flow that may be waiting.
func (f *flow) resets(to []reset) []reset {
	if !f.connected() {
		return to
	}
	client, server := f.ends()
	return append(to, reset{client, true}, reset{server, false})
}

// resetter sends the resets for deleted connections.
type resetter struct {
	kernel *kernel
	hooks  *Hooks
	rules  *ruleset

	queued []reset
	sent   []sentResets // conntrack entries of sent resets, waiting to be deleted
}

func (rs *resetter) queue(all []reset) { rs.queued = append(rs.queued, all...) }

func (rs *resetter) queueFlow(fl *flow) { rs.queued = fl.resets(rs.queued) }

// queueServers queues resets for the connections to servers. Call it before the connections are deleted.
func (rs *resetter) queueServers(servers []server) error {
	loaded := byEncodedName(rs.rules.loaded)
	ending := make(map[uint32]bool) // by server number
	for _, s := range servers {
		n, known := rs.rules.marks.numbers[s]
		if known && loaded[s.service].Network != "udp" {
			ending[n] = true
		}
	}
	if len(ending) == 0 {
		return nil
	}
	return rs.kernel.eachFlow(func(fl *flow) {
		if ending[fl.mark&numberMask] {
			rs.queueFlow(fl)
		}
	})
}

// send sends the SYN. It fails if the address has moved to another host, where the connection may continue. After any
// failure, the peer gets a reset in reply to its next packet.
func (r reset) send() {
	domain := unix.AF_INET
	if r.Local.Addr().Is6() {
		domain = unix.AF_INET6
	}
	fd, err := unix.Socket(domain, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return
	}
	defer unix.Close(fd)
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) // the entrypoint listens on this port
	if unix.Bind(fd, sockaddrOf(r.Local)) == nil {
		_ = unix.Connect(fd, sockaddrOf(r.Peer))
	}
}

func sockaddrOf(a netip.AddrPort) unix.Sockaddr {
	if a.Addr().Is4() {
		return &unix.SockaddrInet4{Addr: a.Addr().As4(), Port: int(a.Port())}
	}
	return &unix.SockaddrInet6{Addr: a.Addr().As16(), Port: int(a.Port())}
}

// resetTimeSlice is how long the forwarder sends resets before it checks for other work, such as new rules.
const resetTimeSlice = 20 * time.Millisecond

// shutdownResetTime is how long the forwarder sends resets when weir stops.
const shutdownResetTime = 2 * time.Second

// resetEntryLifetime is how long a peer has to send its ACK. It is shorter than a client's SYN retransmission timeout.
const resetEntryLifetime = 500 * time.Millisecond

// sentResets lists conntrack entries to delete at a given time.
type sentResets struct {
	entries []tuple
	at      time.Time
}

// send sends queued resets for at most limit, and returns the time until the next call.
func (rs *resetter) send(limit time.Duration) (wait time.Duration) {
	var sent []tuple
	for end := time.Now().Add(limit); len(rs.queued) > 0 && time.Now().Before(end); rs.queued = rs.queued[1:] {
		r := rs.queued[0]
		rs.hooks.Lost(r.End)
		if !r.Server || !r.Via.IsValid() { // only the sweeper can send from the client's address
			rs.kernel.sendReset(r)
		}
		if r.deleteEntry {
			sent = append(sent, tuple{unix.IPPROTO_TCP, r.Local, r.Peer})
		}
	}
	if len(sent) > 0 {
		rs.sent = append(rs.sent, sentResets{sent, time.Now().Add(resetEntryLifetime)})
	}
	for ; len(rs.sent) > 0 && time.Now().After(rs.sent[0].at); rs.sent = rs.sent[1:] {
		_ = rs.kernel.deleteFlows(rs.sent[0].entries) // otherwise they expire
	}
	switch {
	case len(rs.queued) > 0:
		return 0
	case len(rs.sent) > 0:
		return time.Until(rs.sent[0].at)
	}
	rs.queued, rs.sent = nil, nil
	return checkInterval
}

// CloseFlows ends flows, and returns how many of them were still open.
func (f *Forwarder) CloseFlows(flows []Flow) (closed int, err error) {
	conn, err := conntrack.Dial(nil)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	var errs []error
	var resets []reset
	for _, fl := range flows {
		protocol := byte(unix.IPPROTO_TCP)
		if fl.UDP {
			protocol = unix.IPPROTO_UDP
		}
		f.flows.expectDeletion(fl.number, time.Now())
		err := conn.Delete(conntrackFlow(protocol, fl.Client, fl.Local))
		if err == nil && fl.keepClient && !fl.UDP {
			err = reject(conn, fl.Client, fl.Local)
		}
		switch {
		case err == nil:
			closed++
			for _, r := range fl.resets {
				r.deleteEntry = r.deleteEntry && !fl.keepClient // the entry belongs to reject
				resets = append(resets, r)
			}
		case !errors.Is(err, unix.ENOENT):
			errs = append(errs, err)
		}
	}
	f.inbox.post(func(r *requests) { r.resets = append(r.resets, resets...) })
	return closed, errors.Join(errs...)
}

// rejectTimeout is how long the client of a closed connection may be idle and still get a reset.
const rejectTimeout = time.Hour

// reject makes this host receive the client's next segment of a deleted connection, and so reply with a reset.
// Otherwise the rules for KeepClient, which pick up connections midstream, would send the client to the same server.
func reject(conn *conntrack.Conn, client, local netip.AddrPort) (err error) {
	f := localFlow(client, local, rejectTimeout)
	for range 10 {
		if err = conn.Create(f); !errors.Is(err, unix.EEXIST) {
			return err
		}
		if err := conn.Delete(f); err != nil && !errors.Is(err, unix.ENOENT) { // the client's packet came first
			return err
		}
	}
	return err
}

// localFlow returns an entry for an open TCP connection without translation.
func localFlow(client, local netip.AddrPort, timeout time.Duration) conntrack.Flow {
	f := conntrackFlow(unix.IPPROTO_TCP, client, local)
	f.Status, f.Timeout = conntrack.StatusConfirmed|conntrack.StatusAssured, uint32(timeout/time.Second)
	f.ProtoInfo.TCP = &conntrack.ProtoInfoTCP{State: established}
	return f
}

func conntrackFlow(protocol byte, from, to netip.AddrPort) conntrack.Flow {
	return conntrack.NewFlow(protocol, 0, from.Addr(), to.Addr(), from.Port(), to.Port(), 1, 0)
}
