package server

import (
	"cmp"
	"context"
	"net/netip"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/docker"
	"github.com/weirlb/weir/internal/provider/inventory"
)

func (s *Server) dockerPlan(p *config.DockerProvider) providerPlan {
	return providerPlan{
		name: "docker", endpoint: p.Endpoint, exact: true, config: p,
		watch: func(ctx context.Context, emit func([]provider.Item, []provider.Refusal, error)) {
			labels := provider.Joiner{Options: dockerLabels(p)}
			join := func(objects []provider.Object, err error) {
				if err != nil && objects == nil {
					emit(nil, nil, err)
					return
				}
				s.warnMissingNetworks(objects, &labels.Options)
				items, refused := labels.Join(objects)
				s.warnJoinedProjects(labels.JoinedProjects())
				emit(append([]provider.Item{}, items...), refused, err) // not nil: beside an error, that would mean that nothing is known
			}
			if reach, ok := s.containerReach(p); ok {
				s.containers.watch(ctx, s, reach, p, join)
				return
			}
			docker.Watch(ctx, dockerOptions(p), join)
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
func (s *Server) sharesContainers() bool {
	p := s.reload.current.Providers
	if p == nil || p.Docker == nil {
		return false
	}
	_, ok := s.containerReach(p.Docker)
	return ok
}

// containerReach returns how the other nodes of the cluster reach containers of this one. It is not ok if they are not to.
func (s *Server) containerReach(p *config.DockerProvider) (r inventory.Reach, ok bool) {
	c := s.options.Config.Cluster // changes of it need a restart
	if c == nil || !p.Share {
		return r, false
	}
	r = inventory.Reach{Node: cmp.Or(c.Node, hostName()), Networks: p.SharedNetworks}
	text := cmp.Or(c.Advertise, c.Bind)
	if full, err := netip.ParseAddrPort(text); err == nil {
		r.Addr = full.Addr().Unmap()
	} else if addr, err := netip.ParseAddr(text); err == nil {
		r.Addr = addr.Unmap()
	}
	return r, r.Addr.IsValid()
}

// warnJoinedProjects logs once which Compose projects share a service. Only the provider's goroutine calls it.
func (s *Server) warnJoinedProjects(joined map[string][]string) {
	for _, service := range sortedKeys(joined) {
		projects := strings.Join(joined[service], ", ")
		if s.containers.warned[service] == projects {
			continue
		}
		s.containers.warned[service] = projects
		s.log.Warn("several Compose projects define one service, and each gets the requests of the others; if that is a mistake, rename the service in the labels of one",
			"service", service, "projects", projects)
	}
}

// warnMissingNetworks logs once which containers are not on the network that their labels name. Only the provider's goroutine calls it.
func (s *Server) warnMissingNetworks(objects []provider.Object, options *provider.Options) {
	for i := range objects {
		o := &objects[i]
		name := o.MissingNetwork()
		if name == "" || s.containers.warned["network of "+o.Base] == name || !options.Uses(o) {
			continue
		}
		s.containers.warned["network of "+o.Base] = name
		s.log.Warn("a container is not connected to the network that its labels name, and is reached on another one; Compose puts the project before names of networks",
			"container", containerName(*o), "network", name, "used", o.Networks[0].Name)
	}
}
