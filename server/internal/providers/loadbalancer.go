package providers

import (
	"context"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/portfilter"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/kubernetes"
	"github.com/weirlb/weir/internal/provider/loadbalancer"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

// loadBalancerSettings holds everything that the provider for Services depends on. Only its JSON decides whether a saved
// result is used, so a node whose pools were edited still starts without the API server.
type loadBalancerSettings struct {
	Endpoint, Class, Node string

	all                            *config.KubernetesServiceProvider
	maxLayer2, maxBGP, maxAffinity int
}

func (m *Manager) loadBalancerPlan(cfg *config.Config) providerPlan {
	c, o := cfg.Providers.KubernetesService, loadBalancerOptions(cfg)
	if c.OnNode {
		o.Node = nodeName(cfg)
	}
	ports := &portChecker{isOwn: m.mayListenOn, isVirtual: func(netip.Addr) bool { return true }}
	o.Usable, o.Translated = ports.check, ports.endRound
	o.Retired = func() bool { return m.loop.Phase().Ending() }
	o.Observed, o.Announcements, o.RetainNodes = m.Services.view.Store, m.Services.Announcements, m.node.Retain
	o.Problems = func() (all []provider.Refusal) {
		if r := m.Latest().of(objectid.LoadBalancer); r != nil {
			for _, p := range m.rejections(r) {
				all = append(all, provider.Refusal{Path: p.Path, From: p.File, Reason: p.Message})
			}
		}
		return all
	}
	settings := loadBalancerSettings{c.Endpoint, o.Class, o.Node, c, o.MaxLayer2, o.MaxBGP, o.MaxAffinity}
	return kubernetesPlan(objectid.LoadBalancer, settings, c.API(),
		func(ctx context.Context, api *kubernetes.Config, emit emitFunc) {
			client := kubernetes.New(api)
			client.SetPingInterval(servicePingInterval)
			loadbalancer.Run(ctx, client, o, emit)
		})
}

// servicePingInterval is short, because a node with a stale view must give up its addresses.
const servicePingInterval = 3 * time.Second

// ServicesCurrent reports whether the provider for Services has contact with the API server. It is safe on any goroutine.
func (m *Manager) ServicesCurrent() bool {
	r := m.Latest().of(objectid.LoadBalancer)
	return r.settled() && r.err == nil
}

func nodeName(cfg *config.Config) string {
	if c := cfg.Cluster; c != nil && c.Node != "" {
		return c.Node
	}
	host, _ := os.Hostname()
	return strings.ToLower(host) // as the kubelet does
}

func loadBalancerOptions(cfg *config.Config) *loadbalancer.Options {
	c := cfg.Providers.KubernetesService
	o := &loadbalancer.Options{
		Class: c.LoadBalancerClass, DefaultClass: c.DefaultClass, NodePorts: c.Targets == "nodePorts",
		PasswordDirectory: c.PasswordDirectory, IgnoreExcludeLabel: c.IgnoreExcludeLabel, Self: nodeName(cfg),
		MaxAffinity: cfg.SpareAffinityTables(),
	}
	o.MaxLayer2, o.MaxBGP = cfg.SpareAddresses()
	for _, name := range control.SortedKeys(c.Pools) {
		p := c.Pools[name]
		pool := &loadbalancer.Pool{
			Name: name, BGP: p.Protocol == "bgp", Interface: p.Interface, Namespaces: p.Namespaces, Nodes: p.Nodes,
			AutoAssign: p.AutoAssign, ShareAcrossNamespaces: p.ShareAcrossNamespaces,
		}
		for _, r := range p.Ranges() {
			pool.Ranges = append(pool.Ranges, loadbalancer.Range(r))
		}
		o.Pools = append(o.Pools, pool)
	}
	return o
}

// provideAddresses adds the addresses among some objects to a plan. The objects may be older than the configuration, so
// its pools decide whether and how an address is announced.
func provideAddresses(p *plan.Plan, cfg *config.Config, objects []*config.Provided) {
	if !cfg.HasServicePools() {
		return
	}
	c, options := cfg.Providers.KubernetesService, loadBalancerOptions(cfg)
	settings := plan.ProvidedAddresses{
		Filter: "weir_services_" + provider.Normalized(options.Class), Grace: time.Duration(c.GraceTimeOut), OnNode: c.OnNode,
	}
	var all []plan.ProvidedAddress
	for _, o := range objects {
		if !loadbalancer.IsAddress(o.Path) {
			continue
		}
		a, ok := loadbalancer.DecodeAddress(o.Value)
		pool := options.PoolOf(a.IP)
		if !ok || pool == nil || (pool.BGP && p.BGP == nil) {
			continue
		}
		filtered := portfilter.Address{
			IP: a.IP, Routed: pool.BGP, Unassigned: a.Unassigned,
			Translated: filterPorts(a.Translated), Closed: filterPorts(a.Closed), Refused: filterPorts(a.Refused),
		}
		settings.Node = plan.NodeState(a.Node)
		all = append(all, plan.ProvidedAddress{
			Address: filtered, Pool: pool.Name, Interface: pool.Interface, Ineligible: a.Ineligible, Reluctant: a.Reluctant,
		})
	}
	slices.SortFunc(all, func(a, b plan.ProvidedAddress) int { return a.IP.Compare(b.IP) })
	p.Provide(settings, all)
}

func filterPorts(ports []loadbalancer.Port) (all []portfilter.Port) {
	for _, port := range ports {
		all = append(all, portfilter.Port(port))
	}
	return all
}
