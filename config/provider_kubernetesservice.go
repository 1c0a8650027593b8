package config

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/objectid"
)

// KubernetesServiceProvider implements Kubernetes Services of type LoadBalancer.
type KubernetesServiceProvider struct {
	Endpoint           string                  `yaml:"endpoint" secret:"url" doc:"URL of the Kubernetes API server. Default: the API server of the cluster that weir runs in, or of the file that KUBECONFIG names."`
	Token              string                  `yaml:"token" secret:"all" doc:"Bearer token for the API server, or the path of a file that contains it. Default: the token of the pod's service account."`
	CertAuthFilePath   string                  `yaml:"certAuthFilePath" secret:"no" doc:"PEM file with the CA certificate of the API server. Default: the CA certificate of the pod's service account."`
	Pools              map[string]*AddressPool `yaml:"pools" need:"true" doc:"Address pools by name. A Service that requests no pool gets an address from the first suitable pool in alphabetical order, beginning with the pools that list its namespace."`
	LoadBalancerClass  string                  `yaml:"loadBalancerClass" secret:"no" doc:"Value of spec.loadBalancerClass that selects weir."`
	DefaultClass       bool                    `yaml:"defaultClass" doc:"Also serves the Services that have no class. No other load balancer in the Kubernetes cluster may do so."`
	OnNode             bool                    `yaml:"onNode" doc:"Declares that weir runs on the Kubernetes Node named cluster.node, by default the host name. kube-proxy then carries the traffic unless a Service requests proxy mode. Otherwise, weir proxies all Services."`
	IgnoreExcludeLabel bool                    `yaml:"ignoreExcludeLabel" doc:"Also uses the Nodes with the label node.kubernetes.io/exclude-from-external-load-balancers."`
	Targets            string                  `yaml:"targets" enum:"pods|nodePorts" doc:"Where weir sends the traffic in proxy mode. Use nodePorts if weir cannot reach the pods' addresses."`
	PasswordDirectory  string                  `yaml:"passwordDirectory" secret:"no" doc:"Directory with the passwords of health checks in proxy mode. A Service can use only the files named NAMESPACE.NAME with its own namespace."`
	GraceTimeOut       Duration                `yaml:"graceTimeOut" min:"0s" max:"1m" doc:"How long a stopping node waits for the open connections of Services."`
}

// AddressPool is a set of addresses for Kubernetes Services.
type AddressPool struct {
	Addresses             []string `yaml:"addresses" need:"true" secret:"no" doc:"IP addresses, networks such as 192.0.2.16/28, or ranges such as 192.0.2.10-192.0.2.50."`
	Protocol              string   `yaml:"protocol" enum:"layer2|bgp" doc:"How the addresses are announced. layer2 makes them virtual IPs, and requires the cluster section. bgp requires the bgp section."`
	Interface             string   `yaml:"interface" secret:"no" doc:"Network interface for the protocol layer2. Default: the interface whose subnet contains the address, or else the interface with the Node's address."`
	Namespaces            []string `yaml:"namespaces" secret:"no" doc:"Namespaces whose Services may get an address from the pool. Default: all namespaces."`
	Nodes                 []string `yaml:"nodes" secret:"no" doc:"Names of the nodes that may announce the addresses. Default: all nodes."`
	AutoAssign            bool     `yaml:"autoAssign" doc:"Uses the pool for Services that request neither a pool nor an address."`
	ShareAcrossNamespaces bool     `yaml:"shareAcrossNamespaces" doc:"Lets Services in different namespaces share an address if they have the same sharing key."`
}

func (p *KubernetesServiceProvider) setDefaults() {
	*p = KubernetesServiceProvider{LoadBalancerClass: "weir", Targets: "pods", GraceTimeOut: Duration(30 * time.Second)}
}

func (p *AddressPool) setDefaults() { *p = AddressPool{Protocol: "layer2", AutoAssign: true} }

// API returns how to reach the API server.
func (p *KubernetesServiceProvider) API() KubernetesAPI {
	return KubernetesAPI{Endpoint: p.Endpoint, Token: p.Token, CertAuthFilePath: p.CertAuthFilePath}
}

var classForm = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9./_-]{0,127}$`)

func (p *KubernetesServiceProvider) check(c *checker, at string) {
	p.API().check(c, at)
	if !classForm.MatchString(p.LoadBalancerClass) {
		c.fail(at+".loadBalancerClass", "not the name of a class", "write it like weir or example.com/internal")
	}
	used := rangesInUse(c.cfg)
	for name, pool := range sorted(p.Pools) {
		pool.check(c, at+".pools."+name, used)
	}
	for name, e := range c.cfg.EntryPoints {
		if objectid.FromLoadBalancer(name) {
			e.Transport.LifeCycle.GraceTimeOut = p.GraceTimeOut
		}
	}
}

// rangesInUse returns the addresses that no pool may contain, by the key that has them.
func rangesInUse(cfg *Config) map[string][]AddressRange {
	used := make(map[string][]AddressRange)
	add := func(key string, addresses ...string) {
		for _, text := range addresses {
			ip := parseHostPrefix(text).Addr()
			used[key] = append(used[key], AddressRange{ip, ip})
		}
	}
	for _, a := range cfg.virtualIPs() {
		add("cluster.addresses", a.Address)
		add("cluster.addresses", a.With...)
	}
	if cfg.BGP != nil {
		add("bgp.addresses", cfg.BGP.Addresses...)
	}
	if g := cfg.Providers.KubernetesGateway; g != nil {
		const key = "providers.kubernetesGateway.addresses"
		for _, network := range g.Addresses {
			used[key] = append(used[key], rangeOf(network))
		}
	}
	return used
}

// check adds the pool's addresses to used.
func (p *AddressPool) check(c *checker, at string, used map[string][]AddressRange) {
	c.notEmpty(at+".namespaces", len(p.Namespaces))
	c.notEmpty(at+".nodes", len(p.Nodes))
	switch {
	case p.Protocol == "layer2" && c.cfg.Cluster == nil:
		c.fail(at, "the protocol layer2 needs a cluster, which elects the owner of each address", "add the cluster section")
	case p.Protocol == "bgp" && c.cfg.BGP == nil:
		c.fail(at+".protocol", "there are no BGP peers", "add the bgp section")
	case p.Protocol == "bgp" && p.Interface != "":
		c.fail(at+".interface", "has no effect with the protocol bgp", "remove it")
	}
	for i, r := range p.Ranges() {
		here := fmt.Sprintf("%s.addresses[%d]", at, i)
		if !r.First.IsGlobalUnicast() || !r.Last.IsGlobalUnicast() {
			c.fail(here, fmt.Sprintf("%q is not a range of unicast addresses", abbreviated(p.Addresses[i])),
				`write it like "192.0.2.10-192.0.2.50" or "192.0.2.16/28"`)
			continue
		}
		if p.Protocol == "bgp" && c.cfg.BGP != nil && !hasPeerFor(c.cfg.BGP, r.First) {
			c.fail(here, "no BGP peer learns of these addresses", fmt.Sprintf("add a peer with an IPv%d address", familyOf(r.First)))
		}
		if key := r.overlap(used); key != "" {
			c.fail(here, "overlaps with "+key, "use each address in one place")
		}
		used[at] = append(used[at], r)
	}
}

func hasPeerFor(b *BGP, ip netip.Addr) bool {
	for _, p := range b.Peers {
		if addr, _ := p.AddrPort(); addr.Addr().Is4() == ip.Is4() {
			return true
		}
	}
	return false
}

// HasServicePools reports whether the configuration has the provider kubernetesService.
func (c *Config) HasServicePools() bool {
	return c.Providers != nil && c.Providers.KubernetesService != nil
}

// SpareAddresses returns how many virtual IPs and BGP addresses a provider may add to the configuration.
func (c *Config) SpareAddresses() (virtual, bgp int) {
	virtual = MaxVirtualIPs
	for _, a := range c.virtualIPs() {
		virtual -= 1 + len(a.With)
	}
	if c.BGP != nil {
		bgp = maxBGPAddresses - len(c.BGP.Addresses)
	}
	return virtual, bgp
}

// AddressRange is the IP addresses from First to Last, inclusive.
type AddressRange struct{ First, Last netip.Addr }

// Ranges returns the parsed addresses. An invalid entry yields the zero range.
func (p *AddressPool) Ranges() []AddressRange {
	all := make([]AddressRange, len(p.Addresses))
	for i, text := range p.Addresses {
		all[i] = parseAddressRange(text)
	}
	return all
}

func parseAddressRange(text string) AddressRange {
	if network, err := netip.ParsePrefix(text); err == nil && !network.Addr().Is4In6() {
		return rangeOf(network)
	}
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	first, _ := netip.ParseAddr(strings.TrimSpace(from))
	last, _ := netip.ParseAddr(strings.TrimSpace(to))
	if first.BitLen() != last.BitLen() || last.Less(first) || first.Is4In6() || strings.Contains(text, "%") {
		return AddressRange{}
	}
	return AddressRange{first, last}
}

func rangeOf(network netip.Prefix) AddressRange {
	if !network.IsValid() {
		return AddressRange{}
	}
	bytes := network.Addr().AsSlice()
	for bit := network.Bits(); bit < 8*len(bytes); bit++ {
		bytes[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(bytes)
	return AddressRange{network.Masked().Addr(), last}
}

// overlap returns the first key whose ranges overlap with r, or "".
func (r AddressRange) overlap(used map[string][]AddressRange) string {
	for key, ranges := range sorted(used) {
		for _, other := range ranges {
			if !r.Last.Less(other.First) && !other.Last.Less(r.First) {
				return key
			}
		}
	}
	return ""
}

// affinityTableSize is the size of the stick table of a Kubernetes Service.
const affinityTableSize = 10_000

// affinityTableName matches the names that the provider for Services gives to its stick tables.
var affinityTableName = regexp.MustCompile(`^[0-9a-f]{24}/`)

// SpareAffinityTables returns how many Kubernetes Services may have a stick table.
func (c *Config) SpareAffinityTables() int {
	spare := maxStickEntries
	for name, t := range c.StickTables {
		if !affinityTableName.MatchString(name) {
			spare -= t.Size
		}
	}
	return spare / affinityTableSize
}

// defineAffinityTable defines the stick table of a Service with session affinity. Its name is ID/EXPIRY.
func defineAffinityTable(c *checker, at, name string) {
	if c.cfg.StickTables[name] != nil {
		return
	}
	total := affinityTableSize
	for _, t := range c.cfg.StickTables {
		total += t.Size
	}
	if total > maxStickEntries {
		c.fail(at, fmt.Sprintf("session affinity would bring the size of all stick tables above %d", maxStickEntries),
			"use the strategy maglev instead")
		return
	}
	_, text, _ := strings.Cut(name, "/")
	expire, _ := time.ParseDuration(text)
	if c.cfg.StickTables == nil {
		c.cfg.StickTables = make(map[string]*StickTable)
	}
	c.cfg.StickTables[name] = &StickTable{Size: affinityTableSize, Expire: Duration(max(expire, time.Second))}
}
