package upstream

import "sync/atomic"

// Strategy is the name of a load balancing strategy.
type Strategy string

const (
	WRR       Strategy = "wrr"       // smooth weighted round robin
	LeastConn Strategy = "leastconn" // fewest connections relative to weight
	P2C       Strategy = "p2c"       // power of two choices: the less loaded of two random backends
	Maglev    Strategy = "maglev"    // consistent hashing with a lookup table
	HRW       Strategy = "hrw"       // consistent hashing by highest random weight (rendezvous hashing)
	Random    Strategy = "random"    // random by weight
	LeastTime Strategy = "leasttime" // shortest time to the first byte multiplied by connections, relative to weight
	First     Strategy = "first"     // the first backend, by Endpoint.Position, that is below its connection limit
)

// strategies declares all strategies. The configuration, its reference and kernel forwarding follow this table.
var strategies = []declaredStrategy{
	{WRR, newWRR, Traits{Kernel: true}},
	{LeastConn, newLeastConn, Traits{Kernel: true, CountsConnections: true}},
	{P2C, newP2C, Traits{Kernel: true, CountsConnections: true}},
	{Maglev, newMaglev, Traits{Kernel: true, Hashes: true}},
	{HRW, newHRW, Traits{Kernel: true, Hashes: true}},
	{LeastTime, newLeastTime, Traits{HTTPOnly: true, CountsConnections: true}},
	{Random, newRandom, Traits{Kernel: true}},
	{First, newFirst, Traits{Ordered: true}},
}

type declaredStrategy struct {
	name Strategy
	// build gets a set that is not empty, with weights above zero, and may keep it.
	build  func(set []WeightedBackend, cursor *atomic.Uint64) Balancer
	traits Traits
}

// Traits describe what a strategy needs, and where it works.
type Traits struct {
	Hashes            bool // it chooses by the client's key
	CountsConnections bool // it chooses by the numbers of open connections
	Ordered           bool // it prefers backends by Endpoint.Position
	HTTPOnly          bool // TCP and UDP services cannot use it

	// Kernel means that nftables may stand in for the strategy: with its own hash if the strategy hashes, and otherwise
	// with random shares, which follow the open connections if the strategy counts them.
	Kernel bool
}

// Strategies returns all strategies.
func Strategies() (all []Strategy) {
	for _, d := range strategies {
		all = append(all, d.name)
	}
	return all
}

// declaration returns the entry of the strategy, or of WRR if the strategy is unknown.
func (s Strategy) declaration() *declaredStrategy {
	for i := range strategies {
		if strategies[i].name == s {
			return &strategies[i]
		}
	}
	return &strategies[0]
}

// Valid reports whether the strategy exists. The empty string means WRR.
func (s Strategy) Valid() bool { return s == "" || s.declaration().name == s }

// Traits returns the traits of the strategy.
func (s Strategy) Traits() Traits { return s.declaration().traits }

// Hashes reports whether the strategy uses the key. Callers need not compute one otherwise.
func (s Strategy) Hashes() bool { return s.Traits().Hashes }
