package docker

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/moby/moby/api/types/events"
	moby "github.com/moby/moby/client"

	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/provider"
)

const (
	// The daemon sends events for services but not for tasks, so tasks are polled frequently after each event.
	fastPollInterval = time.Second
	fastPollPeriod   = 30 * time.Second
)

// FollowSwarm calls emit with the tasks of all Swarm services, at once and after each change, until ctx ends. The
// daemon must be a manager. every is the polling interval. With Options.Once, it returns after the first list.
func FollowSwarm(ctx context.Context, o Options, every time.Duration, emit func([]provider.Object, error)) {
	if o.Once {
		every = 0
	}
	var healthy bool // the last result was not an error
	provider.Follow(ctx, provider.Schedule{Every: every, Wait: o.waitToReconnect}, func() (provider.System, error) {
		c, err := connect(ctx, o)
		if err != nil {
			return nil, err
		}
		return &swarm{client: c, every: every}, nil
	}, func(all []provider.Object, err error) {
		// Socket proxies close idle streams. That is a failure only if reconnecting fails too.
		if err != errEnded || !healthy {
			emit(all, err)
		}
		healthy = err == nil
	})
}

type swarm struct {
	*client
	every    time.Duration // interval of full lists
	changed  changed       // services
	pollFast atomic.Bool   // even without recent events

	listed     time.Time             // when the last full list began; zero if it had faults
	own        map[string]bool       // see cluster.own; from the last full list
	converging []string              // see cluster.converging
	objects    provider.ServiceCache // by service ID
}

func (s *swarm) Close() { s.close() }

// swarmEvents selects the events after which tasks may change. Container events come only from the manager's node.
var swarmEvents = moby.Filters{}.Add("type", "service", "node", "container").
	Add("event", "create", "update", "remove", "start", "kill", "die", "health_status")

// Watch signals each event, and then keeps signaling periodically for a while.
func (s *swarm) Watch(ctx context.Context) (<-chan error, error) {
	if s.options.Once {
		return nil, nil
	}
	stream, err := s.subscribe(ctx, swarmEvents, func(e events.Message) { s.changed.add(serviceOf(e), time.Now()) })
	if err != nil {
		return nil, err
	}
	changed := make(chan error, 1)
	go panics.Guard(ctx, func() { s.notify(ctx, stream, changed) })()
	return changed, nil
}

func (s *swarm) notify(ctx context.Context, stream *subscription, changed chan<- error) {
	often := time.NewTicker(fastPollInterval)
	defer often.Stop()
	last := time.Now() // time of the last event; an update may already be in progress
	for {
		select {
		case _, more := <-stream.signal:
			if !more {
				select {
				case changed <- stream.err:
				case <-ctx.Done():
				}
				return
			}
			last = time.Now()
		case <-often.C:
			if time.Since(last) > fastPollPeriod && !s.pollFast.Load() {
				continue
			}
		case <-ctx.Done():
			return
		}
		select {
		case changed <- nil:
		default: // a signal is already pending
		}
	}
}

// List reads only the services with recent events, if that is possible.
func (s *swarm) List(ctx context.Context) ([]provider.Object, error) {
	began := time.Now()
	ids := s.changed.recent(began, fastPollPeriod)
	if all, ok := s.listChanged(ctx, ids); ok {
		s.pollFast.Store(true) // until a full list, from which the polling interval must count
		return all, nil
	}
	c, err := s.readCluster(ctx)
	if err != nil {
		return nil, err
	}
	// Containers only show which networks weir is in, so a socket proxy need not allow the list.
	if c.containers, err = s.list(ctx); err != nil && !refused(err) {
		return nil, err
	}
	c.own = c.networksOf(s.identity)
	found, faults := c.objects(), c.faults()
	s.listed, s.own, s.converging = began, c.own, c.converging()
	if len(faults) > 0 {
		s.listed = time.Time{}
	}
	s.pollFast.Store(len(s.converging) > 0)
	for _, id := range ids {
		if found[id] == nil {
			s.changed.remove(id) // the daemon rejects a filter with a removed service
		}
	}
	return append(slices.Clip(s.objects.Set(found)), faults...), nil
}

// readCluster reads everything but the containers. If ids is not empty, it reads only these services and their tasks.
func (s *swarm) readCluster(ctx context.Context, ids ...string) (c cluster, err error) {
	c.own = s.own
	var services moby.ServiceListOptions
	running := moby.TaskListOptions{Filters: moby.Filters{}.Add("desired-state", "running")}
	if len(ids) > 0 {
		services.Filters, running.Filters = moby.Filters{}.Add("id", ids...), running.Filters.Add("service", ids...)
	}
	// Tasks come first. Otherwise a service that is removed between the two lists would keep its routes without servers.
	if c.tasks, err = readList[task](ctx, s.client, &s.api.TaskList, running); err != nil {
		return c, err
	}
	if c.services, err = readList[service](ctx, s.client, &s.api.ServiceList, services); err != nil {
		return c, err
	}
	if c.nodes, err = readList[node](ctx, s.client, &s.api.NodeList, moby.NodeListOptions{}); err != nil {
		return c, err
	}
	c.networks, err = readList[network](ctx, s.client, &s.api.NetworkList, moby.NetworkListOptions{})
	return c, err
}

// cluster is the state of a Swarm, as a manager reports it.
type cluster struct {
	services   []service
	tasks      []task // tasks whose desired state is running
	nodes      []node
	networks   []network
	containers []container     // on the manager's node
	own        map[string]bool // names of the networks that this process is connected to
}

type service struct {
	entry
	CreatedAt time.Time
	Spec      struct {
		Name   string
		Labels map[string]string
	}
	Endpoint struct {
		Ports      []publishedPort
		VirtualIPs []struct{ NetworkID, Addr string }
	}
	UpdateStatus struct{ State string }
}

type publishedPort struct {
	Protocol                  string
	TargetPort, PublishedPort uint16
	PublishMode               string // "ingress" for every node, "host" for the task's node
}

type task struct {
	entry
	ServiceID, NodeID string
	DesiredState      string
	Status            struct {
		State           string
		ContainerStatus struct{ ContainerID string }
		PortStatus      struct{ Ports []publishedPort }
	}
	NetworksAttachments []struct {
		Network struct {
			Spec struct {
				Name    string
				Ingress bool
			}
		}
		Addresses []string // in CIDR notation
	}
}

type node struct {
	entry
	Status        struct{ Addr string }
	ManagerStatus struct{ Addr string } // with a port
}

type network struct {
	entry
	Name    string
	Ingress bool
}

// networksOf returns the networks of a process that runs in a container on the manager's node, or as a task anywhere.
func (c cluster) networksOf(id *identity) map[string]bool {
	names := id.find(c.containers).networkSource(indexByID(c.containers)).networkNames()
	for _, t := range c.tasks {
		if id.is(t.Status.ContainerStatus.ContainerID) {
			for _, a := range t.NetworksAttachments {
				names[a.Network.Spec.Name] = true
			}
		}
	}
	return names
}

// faults returns an object for each entry that could not be decoded.
func (c cluster) faults() (all []provider.Object) {
	add := func(e entry, kind, name string) {
		if e.fault != "" {
			all = append(all, e.report(kind, name))
		}
	}
	for _, s := range c.services {
		add(s.entry, "service", s.Spec.Name)
	}
	for _, t := range c.tasks {
		add(t.entry, "task", "")
	}
	for _, n := range c.nodes {
		add(n.entry, "node", "")
	}
	for _, n := range c.networks {
		add(n.entry, "network", n.Name)
	}
	for _, k := range c.containers {
		add(k.entry, "container", k.name())
	}
	return all
}

// objects converts the running tasks, by service ID. A service without any becomes an object that is not ready.
func (c cluster) objects() map[string][]provider.Object {
	all := make(map[string][]provider.Object, len(c.services))
	running := make(map[string][]*task) // by service
	for i := range c.tasks {
		if t := &c.tasks[i]; t.fault == "" && t.DesiredState == "running" && t.Status.State == "running" {
			running[t.ServiceID] = append(running[t.ServiceID], t)
		}
	}
	for i := range c.services {
		s := &c.services[i]
		if s.fault != "" {
			continue
		}
		tasks := running[s.ID]
		if virtual := c.virtual(s); len(virtual) > 0 {
			o := s.object()
			o.Ready, o.Waiting, o.Networks = len(tasks) > 0, "no task runs", virtual
			all[s.ID] = append(all[s.ID], o)
			continue
		}
		for _, t := range tasks {
			all[s.ID] = append(all[s.ID], c.object(s, t))
		}
		if len(tasks) == 0 {
			all[s.ID] = append(all[s.ID], s.object())
		}
	}
	return all
}

func (s service) updating() bool {
	return slices.Contains([]string{"updating", "rollback_started"}, s.UpdateStatus.State)
}

// starting reports whether a task is about to run. A pending task is not, because it may wait for a node forever.
func (t task) starting() bool {
	return slices.Contains([]string{"assigned", "accepted", "preparing", "ready", "starting"}, t.Status.State)
}

// object returns a service without addresses.
func (s *service) object() provider.Object {
	name := s.Spec.Name
	return provider.Object{
		Name: "service " + name, Base: provider.Normalized(name), Labels: s.labels(), Created: s.CreatedAt,
	}
}

// labels returns the service's labels, with swarm.network copied to docker.network.
func (s *service) labels() map[string]string {
	labels := maps.Clone(s.Spec.Labels)
	for name, value := range s.Spec.Labels {
		if prefix, key, _ := strings.Cut(name, "."); strings.EqualFold(key, "swarm.network") {
			labels[prefix+".docker.network"] = value
		}
	}
	return labels
}

// virtual returns a service's virtual IPs if the label lbswarm is set. The endpoint mode dnsrr has none.
func (c cluster) virtual(s *service) (all []provider.Network) {
	asks := false
	for name, value := range s.Spec.Labels {
		_, key, _ := strings.Cut(name, ".")
		on, _ := strconv.ParseBool(value)
		asks = asks || (on && (strings.EqualFold(key, "swarm.lbswarm") || strings.EqualFold(key, "docker.lbswarm")))
	}
	for _, v := range s.Endpoint.VirtualIPs {
		i := slices.IndexFunc(c.networks, func(n network) bool { return n.ID == v.NetworkID && !n.Ingress })
		if prefix, err := netip.ParsePrefix(v.Addr); err == nil && i >= 0 && asks {
			all = append(all, provider.Network{Name: c.networks[i].Name, Addr: prefix.Addr()})
		}
	}
	sortNetworks(all, c.own)
	return all
}

func (c cluster) object(s *service, t *task) provider.Object {
	o := s.object()
	o.Name += fmt.Sprintf(" (task %.12s)", t.ID)
	o.Ready = true
	host := c.host(t.NodeID)
	for _, a := range t.NetworksAttachments {
		name := a.Network.Spec.Name
		if name == "host" {
			o.Networks = append(o.Networks, provider.Network{Name: name, Addr: host})
		}
		if a.Network.Spec.Ingress { // only the nodes themselves can reach the ingress network
			continue
		}
		for _, text := range a.Addresses {
			if prefix, err := netip.ParsePrefix(text); err == nil {
				o.Networks = append(o.Networks, provider.Network{Name: name, Addr: prefix.Addr()})
				break
			}
		}
	}
	sortNetworks(o.Networks, c.own)
	for _, p := range slices.Concat(s.Endpoint.Ports, t.Status.PortStatus.Ports) {
		if p.PublishedPort != 0 {
			published := netip.AddrPortFrom(host, p.PublishedPort)
			o.Ports = append(o.Ports, provider.Port{Number: p.TargetPort, UDP: p.Protocol == "udp", Host: published})
		}
	}
	return o
}

// host returns the address of a node. Some managers report 0.0.0.0, and have the real address in their manager status.
func (c cluster) host(id string) netip.Addr {
	for _, n := range c.nodes {
		if n.ID != id {
			continue
		}
		if addr, err := netip.ParseAddr(n.Status.Addr); err == nil && !addr.IsUnspecified() {
			return addr
		}
		addr, _ := netip.ParseAddrPort(n.ManagerStatus.Addr)
		return addr.Addr()
	}
	return netip.Addr{}
}
