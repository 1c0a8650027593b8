package upstream

import (
	"crypto/rsa"
	"crypto/tls"
	"net/netip"
	"time"
)

// Options are the options of a pool. The zero value balances by WRR and disables everything else.
type Options struct {
	Strategy Strategy // "" = WRR
	HashKey  HashKey  // what Maglev and HRW hash; "" = SourceIP
	Passive  PassiveOptions

	// IgnorePort makes Maglev and HRW ignore the ports of the backends, so that pools with the same hosts and weights
	// send a key to the same host.
	IgnorePort bool
	// Stick, if not nil, remembers the backend of each HashKey. The strategy then chooses only for new clients, and for
	// clients whose backend is removed, down, ejected or draining. The value must be comparable.
	Stick StickTable

	// SlowStart is how long a backend that came back, or was added to a running pool, takes to get from 10 % to its
	// full weight. 0 = full weight immediately. Maglev and HRW ignore it: all nodes must balance alike, and they may
	// see a backend at different times.
	SlowStart time.Duration

	// PanicThreshold is the percentage of usable backends below which health is ignored, because all traffic together
	// would overload the few that are left. 0 = never. See Pool for the details.
	PanicThreshold int

	// Probed says that the backends have health checks. A new backend then gets no connections before its first health
	// check. If no other one is usable, connections wait for it in the queue.
	Probed bool

	// Stateless lets a connection try a backup before a health check has found the preferred backends down.
	Stateless bool

	// HoldFor is how long a connection waits in the queue while no backend is usable, or all have just refused connections.
	// 0 = it fails.
	HoldFor time.Duration
	// HeldUntil is until when all new connections wait in the queue, whatever the backends do. Zero = they do not.
	HeldUntil time.Time

	// Discovering means that the first backends are still being looked up. Connections wait in the queue meanwhile.
	Discovering bool

	// ActiveStandby makes the pool use only the backend Active, which may be nil. It takes precedence over priorities,
	// sticky sessions and panic mode. While Switching is set, connections wait in the queue.
	ActiveStandby bool
	Switching     bool
	Active        *Backend

	Connect ConnectOptions
	Queue   QueueOptions

	ProxyProtocol int             // version of the PROXY header to send to the backends; 0 = none
	TLS           *tls.Config     // TCP: towards the backends; nil = plaintext. Without a ServerName, their name or address is used
	MySQL         bool            // TCP: the backends are MySQL or MariaDB
	Database      bool            // TCP: a waiting client that closes its side of the connection has left
	DNS           bool            // the backends are name servers, whatever their ports
	PasswordKey   *rsa.PrivateKey // MySQL with TLS: clients without TLS encrypt their password with it, if the backend wants that
	Responses     int             // UDP: a flow ends after this many responses to each datagram; 0 = only by the idle timeout
	CloseOnDown   bool            // close the connections of a backend that goes down
	KeepPort      bool            // connect to the port that the client used; that of the address is for health checks

	// Rebalance is the time in which lasting connections move to backends that join the pool. 0 = they stay. The pool does not use
	// it: see Pool.Rebalance.
	Rebalance time.Duration

	ResponseTimeout time.Duration // UDP: after this time, a response is overdue; 0 = the default of the protocol

	ResponsesToDNS bool // UDP: Responses applies only to flows that begin with a DNS request

	TFTP bool // UDP: backends answer each request for a file from another port, to which the client's further datagrams go

	ProxyTLVs uint8      // TCP: a peek.TLVs, for version 2 of ProxyProtocol
	Source    netip.Addr // local address for traffic to the backends; see SourceFor

	// Datagrams means that clients can neither wait nor reconnect. A passing health check therefore does not keep them
	// from backups.
	Datagrams bool
	// ProbedByRequest means that the health check needs a response from the UDP port, unlike a ping.
	ProbedByRequest bool

	Zones *Zones // nil = all zones are equal

	Postgres bool // TCP: the backends are PostgreSQL
}

// UsesKey reports whether Pool.Acquire needs the key of a connection.
func (o *Options) UsesKey() bool { return o.Strategy.Hashes() || o.Stick != nil }

// pins reports whether a client that comes back gets the same backend, because the strategy hashes what identifies it.
func (o *Options) pins() bool { return o.Strategy.Hashes() && o.HashKey != SourceIPPort }

// PassiveOptions control passive health checks, which eject backends because of failed connections.
type PassiveOptions struct {
	MaxFailedAttempts  int           // consecutive failures that eject a backend, 1 to 65535; 0 = disabled
	FailureWindow      time.Duration // maximum time between the first and the last of them; 0 = no limit
	EjectionTime       time.Duration // length of the first ejection; the n-th consecutive one is n times as long, up to MaxEjectionTime
	MaxEjectionPercent int           // maximum percentage of ejected backends; one is always allowed if there are two or more
	EjectLast          bool          // eject any number, even the last usable backend
}

// ConnectOptions are for the code that connects.
type ConnectOptions struct {
	Timeout time.Duration
	Retries int // further attempts, on other backends

	SameServer int  // how many of the first Retries go to the same backend instead
	NoResend   bool // a request that a backend has received goes to no other backend

	// AwaitSilent lets a client without an alternative wait for a backend that does not respond. A TCP client spends its
	// unused Retries there, and waits after SetAwaited. An HTTP request has TimeoutWithoutAlternative.
	AwaitSilent bool
}

// QueueOptions limit the queue of connections that wait for a slot.
type QueueOptions struct {
	Limit    int           // maximum length; 0 = no queue
	MaxBytes int           // maximum sum of Waiter.Bytes; 0 = no limit
	Timeout  time.Duration // maximum waiting time; the caller of Pool.Wait must apply it
}

// SourceFor returns source if it can be the local address of a socket to a server, and otherwise the zero Addr.
func SourceFor(source netip.Addr, server netip.AddrPort) netip.Addr {
	if _, unix := UnixPath(server); unix || source.Is4() != server.Addr().Is4() {
		return netip.Addr{}
	}
	return source
}
