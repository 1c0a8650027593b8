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

func (m *Manager) dockerPlan(c *config.DockerProvider, unreadyLast, needsLabel bool) providerPlan {
	watch := func(ctx context.Context, emit emitFunc) {
		joiner := provider.Joiner{Options: dockerLabels(c)}
		joiner.UnreadyLast, joiner.NeedsLabel = unreadyLast, needsLabel
		convert := func(objects []provider.Object, err error) {
			if err != nil && objects == nil {
				emit(nil, nil, err)
				return
			}
			if objects == nil {
				objects = []provider.Object{} // nil would mean unknown
			}
			items, refused := joiner.Join(objects)
			m.warnMissingNetworks(joiner.Changed(), &joiner.Options)
			m.warnJoinedProjects(joiner.JoinedProjects())
			emit(items, refused, err)
		}
		if m.first.Cluster == nil || !c.Share {
			docker.Watch(ctx, dockerOptions(c), convert)
			return
		}
		if !m.containerReach(c).Addr.IsValid() {
			m.watchUntilJoined(ctx, c, convert)
		}
		if ctx.Err() == nil {
			m.containers.watch(ctx, m, m.containerReach(c), c, convert)
		}
	}
	return providerPlan{
		name: "docker", endpoint: c.Endpoint, exact: true, config: c, watch: watch,
		unreadyLast: unreadyLast, needsLabel: needsLabel,
	}
}

// watchUntilJoined emits only this node's containers until the node has joined the cluster. A node without a configured
// address chooses one when it joins, which happens after the first result of the providers.
func (m *Manager) watchUntilJoined(ctx context.Context, c *config.DockerProvider, emit objectsFunc) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(m.containers.joining, cancel)
	defer stop()
	docker.Watch(ctx, dockerOptions(c), emit)
	<-ctx.Done() // Watch returns early with watch: false
}

func dockerOptions(c *config.DockerProvider) docker.Options {
	return docker.Options{
		Endpoint: c.Endpoint, Username: c.Username, Password: c.Password, TLS: providerTLS(c.TLS),
		Timeout: time.Duration(c.HTTPClientTimeout), Once: !c.Watch,
	}
}

// dockerLabels returns the options for converting the labels of containers.
func dockerLabels(c *config.DockerProvider) provider.Options {
	o := provider.Options{
		Provider: "docker", HiddenByDefault: !c.ExposedByDefault, Network: c.Network, HostPorts: c.UseBindPortIP,
		DefaultRule: func(o provider.Object) (string, error) { return c.RuleOf(o.Base, containerName(o), o.Labels) },
	}
	if c.Constraints != "" {
		o.Constraint, _ = provider.ParseConstraint(c.Constraints) // config has validated it
	}
	return o
}

// containerName extracts NAME from "container NAME at NODE". Docker allows no spaces in names.
func containerName(o provider.Object) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(o.Name, "container "), " ")
	return name
}

// sharesContainers reports whether this node shares its containers with the cluster.
func (m *Manager) sharesContainers() bool {
	c := m.active.Providers
	return m.first.Cluster != nil && c != nil && c.Docker != nil && c.Docker.Share
}

// containerReach returns how other nodes reach this node's containers. The address is zero if it is not configured and
// the node has not joined yet.
func (m *Manager) containerReach(d *config.DockerProvider) inventory.Reach {
	c := m.first.Cluster // a change to this section needs a restart
	addr := m.node.IP()
	configured := cmp.Or(c.Advertise, c.Bind)
	if withPort, err := netip.ParseAddrPort(configured); err == nil {
		addr = withPort.Addr()
	} else if ip, err := netip.ParseAddr(configured); err == nil {
		addr = ip
	}
	return inventory.Reach{Node: cmp.Or(c.Node, control.Hostname()), Networks: d.SharedNetworks, Addr: addr.Unmap()}
}

// warnJoinedProjects logs once which Compose projects share a service. It runs on the provider's goroutine.
func (m *Manager) warnJoinedProjects(joined map[string][]string) {
	for _, service := range control.SortedKeys(joined) {
		if projects := strings.Join(joined[service], ", "); m.containers.warned[service] != projects {
			m.containers.warned[service] = projects
			m.log.Warn("several Compose projects define one service, so they share its requests; "+
				"to separate them, rename the service in one project's labels",
				"service", service, "projects", projects)
		}
	}
}

// warnMissingNetworks logs once which containers are not on the network that their labels name. It runs on the
// provider's goroutine.
func (m *Manager) warnMissingNetworks(objects []*provider.Object, options *provider.Options) {
	for _, o := range objects {
		network, key := o.MissingNetwork(), "network of "+o.Base
		if network != "" && m.containers.warned[key] != network && options.Uses(o) {
			m.containers.warned[key] = network
			m.log.Warn("a container is not connected to the network that its labels name, so another network is used; "+
				"Compose prefixes network names with the project name",
				"container", containerName(*o), "network", network, "used", o.Networks[0].Name)
		}
	}
}

// retractContainers publishes an empty list if this node does not share its containers. Otherwise the other nodes would
// keep what an earlier process published.
func (m *Manager) retractContainers() {
	if self := m.node.Current(); self != nil && m.active != nil && !m.sharesContainers() {
		// Set fails only if the node has stopped.
		_ = self.Set(cluster.Key(cluster.KindInventory), inventory.EncodeRecord(nil))
	}
}

func swarmPlan(c *config.SwarmProvider, unreadyLast, needsLabel bool) providerPlan {
	options := docker.Options{
		Endpoint: c.Endpoint, Username: c.Username, Password: c.Password, TLS: providerTLS(c.TLS),
		Timeout: time.Duration(c.HTTPClientTimeout), Once: !c.Watch,
	}
	labels := provider.Options{
		HiddenByDefault: !c.ExposedByDefault, Network: c.Network, HostPorts: c.UseBindPortIP,
		DefaultRule: func(o provider.Object) (string, error) { return c.RuleOf(o.Base, o.Labels) },
		UnreadyLast: unreadyLast, NeedsLabel: needsLabel,
	}
	if c.Constraints != "" {
		labels.Constraint, _ = provider.ParseConstraint(c.Constraints) // config has validated it
	}
	p := labelsPlan("swarm", c.Endpoint, c, labels, func(ctx context.Context, emit objectsFunc) {
		docker.FollowSwarm(ctx, options, time.Duration(c.RefreshSeconds), emit)
	})
	p.exact = true
	return p
}
