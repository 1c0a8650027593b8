package system

import (
	"cmp"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/internal/network/transparent"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

// HostFinding is a property of this machine that limits a configuration or prevents it from working.
type HostFinding struct {
	Text string `json:"text"`
	Mend string `json:"mend"` // the command or setting that fixes the problem
}

// hostLimits are the limits of the machine. Zero means unknown.
type hostLimits struct {
	descriptors uint64 // open files per process
	ports       int    // local ports for connections to one server
	tracked     int    // current conntrack entries
	trackable   int    // maximum conntrack entries
	idle        int    // seconds after which conntrack drops an idle TCP connection
	backlog     int    // maximum length of an accept queue
	receive     int    // maximum size of a UDP receive buffer, in bytes
}

// hostNeeds is what a configuration requires of the machine.
type hostNeeds struct {
	connections int // client connections; zero means as many as possible
	listeners   int
	tcp, udp    bool
	kernel      bool // an entrypoint uses kernel forwarding
}

// CheckHost returns the problems of this machine for a valid configuration. It makes no permanent changes.
func CheckHost(cfg *config.Config) []HostFinding {
	needs, keepsClient := hostNeeds{connections: cfg.Engine.MaxConnections}, false
	uses := cfg.EntryPointUses()
	for name, e := range cfg.EntryPoints {
		l := e.Listen()
		needs.listeners += (int(l.Last-l.First) + 1) * cmp.Or(cfg.Engine.Loops, defaultLoops())
		needs.tcp, needs.udp = needs.tcp || l.Network == "tcp", needs.udp || l.Network == "udp"
		needs.kernel = needs.kernel || uses[name].Nftables
		keepsClient = keepsClient || (e.KeepClientAddress && !e.DirectServerReturn)
	}
	u := findUnit()
	all := slices.Concat(checkKernelVersion(readSysctl("kernel.osrelease"), needs.kernel),
		readHostLimits().check(needs), checkPorts(cfg, u), checkCreatedFiles(cfg, u), checkOffload(cfg))
	if u != nil {
		all = append(all, checkSystemdVersion(systemctl("--version"))...)
	}
	if needs.kernel {
		all = append(all, checkKernelForwarding(cfg)...)
	}
	if keepsClient && len(checkCapabilities(false)) > 0 { // with CAP_NET_ADMIN, weir installs the routing itself
		all = append(all, ManualRoutingFindings()...)
	}
	if vips := cfg.HasServicePools() || (cfg.Cluster != nil && len(cfg.Cluster.Addresses) > 0); vips || needs.kernel {
		all = append(all, checkCapabilities(vips)...)
	}
	return all
}

// unknownServer, an address reserved for documentation, stands in for servers that are discovered at run time.
var unknownServer = netip.MustParseAddr("203.0.113.1")

// checkKernelForwarding checks the sysctls, the firewall and the routing for entrypoints with kernel forwarding.
func checkKernelForwarding(cfg *config.Config) (all []HostFinding) {
	var translated, direct []netip.AddrPort
	var listen []netip.Addr
	var relayed []netip.AddrPort
	var services, directServices []nat.Service
	shared := &plan.Plan{VirtualIPs: plan.VirtualIPs(cfg.Cluster), BGP: cfg.BGP}
	uses := cfg.EntryPointUses()
	for _, name := range control.SortedKeys(cfg.EntryPoints) {
		e := cfg.EntryPoints[name]
		if !uses[name].Nftables {
			if e.KeepClientAddress && e.Listen().Network == "tcp" {
				relayed = append(relayed, serversBehind(cfg, uses[name])...)
			}
			continue
		}
		servers, addrs := serversBehind(cfg, uses[name]), plan.ListenAddrs(e.Listen())
		if e.DirectServerReturn {
			direct = append(direct, servers...)
			directServices = append(directServices, nat.Service{
				Name: name, Network: e.Listen().Network, Addrs: addrs, Inactive: addrs, Allowed: allowListsAt(cfg, uses[name]),
			})
			continue
		}
		translated, listen = append(translated, servers...), append(listen, e.Listen().Addr)
		servers = slices.DeleteFunc(servers, func(a netip.AddrPort) bool { return a.Addr().IsUnspecified() })
		if len(servers) == 0 {
			servers = []netip.AddrPort{netip.AddrPortFrom(unknownServer, addrs[0].Port())}
		}
		services = append(services, nat.Service{
			Name: name, Network: e.Listen().Network, Addrs: addrs, KeepClient: e.KeepClientAddress, Inactive: servers,
			Floating: shared.SharesAddress(plan.Entrypoint{Addrs: addrs}),
			Allowed:  allowListsAt(cfg, uses[name]), ObeysInput: uses[name].Auto,
		})
	}
	problems := slices.Concat(nat.CheckForwarding(translated), nat.CheckFirewall(services), nat.CheckFailover(services),
		nat.CheckEarlyDemux(services, relayed), nat.CheckInputRules(slices.Concat(services, directServices)))
	if p := nat.CheckDSR(direct); p != (nat.Problem{}) {
		problems = append(problems, p)
	}
	for _, p := range append(problems, nat.CheckSourceRouting(listen)...) {
		all = append(all, HostFinding{p.Text, p.Fix})
	}
	return all
}

// allowListsAt returns the allow lists that the files define for the router of a kernel entrypoint.
func allowListsAt(cfg *config.Config, use config.EntryPointUse) (all nat.AllowLists) {
	add := func(allow *config.IPAllowList, deny *config.IPDenyList) {
		switch {
		case allow != nil:
			all = append(all, allow.SourceRange)
		case deny != nil:
			all = append(all, ipset.Complement(deny.SourceRange))
		}
	}
	for _, router := range use.TCPRouters {
		r := cfg.TCP.Routers[router]
		for _, name := range r.Middlewares {
			m := cmp.Or(cfg.TCP.Middlewares[name], &config.TCPMiddleware{})
			add(m.IPAllowList, m.IPDenyList)
		}
	}
	for _, router := range use.UDPRouters {
		r := cfg.UDP.Routers[router]
		for _, name := range r.Middlewares {
			m := cmp.Or(cfg.UDP.Middlewares[name], &config.UDPMiddleware{})
			add(m.IPAllowList, m.IPDenyList)
		}
	}
	return all
}

// serversBehind returns the listed servers of an entrypoint's TCP and UDP routers. A host name becomes 0.0.0.0:0.
func serversBehind(cfg *config.Config, use config.EntryPointUse) (all []netip.AddrPort) {
	var servers []config.Server
	for _, router := range use.TCPRouters {
		r := cfg.TCP.Routers[router]
		if s := cfg.TCP.Services[r.Service]; s != nil && s.LoadBalancer != nil {
			servers = append(servers, s.LoadBalancer.Servers...)
		}
	}
	for _, router := range use.UDPRouters {
		r := cfg.UDP.Routers[router]
		if s := cfg.UDP.Services[r.Service]; s != nil && s.LoadBalancer != nil {
			servers = append(servers, s.LoadBalancer.Servers...)
		}
	}
	for _, s := range servers {
		addr, _ := netip.ParseAddrPort(s.Address)
		all = append(all, cmp.Or(addr, netip.AddrPortFrom(netip.IPv4Unspecified(), 0)))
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
	if _, err := fmt.Sscan(readSysctl("net.ipv4.ip_local_port_range"), &first, &last); err == nil {
		h.ports = last - first + 1
	}
	return h
}

// Sysctl returns the value of a numeric kernel parameter, or 0 if it cannot be read.
func Sysctl(name string) int {
	n, _ := strconv.Atoi(readSysctl(name))
	return n
}

func readSysctl(name string) string {
	text, _ := os.ReadFile("/proc/sys/" + strings.ReplaceAll(name, ".", "/")) // callers fail to parse an empty text
	return strings.TrimSpace(string(text))
}

// Thresholds for reporting a setting.
const (
	fewDescriptors = 16384
	fewPorts       = 20000
	smallBacklog   = 1024
	smallReceive   = 1 << 20
	nearlyFull     = 80             // percent
	shortIdle      = 2*60*60 + 4*60 // seconds; TCP keep-alive probes start after two hours by default
)

func (h hostLimits) check(needs hostNeeds) (all []HostFinding) {
	report := func(fix, format string, args ...any) {
		all = append(all, HostFinding{fmt.Sprintf(format, args...), fix})
	}
	const raiseFiles = "LimitNOFILE=%d in the systemd unit, or ulimit -n"
	const raiseConntrack = "sysctl -w net.netfilter.nf_conntrack_max=%d"
	possible := connectionLimit(h.descriptors, needs.listeners)
	wanted := cmp.Or(needs.connections, possible)
	switch {
	case h.descriptors == 0 || !needs.tcp:
	case needs.connections > possible:
		report(fmt.Sprintf(raiseFiles, 2*wanted+needs.listeners+reservedDescriptors),
			"%d open files allow %d client connections, but engine.maxConnections is %d",
			h.descriptors, possible, wanted)
	case h.descriptors < fewDescriptors:
		report(fmt.Sprintf(raiseFiles, 1<<20), "%d open files allow %d client connections", h.descriptors, possible)
	}
	if needs.tcp && h.ports > 0 && h.ports < fewPorts {
		report("sysctl -w net.ipv4.ip_local_port_range='15000 65000'",
			"only %d local ports are available for connections to each server", h.ports)
	}
	switch {
	case h.trackable == 0:
	case h.tracked*100 >= h.trackable*nearlyFull:
		report(fmt.Sprintf(raiseConntrack, 4*h.trackable),
			"the kernel tracks %d of at most %d connections, and drops new ones at the limit", h.tracked, h.trackable)
	case needs.tcp && 2*wanted > h.trackable:
		report(fmt.Sprintf(raiseConntrack, 4*wanted),
			"the kernel tracks at most %d connections, but %d clients need two each", h.trackable, wanted)
	}
	if needs.tcp && needs.kernel && h.idle > 0 && h.idle < shortIdle {
		report("sysctl -w net.netfilter.nf_conntrack_tcp_timeout_established=432000",
			"connections that the kernel forwards end after %v without a packet", time.Duration(h.idle)*time.Second)
	}
	if needs.tcp && h.backlog > 0 && h.backlog < smallBacklog {
		report("sysctl -w net.core.somaxconn=4096", "the accept queue holds only %d new connections", h.backlog)
	}
	if needs.udp && h.receive > 0 && h.receive < smallReceive {
		report("sysctl -w net.core.rmem_max=4194304", "UDP receive buffers are limited to %d bytes", h.receive)
	}
	return all
}

// ManualRoutingFindings returns the routing that keepClientAddress still needs if weir cannot install it itself.
func ManualRoutingFindings() (all []HostFinding) {
	for _, missing := range transparent.Check() {
		all = append(all, HostFinding{missing.Text, "give weir CAP_NET_ADMIN, or: " + missing.Fix})
	}
	return all
}
