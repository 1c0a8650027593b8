package protocol

import (
	"context"
	"net"
	"net/netip"
	"time"

	"github.com/weirlb/weir/health/internal/election"
	"github.com/weirlb/weir/health/internal/failure"
	"github.com/weirlb/weir/upstream"
)

// A Prober sends the probes of one kind of check.
type Prober interface {
	// Probe returns nil if the server is healthy, and otherwise the reason. It must return when ctx is done. It is safe for
	// concurrent use.
	Probe(ctx context.Context, req Request) error
}

// Request has the arguments of one probe. Only the address is required.
type Request struct {
	Addr           netip.AddrPort
	ConnectTimeout time.Duration // 0 = only the deadline of the probe
	ConnectedBy    time.Time     // deadline of the connect and an immediate TLS handshake; may be zero
	Limit          *LimitReport  // receives whether the server is at its connection limit

	// Role checks count the failures of a primary themselves.
	Turn      time.Time     // a failure before this time is that of an extra probe
	Detection time.Duration // how long a fault must last until it may cost sessions
	Delayed   func() bool   // reports whether a timeout is this process's fault; may be nil

	keep func(net.Conn) // takes over a connection after a timeout; nil = it is closed

	// plaintextUntil is the time until which a PostgreSQL login with optional TLS tries plaintext first; may be nil.
	plaintextUntil *time.Time
}

// close closes the connection of a probe that has returned err, or passes it to keep.
func (r *Request) close(conn net.Conn, err error) {
	if r.keep != nil && failure.IsTimeout(err) {
		r.keep(conn)
		return
	}
	conn.Close()
}

// A StatefulProber keeps state between the probes of a checker.
type StatefulProber interface {
	// Follow is called when a checker starts. changed requests a probe and does not block.
	Follow(addr netip.AddrPort, changed func()) (stop func())
	// Details returns what the last probe has found besides its result.
	Details(addr netip.AddrPort) Details
}

// Details are the fields of Status that a StatefulProber provides.
type Details struct {
	Role      failure.Role
	Lag       time.Duration
	Warning   string
	Rejection string // of the last login
	Replica   election.ReplicaState

	HasResolved bool
}

// Traits are what a checker must know about a kind of check.
type Traits struct {
	Elects      bool // the other servers cannot be judged without this one
	ChecksRole  bool
	ImpliedRole failure.Role // of a server that passes; empty = see the details
	MustLogIn   bool         // the server blocks weir if its logins are too far apart
}

// TraitsOf returns the traits of a prober.
func TraitsOf(p Prober) Traits {
	t := Traits{MustLogIn: resetsErrorCount(p)}
	switch p := p.(type) {
	case roleProber:
		t.Elects, t.ChecksRole = true, true
	case patroniProber:
		t.ChecksRole, t.ImpliedRole = true, p.want
	}
	return t
}

// DescribeServer gives a prober that follows a name server its priority, and the result of an earlier checker.
func DescribeServer(p Prober, b *upstream.Backend, hasResolved bool) {
	if p, ok := p.(comparingDNSProber); ok {
		p.peers.describe(b, hasResolved)
	}
}

// SentinelErrors returns the errors of a prober's Sentinels that do not name a master now, by address.
func SentinelErrors(p Prober) map[string]error {
	if p, ok := p.(roleProber); ok {
		return p.peers.FailedSentinels()
	}
	return nil
}
