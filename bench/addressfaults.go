package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"
)

// The targets of faults.
const (
	ownerTarget   = "owner"
	standbyTarget = "standby"
	switchTarget  = "switch"
	serverTarget  = "server" // the primary
)

// forGood is the duration of a fault that does not end.
const forGood time.Duration = 0

var (
	allTargets     = []string{ownerTarget, standbyTarget, switchTarget, serverTarget}
	hostTargets    = []string{ownerTarget, standbyTarget, serverTarget}
	faultDurations = []time.Duration{300 * time.Millisecond, time.Second, 2 * time.Second, 6 * time.Second, forGood}
)

// addressFault is a kind of fault.
type addressFault struct {
	name, title string
	targets     []string
	mild        bool // the target remains usable
	final       bool // it has no end, and so no duration
	begin       injector
}

// injector begins a fault of some hosts, and returns the function that ends it.
type injector func(s *addressScene, hosts []*sceneHost) (end func() error, err error)

var addressFaults = []addressFault{
	{name: "pause", title: "Paused", targets: hostTargets, begin: pauseHost},
	{name: "carrier", title: "No carrier", targets: allTargets, begin: cutCarrier},
	{name: "drop", title: "Frames dropped", targets: allTargets, begin: dropFrames},
	{name: "drop-in", title: "Inbound dropped", targets: allTargets, begin: filterFrames("", "drop")},
	{name: "drop-out", title: "Outbound dropped", targets: allTargets, begin: filterFrames("drop", "")},
	{name: "loss", title: "5% loss", targets: allTargets, mild: true, begin: filterFrames(randomDrop, randomDrop)},
	{name: "refuse", title: "Connections refused", targets: []string{serverTarget}, begin: refuseConnections},
	{name: "kill", title: "Balancer killed", targets: []string{ownerTarget}, final: true, begin: signalBalancer(syscall.SIGKILL)},
	{name: "hang", title: "Balancer hangs", targets: []string{ownerTarget}, final: true, begin: signalBalancer(syscall.SIGSTOP)},
	{name: "move", title: "Planned move", targets: []string{ownerTarget}, final: true, begin: moveAddress},
	{name: "restart", title: "Rolling restart", targets: []string{ownerTarget}, final: true, begin: restartNodes},
}

const randomDrop = "numgen random mod 100 < 5 drop"

const filteringChains = `chain pre {
  type filter hook prerouting priority 0
  %s}
chain post {
  type filter hook postrouting priority 0
  %s}
`

const refusingChain = `chain ports {
  type filter hook ingress devices = { %s } priority 0
  ip daddr %s tcp flags & (syn | ack) == syn reject with tcp reset
}
`

var dropFrames = filterFrames("drop", "drop")

// faultRow is a fault with its target and duration.
type faultRow struct {
	Target, Fault string
	Duration      time.Duration
}

// faultRows returns all combinations that make sense.
func faultRows() (rows []faultRow) {
	for _, target := range allTargets {
		for _, f := range addressFaults {
			for _, d := range faultDurations {
				switch {
				case !slices.Contains(f.targets, target):
				case f.final && d != forGood:
				case target == switchTarget && d == forGood && !f.mild: // leaves no path to any node
				default:
					rows = append(rows, faultRow{target, f.name, d})
				}
			}
		}
	}
	return rows
}

func (r faultRow) String() string { return r.Target + " " + r.Fault + " " + r.durationName() }

func (r faultRow) durationName() string {
	if r.Duration == forGood {
		return "forever"
	}
	return fmt.Sprintf("%gs", r.Duration.Seconds())
}

func (r faultRow) fault() addressFault {
	return addressFaults[slices.IndexFunc(addressFaults, func(f addressFault) bool { return f.name == r.Fault })]
}

// target returns the hosts that the fault hits. The switch is the one to which both nodes are connected.
func (s *addressScene) target() []*sceneHost {
	return map[string][]*sceneHost{
		ownerTarget: {s.owner}, standbyTarget: {s.standby}, switchTarget: s.nodes, serverTarget: {s.primary},
	}[s.Row.Target]
}

// filterFrames applies nftables statements to the frames from and to the hosts. The bridge does so, which also hits ARP
// and raw sockets, and gives the sender no error.
func filterFrames(outbound, inbound string) injector {
	return func(_ *addressScene, hosts []*sceneHost) (func() error, error) {
		var from, to string
		for _, h := range hosts {
			from += fmt.Sprintf("iifname %s %s\n", h.Name, outbound)
			to += fmt.Sprintf("oifname %s %s\n", h.Name, inbound)
		}
		return loadTable("bridge", fmt.Sprintf(filteringChains, from, to))
	}
}

// refuseConnections resets new TCP connections to a host. Open connections continue.
func refuseConnections(s *addressScene, hosts []*sceneHost) (func() error, error) {
	var ports []string
	for _, h := range s.hosts {
		ports = append(ports, h.Name)
	}
	return loadTable("netdev", fmt.Sprintf(refusingChain, strings.Join(ports, ", "), hosts[0].Addr))
}

// loadTable loads nftables chains in the bridge's namespace.
func loadTable(family, chains string) (remove func() error, err error) {
	nft := func(input string) error {
		return runLine(context.Background(), input, strings.Fields(urgently+"nft -f -")...)
	}
	err = nft("table " + family + " fault {\n" + chains + "}\n")
	return func() error { return nft("delete table " + family + " fault\n") }, err
}

// pauseHost imitates a paused virtual machine.
func pauseHost(s *addressScene, hosts []*sceneHost) (func() error, error) {
	if err := hosts[0].signal(syscall.SIGSTOP); err != nil {
		return nil, err
	}
	reconnect, err := dropFrames(s, hosts)
	return func() error { return errors.Join(reconnect(), hosts[0].signal(syscall.SIGCONT)) }, err
}

// cutCarrier disables the hosts' ports of the bridge.
func cutCarrier(_ *addressScene, hosts []*sceneHost) (func() error, error) {
	set := func(state string) error {
		var batch strings.Builder
		for _, h := range hosts {
			fmt.Fprintf(&batch, "link set %s %s\n", h.Name, state)
		}
		return runLine(context.Background(), batch.String(), strings.Fields(urgently+"ip -batch -")...)
	}
	return func() error { return set("up") }, set("down")
}

func signalBalancer(sig syscall.Signal) injector {
	return func(s *addressScene, hosts []*sceneHost) (func() error, error) {
		return nil, syscall.Kill(hosts[0].programs[s.keeper().programs[0].name].PID, sig)
	}
}

// moveAddress moves the address with weir's command, or by stopping keepalived.
func moveAddress(s *addressScene, _ []*sceneHost) (func() error, error) {
	if s.Keeper == weirName {
		return nil, s.owner.run("bin/weir cluster move " + sceneVirtual + " " + s.standby.Name)
	}
	return nil, s.owner.programs["keepalived"].Stop(stopGrace)
}

// restartNodes restarts the standby and then the owner. keepalived stops a second before HAProxy, so that clients can move.
func restartNodes(s *addressScene, _ []*sceneHost) (func() error, error) {
	for _, n := range []*sceneHost{s.standby, s.owner} {
		for i, p := range slices.Backward(s.keeper().programs) {
			if err := n.programs[p.name].Stop(stopGrace); err != nil {
				return nil, err
			}
			if i > 0 {
				time.Sleep(time.Second)
			}
		}
		if err := s.startNode(n); err != nil {
			return nil, err
		}
		if err := s.awaitReady(n); err != nil {
			return nil, err
		}
		time.Sleep(settledFor)
	}
	return nil, nil
}
