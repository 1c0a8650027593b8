package system

import (
	"cmp"
	"fmt"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/internal/network/transparent"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

// HostFinding is something on this machine that limits a configuration, or would keep it from working.
type HostFinding struct {
	Text string `json:"text"`
	Mend string `json:"mend"` // the command or setting that changes it
}

// hostLimits is what the machine allows. Zero means that it is not known.
type hostLimits struct {
	descriptors uint64 // of a process
	ports       int    // for connections to one server
	tracked     int    // connections that conntrack knows now
	trackable   int    // and how many it may
	idle        int    // seconds after which it forgets a TCP connection without packets
	backlog     int    // connections that wait to be accepted
	receive     int    // bytes of a UDP socket's buffer
}

// hostNeeds is what a configuration wants to have.
type hostNeeds struct {
	connections int // of clients; 0 = as many as there can be
	listeners   int
	tcp, udp    bool
	kernel      bool // the kernel forwards
}

// CheckHost returns what is wrong with this machine for a valid configuration. It changes nothing that lasts.
func CheckHost(cfg *config.Config) (all []HostFinding) {
	needs := hostNeeds{connections: cfg.Engine.MaxConnections}
	for _, e := range cfg.EntryPoints {
		l := e.Listen()
		needs.listeners += (int(l.Last-l.First) + 1) * cmp.Or(cfg.Engine.Loops, runtime.GOMAXPROCS(0))
		needs.tcp, needs.udp = needs.tcp || l.Network == "tcp", needs.udp || l.Network == "udp"
		needs.kernel = needs.kernel || e.ForwardsInKernel()
	}
	all = readHostLimits().check(needs)
	if needs.kernel {
		servers := kernelServers(cfg, func(e *config.EntryPoint) bool { return !e.DirectServerReturn })
		services := probedServices(cfg)
		lacks := slices.Concat(nat.CheckForwarding(servers), nat.CheckFirewall(services), nat.CheckFailover(services))
		if lack := nat.CheckDSR(kernelServers(cfg, func(e *config.EntryPoint) bool { return e.DirectServerReturn })); lack != (nat.Problem{}) {
			lacks = append(lacks, lack)
		}
		var entrypoints []netip.Addr
		for _, e := range cfg.EntryPoints {
			if e.ForwardsInKernel() && !e.DirectServerReturn {
				entrypoints = append(entrypoints, e.Listen().Addr)
			}
		}
		for _, lack := range append(lacks, nat.CheckSourceRouting(entrypoints)...) {
			all = append(all, HostFinding{lack.Text, lack.Fix})
		}
	}
	return slices.Concat(all, clientAddressFindings(cfg), rightFindings(cfg, needs.kernel))
}

// unknownServer stands for servers whose addresses only a running weir knows. It is reserved for documentation.
var unknownServer = netip.MustParseAddr("203.0.113.1")

// probedServices returns what passes the host's firewall when the kernel forwards.
func probedServices(cfg *config.Config) (all []nat.Service) {
	for _, name := range control.SortedKeys(cfg.EntryPoints) {
		e := cfg.EntryPoints[name]
		if !e.ForwardsInKernel() || e.DirectServerReturn {
			continue
		}
		addrs := plan.AddressesOf(e.Listen())
		s := nat.Service{Name: name, Network: e.Listen().Network, Addrs: addrs, KeepClient: e.KeepClientAddress}
		s.Floating = (&plan.Plan{Addresses: plan.VirtualIPs(cfg.Cluster), BGP: cfg.BGP}).SharesAddress(plan.Entrypoint{Addrs: addrs})
		for _, addr := range kernelServers(cfg, func(other *config.EntryPoint) bool { return other == e }) {
			if !addr.Addr().IsUnspecified() {
				s.Inactive = append(s.Inactive, addr)
			}
		}
		if len(s.Inactive) == 0 {
			s.Inactive = append(s.Inactive, netip.AddrPortFrom(unknownServer, addrs[0].Port()))
		}
		all = append(all, s)
	}
	return all
}

// kernelServers returns the servers to which the kernel forwards from some entrypoints. Those with names count as 0.0.0.0.
func kernelServers(cfg *config.Config, from func(*config.EntryPoint) bool) (all []netip.AddrPort) {
	add := func(entrypoints []string, servers []config.Server) {
		if !slices.ContainsFunc(entrypoints, func(name string) bool {
			e := cfg.EntryPoints[name]
			return e != nil && e.ForwardsInKernel() && from(e)
		}) {
			return
		}
		for _, s := range servers {
			addr, err := netip.ParseAddrPort(s.Address)
			if err != nil {
				addr = netip.AddrPortFrom(netip.IPv4Unspecified(), 0)
			}
			all = append(all, addr)
		}
	}
	for _, r := range cfg.TCP.Routers {
		if s := cfg.TCP.Services[r.Service]; s != nil && s.LoadBalancer != nil {
			add(r.EntryPoints, s.LoadBalancer.Servers)
		}
	}
	if cfg.UDP == nil {
		return all
	}
	for _, r := range cfg.UDP.Routers {
		if s := cfg.UDP.Services[r.Service]; s != nil && s.LoadBalancer != nil {
			add(r.EntryPoints, s.LoadBalancer.Servers)
		}
	}
	return all
}

func readHostLimits() hostLimits {
	h := hostLimits{
		tracked:   Sysctl("net.netfilter.nf_conntrack_count"),
		trackable: Sysctl("net.netfilter.nf_conntrack_max"),
		idle:      Sysctl("net.netfilter.nf_conntrack_tcp_timeout_established"),
		backlog:   Sysctl("net.core.somaxconn"),
		receive:   Sysctl("net.core.rmem_max"),
	}
	var l syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l) == nil {
		h.descriptors = l.Max
	}
	var first, last int
	if text, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range"); err == nil {
		if _, err := fmt.Sscan(string(text), &first, &last); err == nil {
			h.ports = last - first + 1
		}
	}
	return h
}

// Sysctl returns a number among the settings of the kernel, 0 if there is none.
func Sysctl(name string) int {
	text, err := os.ReadFile("/proc/sys/" + strings.ReplaceAll(name, ".", "/"))
	if err != nil {
		return 0
	}
	n, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return n
}

// Bounds below which a setting is worth a line.
const (
	fewDescriptors = 16384
	fewPorts       = 20000
	smallBacklog   = 1024
	smallReceive   = 1 << 20
	nearlyFull     = 80             // percent
	shortIdle      = 2*60*60 + 4*60 // seconds; hosts that keep connections alive do so every two hours by default
)

func (h hostLimits) check(needs hostNeeds) (all []HostFinding) {
	found := func(mend, format string, args ...any) {
		all = append(all, HostFinding{fmt.Sprintf(format, args...), mend})
	}
	possible := connectionLimit(h.descriptors, needs.listeners)
	wanted := cmp.Or(needs.connections, possible)
	switch {
	case h.descriptors == 0 || !needs.tcp:
	case needs.connections > possible:
		found(fmt.Sprintf("LimitNOFILE=%d in the systemd unit, or ulimit -n", 2*needs.connections+needs.listeners+reservedDescriptors),
			"%d open files allow %d client connections, and engine.maxConnections is %d", h.descriptors, possible, needs.connections)
	case h.descriptors < fewDescriptors:
		found("LimitNOFILE=1048576 in the systemd unit, or ulimit -n", "%d open files allow %d client connections", h.descriptors, possible)
	}
	if needs.tcp && h.ports > 0 && h.ports < fewPorts {
		found("sysctl -w net.ipv4.ip_local_port_range='15000 65000'", "%d local ports allow as many connections to one server", h.ports)
	}
	switch {
	case h.trackable == 0:
	case h.tracked*100 >= h.trackable*nearlyFull:
		found(fmt.Sprintf("sysctl -w net.netfilter.nf_conntrack_max=%d", 4*h.trackable),
			"the kernel tracks %d of at most %d connections; new ones are lost when the table is full", h.tracked, h.trackable)
	case needs.tcp && 2*wanted > h.trackable:
		found(fmt.Sprintf("sysctl -w net.netfilter.nf_conntrack_max=%d", 4*wanted),
			"the kernel tracks at most %d connections, and %d clients need two each", h.trackable, wanted)
	}
	if needs.tcp && needs.kernel && h.idle > 0 && h.idle < shortIdle {
		found("sysctl -w net.netfilter.nf_conntrack_tcp_timeout_established=432000",
			"connections that the kernel forwards end after %v without a packet", time.Duration(h.idle)*time.Second)
	}
	if needs.tcp && h.backlog > 0 && h.backlog < smallBacklog {
		found("sysctl -w net.core.somaxconn=4096", "only %d new connections can wait to be accepted", h.backlog)
	}
	if needs.udp && h.receive > 0 && h.receive < smallReceive {
		found("sysctl -w net.core.rmem_max=4194304", "UDP sockets have at most %d bytes for datagrams that arrive at once", h.receive)
	}
	return all
}

// clientAddressFindings returns what keeps servers from seeing the addresses of clients, if a configuration wants that.
func clientAddressFindings(cfg *config.Config) []HostFinding {
	for _, e := range cfg.EntryPoints {
		if e.KeepClientAddress && !e.DirectServerReturn {
			if mayAdminister := len(rightFindings(&config.Config{}, true)) == 0; mayAdminister {
				return nil
			}
			return ManualRoutingFindings()
		}
	}
	return nil
}

// ManualRoutingFindings returns what the host lacks if weir cannot install the routing itself.
func ManualRoutingFindings() (all []HostFinding) {
	for _, missing := range transparent.Check() {
		all = append(all, HostFinding{missing.Text, "give weir CAP_NET_ADMIN, or: " + missing.Fix})
	}
	return all
}
