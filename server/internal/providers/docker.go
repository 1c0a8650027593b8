package providers

import (
	"cmp"
	"context"
	"net/netip"
	"strings"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/docker"
	"github.com/weirlb/weir/internal/provider/inventory"
	"github.com/weirlb/weir/server/internal/control"
)

func (p *Manager) dockerPlan(d *config.DockerProvider) providerPlan {
	return providerPlan{
		name: "docker", endpoint: d.Endpoint, exact: true, config: d,
		watch: func(ctx context.Context, emit func([]provider.Item, []provider.Refusal, error)) {
			labels := provider.Joiner{Options: dockerLabels(d)}
			join := func(objects []provider.Object, err error) {
				if err != nil && objects == nil {
					emit(nil, nil, err)
					return
				}
				p.warnMissingNetworks(objects, &labels.Options)
				items, refused := labels.Join(objects)
				p.warnJoinedProjects(labels.JoinedProjects())
				emit(append([]provider.Item{}, items...), refused, err) // not nil: beside an error, that would mean that nothing is known
			}
			if reach, ok := p.containerReach(d); ok {
				p.containers.watch(ctx, p, reach, d, join)
				return
			}
			docker.Watch(ctx, dockerOptions(d), join)
		},
	}
}

func dockerOptions(p *config.DockerProvider) docker.Options {
	o := docker.Options{
		Endpoint: p.Endpoint, Username: p.Username, Password: p.Password, Timeout: time.Duration(p.HTTPClientTimeout), Once: !p.Watch,
	}
	if p.TLS != nil {
		o.TLS = p.TLS.Client
	}
	return o
}

// dockerLabels returns how the labels of containers are read.
func dockerLabels(p *config.DockerProvider) provider.Options {
	o := provider.Options{
		Provider: "docker", HiddenByDefault: !p.ExposedByDefault, Network: p.Network, HostPorts: p.UseBindPortIP,
		DefaultRule: func(o provider.Object) (string, error) { return p.RuleOf(o.Base, containerName(o), o.Labels) },
	}
	if p.Constraints != "" {
		o.Constraint, _ = provider.ParseConstraint(p.Constraints) // config has parsed it
	}
	return o
}

// containerName returns the name of a container without the words around it. Docker allows no spaces in names.
func containerName(o provider.Object) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(o.Name, "container "), " ")
	return name
}

// sharesContainers reports whether this node tells the others of its cluster which containers it has.
func (p *Manager) sharesContainers() bool {
	providers := p.active.Providers
	if providers == nil || providers.Docker == nil {
		return false
	}
	_, ok := p.containerReach(providers.Docker)
	return ok
}

// containerReach returns how the other nodes of the cluster reach containers of this one. It is not ok if they are not to.
func (p *Manager) containerReach(d *config.DockerProvider) (r inventory.Reach, ok bool) {
	c := p.first.Cluster // changes of it need a restart
	if c == nil || !d.Share {
		return r, false
	}
	r = inventory.Reach{Node: cmp.Or(c.Node, control.HostName()), Networks: d.SharedNetworks}
	text := cmp.Or(c.Advertise, c.Bind)
	if full, err := netip.ParseAddrPort(text); err == nil {
		r.Addr = full.Addr().Unmap()
	} else if addr, err := netip.ParseAddr(text); err == nil {
		r.Addr = addr.Unmap()
	}
	return r, r.Addr.IsValid()
}

// warnJoinedProjects logs once which Compose projects share a service. Only the provider's goroutine calls it.
func (p *Manager) warnJoinedProjects(joined map[string][]string) {
	for _, service := range control.SortedKeys(joined) {
		projects := strings.Join(joined[service], ", ")
		if p.containers.warned[service] == projects {
			continue
		}
		p.containers.warned[service] = projects
		p.log.Warn("several Compose projects define one service, and each gets the requests of the others; if that is a mistake, rename the service in the labels of one",
			"service", service, "projects", projects)
	}
}

// warnMissingNetworks logs once which containers are not on the network that their labels name. Only the provider's goroutine calls it.
func (p *Manager) warnMissingNetworks(objects []provider.Object, options *provider.Options) {
	for i := range objects {
		o := &objects[i]
		name := o.MissingNetwork()
		if name == "" || p.containers.warned["network of "+o.Base] == name || !options.Uses(o) {
			continue
		}
		p.containers.warned["network of "+o.Base] = name
		p.log.Warn("a container is not connected to the network that its labels name, and is reached on another one; Compose puts the project before names of networks",
			"container", containerName(*o), "network", name, "used", o.Networks[0].Name)
	}
}

// retractContainers publishes an empty list if this node does not share its containers. Otherwise the other nodes would
// keep what an earlier process published.
func (p *Manager) retractContainers() {
	if node := p.node.Current(); node != nil && p.active != nil && !p.sharesContainers() {
		_ = node.Set(cluster.Key(cluster.KindInventory), inventory.EncodeRecord(nil)) // fails only if the node has stopped
	}
}

func swarmPlan(p *config.SwarmProvider) providerPlan {
	options := docker.Options{
		Endpoint: p.Endpoint, Username: p.Username, Password: p.Password, Timeout: time.Duration(p.HTTPClientTimeout), Once: !p.Watch,
	}
	if p.TLS != nil {
		options.TLS = p.TLS.Client
	}
	labels := provider.Options{
		HiddenByDefault: !p.ExposedByDefault, Network: p.Network, HostPorts: p.UseBindPortIP,
		DefaultRule: func(o provider.Object) (string, error) { return p.RuleOf(o.Base, o.Labels) },
	}
	if p.Constraints != "" {
		labels.Constraint, _ = provider.ParseConstraint(p.Constraints) // config has parsed it
	}
	plan := objectsPlan("swarm", p.Endpoint, p, labels, func(ctx context.Context, emit func([]provider.Object, error)) {
		docker.FollowSwarm(ctx, options, time.Duration(p.RefreshSeconds), emit)
	})
	plan.exact = true
	return plan
}
