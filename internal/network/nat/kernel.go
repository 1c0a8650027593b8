package nat

import (
	"net/netip"
	"time"

	"github.com/google/nftables"

	"github.com/weirlb/weir/internal/network/sweep"
)

// kernel holds the calls by which Forwarder.step and Forwarder.Remove read and change the host. They do no other I/O, so
// a test can replace these calls and run them in virtual time.
type kernel struct {
	// nftables
	tableExists  func(table string) (bool, error)
	replaceTable func(all []Service, m *marks, from sources) error
	removeTable  func() error
	releaseTable func() // leaves the main table to another process
	readMarks    func(table string, to *marks) error
	readCounters func(table *nftables.Table, to map[refusalKey]uint64) error
	forgetDSR    func(table string, all []Service, servers []server, m *marks) error
	readDSR      func(table string, f family, encodedName string) (dsrConnections, error)
	loadPins     func(*pins) error

	readDSROwners   func(table string) (dsrOwners, error)
	disableServices func(table string, servers []server, m *marks) error

	// conntrack
	eachMarked        func(owner uint32, fn func(*flow)) error
	deleteFlows       func([]tuple) error
	deleteServerFlows func(numbers map[uint32]bool) error
	prolongFlows      func([]tuple, time.Duration) error
	ignoreWindows     func([]tuple) error
	changeMarks       func([]markChange) error
	tcpTimeouts       func() tcpTimeouts

	// addresses, routes and sockets
	localAddrs         func() (map[netip.Addr]bool, error)
	forwardable        func([]Service) ([]Service, []Problem)
	routedSources      func(servers []netip.Addr) sources
	checkSourceRouting func(entrypoints []netip.Addr) []Problem
	sendReset          func(reset)
	sockets            func(states uint32, match func(local netip.Addr) bool) ([]sweep.Socket, error)
}

func hostKernel(pins *pinTable, l *loader) kernel {
	return kernel{
		tableExists: tableExists, replaceTable: l.load, removeTable: l.remove, releaseTable: l.host.Close,
		readMarks: readMarks, readCounters: readCounters, forgetDSR: forgetDSRConnections, loadPins: pins.load,
		eachMarked: eachMarked, deleteFlows: deleteFlows, deleteServerFlows: deleteServerFlows,
		localAddrs: localAddrs, forwardable: forwardable, routedSources: routedSources, readDSR: readDSRConnections,
		checkSourceRouting: CheckSourceRouting, sendReset: reset.send, changeMarks: changeMarks,
		prolongFlows: prolongFlows, tcpTimeouts: readTCPTimeouts, disableServices: disableServices,
		readDSROwners: readDSROwners, ignoreWindows: ignoreWindows, sockets: sweep.Sockets,
	}
}

func (k *kernel) eachFlow(fn func(*flow)) error { return k.eachMarked(markOwner, fn) }

// hasTable reports whether a table exists. It returns false if this process may not check.
func (k *kernel) hasTable(table string) bool {
	exists, err := k.tableExists(table)
	return err == nil && exists
}
