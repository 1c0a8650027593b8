package load

import (
	"errors"
	"fmt"
	"net/netip"
	"time"
)

// FlowSpec configures Flows.
type FlowSpec struct {
	Addr      string // IPv4 address and port of the balancer
	Flows     int    // clients, each with its own address or port
	InFlight  int    // unanswered datagrams per flow; a multiple of Datagrams.Train
	Datagrams Datagrams
	// Window limits the unanswered datagrams of all flows together, which then send in turn; 0 = InFlight per flow. It
	// requires InFlight 1.
	Window int
	// Sockets is the number of sockets; 0 = one per flow. With fewer sockets than flows, each flow has its own loopback
	// address instead of its own port, so that one system call can serve many flows.
	Sockets int
	// Renew changes the source address of a flow after so many datagrams, so that the balancer sees a new flow; 0 = never.
	// On loopback only.
	Renew int
	// Open sends as fast as possible without waiting for answers. InFlight is then how many datagrams per flow are
	// remembered.
	Open bool
	// Rate sends so many datagrams per second, the flows in turn, without waiting for answers. Latencies are measured from
	// the scheduled time. 0 = closed loop.
	Rate float64
	// Counter is the address at which the backend reports its counters, with Datagrams.OneWay.
	Counter  string
	Patience time.Duration // time after which an unanswered datagram is lost
	Warm     time.Duration // load before the measurement
	Duration time.Duration // of the measurement
	// Hold makes the client stop after one answer per flow. Warm and Duration are ignored.
	Hold bool
}

// Limits of a FlowSpec.
const (
	maxFlows    = 65_536
	maxSockets  = 1024
	MaxInFlight = 65_536
)

// InFlightAt returns the InFlight that a rate needs, so that all datagrams that may be lost at once are remembered. It
// leaves room for flows that are not evenly divided among clients.
func InFlightAt(rate float64, patience time.Duration, flows int) int {
	return int(2*rate*longestLoss*patience.Seconds()/float64(flows*remembered)) + 1
}

// longestLoss is the maximum time, as a multiple of Patience, until a datagram counts as lost: they are searched for four
// times per Patience.
const longestLoss = 1.25

// check returns an error if the spec is invalid.
func (s FlowSpec) check() error {
	switch {
	case s.Flows <= 0 || s.Flows > maxFlows:
		return fmt.Errorf("%d flows: use 1 to %d", s.Flows, maxFlows)
	case s.sockets() > min(s.Flows, maxSockets) || s.Sockets < 0:
		return fmt.Errorf("%d sockets for %d flows: use 1 to %d", s.sockets(), s.Flows, min(s.Flows, maxSockets))
	case s.InFlight <= 0 || s.InFlight > MaxInFlight || s.InFlight%s.Datagrams.train() != 0:
		return fmt.Errorf("%d datagrams in flight: use 1 to %d, a multiple of %d", s.InFlight, MaxInFlight, s.Datagrams.train())
	case s.Window < 0 || s.Window > s.Flows || (s.Window > 0 && (s.InFlight != 1 || s.Datagrams.train() > 1 || s.Hold || s.Open || s.Rate > 0)):
		return fmt.Errorf("a window of %d: use at most one datagram for each of %d flows, in a closed loop", s.Window, s.Flows)
	case s.Renew < 0:
		return fmt.Errorf("invalid Renew %d: use 0 or more", s.Renew)
	case s.Datagrams.OneWay != (s.Counter != ""):
		return errors.New("set Counter with OneWay, and only then")
	case s.Patience <= 0 && !s.Open:
		return errors.New("no Patience: set the time after which a datagram counts as lost")
	case s.Datagrams.OneWay && (s.Open || s.Hold), s.Open && s.Hold:
		return errors.New("OneWay, Open and Hold are mutually exclusive")
	case s.Rate > 0 && (s.Datagrams.OneWay || s.Open || s.Hold || s.Datagrams.Train > 1):
		return errors.New("a Rate cannot be combined with OneWay, Open, Hold or Train")
	case s.Rate*longestLoss*s.Patience.Seconds() > float64(s.Flows*s.InFlight*remembered):
		return fmt.Errorf("%.0f datagrams a second: too many for %d flows with %d in flight each", s.Rate, s.Flows, s.InFlight)
	}
	if err := checkRate(s.Rate); err != nil {
		return err
	}
	return s.Datagrams.check()
}

func (s FlowSpec) sockets() int {
	if s.Sockets == 0 {
		return s.Flows
	}
	return s.Sockets
}

// spread reports whether flows differ by address rather than by port.
func (s FlowSpec) spread() bool { return s.sockets() < s.Flows || s.Renew > 0 }

// Source addresses of flows on loopback: 127.64.0.0/10.
const (
	firstSource = 127<<24 | 64<<16
	sources     = 1 << 22
)

// source returns the source address of a datagram.
func (s FlowSpec) source(flow, number uint32) netip.Addr {
	place := flow
	if s.Renew > 0 {
		place += number / uint32(s.Renew) * uint32(s.Flows)
	}
	a := uint32(firstSource) + place%sources
	return netip.AddrFrom4([4]byte{byte(a >> 24), byte(a >> 16), byte(a >> 8), byte(a)})
}
