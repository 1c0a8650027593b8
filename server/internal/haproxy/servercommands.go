package haproxy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// operatorName appears in the list of overrides and in the events.
const operatorName = topology.SocketAuthor

// onServer adapts a command whose first argument names a server. run gets the other arguments.
func onServer(run func(s *session, target *server, args []string) error) func(*session, []string) error {
	return func(s *session, args []string) error {
		name, _, ok := strings.Cut(args[0], "/")
		if !ok {
			return errNoPath
		}
		_, backends := s.read()
		i := slices.IndexFunc(backends, func(b *backend) bool { return b.name == name })
		if i < 0 {
			return errNoBackend
		}
		for _, target := range backends[i].servers {
			if target.path == args[0] {
				return run(s, target, args[1:])
			}
		}
		return errNoServer
	}
}

// override applies an override to all addresses of a server.
func (s *session) override(target *server, o admin.Order) error {
	var result error = errNoServer
	for _, b := range target.addresses {
		o.Service, o.Protocol = b.Service, b.Protocol
		o.Backend, o.By = b.Address, cmp.Or(o.By, operatorName)
		switch _, err := s.api.Override(s.ctx, o); {
		case err == nil:
			result = nil
		case !errors.Is(err, admin.ErrNoSuch): // a former address is listed while it has connections
			return err
		}
	}
	return result
}

const errActiveServer = refusal("The backend uses one server at a time, so this would close the server's sessions. " +
	"To switch servers anyway, use 'disable server'.")

// switchEndsSessions reports whether a server is the active one of its service, and may have sessions on any node.
// HAProxy keeps the sessions of a drained server, but weir closes them before it uses a standby.
func (s *session) switchEndsSessions(target *server) bool {
	p, own := s.api.View().Plan, target.addresses[0]
	uncounted := p.Start.Cluster != nil || p.UncountedServices()[plan.Protocol(own.Protocol).Key(own.Service)]
	inUse := func(b *admin.Backend) bool { return !b.Standby && !b.Draining && (b.Active > 0 || uncounted) }
	isStandby := func(b admin.Backend) bool { return b.Standby && b.Service == own.Service && b.Protocol == own.Protocol }
	return slices.ContainsFunc(target.addresses, inUse) &&
		slices.ContainsFunc(s.api.State(admin.Backends).Backends, isStandby)
}

func setState(state string) func(*session, []string) error {
	return onServer(func(s *session, target *server, _ []string) error {
		if state == "drain" && s.switchEndsSessions(target) {
			return errActiveServer
		}
		if err := s.applyState(target, state); err != nil {
			return err
		}
		s.setMaintenance(target.path, state == "maint")
		b, view := target.addresses[0], s.api.View()
		pool := view.Plan.Pool(plan.Protocol(b.Protocol).Key(b.Service))
		switch {
		case state == "maint" && pool != nil && pool.Options.CloseOnDown:
			return s.closeConnections(target, nil)
		case state == "ready" && b.Weight == 0 && configuredWeight(view, b) == 0:
			return refusal("The server gets no clients, because its configured weight is 0. Use 'set weight'.")
		}
		return nil
	})
}

func (s *session) getWeight(target *server, _ []string) error {
	b := target.addresses[0]
	fmt.Fprintf(s.out, "%d (initial %d)\n", b.Weight, configuredWeight(s.api.View(), b))
	return nil
}

func (s *session) setWeight(target *server, args []string) error {
	digits, relative := strings.CutSuffix(args[0], "%")
	n, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return refusal("Require <weight> or <weight%>.")
	}
	weight, configured := int(n), configuredWeight(s.api.View(), target.addresses[0])
	if relative {
		weight = min(configured*weight/100, upstream.MaxWeight)
	}
	if weight == 0 && s.switchEndsSessions(target) {
		return errActiveServer
	}
	return s.overrideWeight(target, weight)
}

func (s *session) overrideWeight(target *server, weight int) error {
	if weight == configuredWeight(s.api.View(), target.addresses[0]) {
		return s.override(target, admin.Order{ResetWeight: true})
	}
	return s.override(target, admin.Order{Weight: &weight})
}

// configuredWeight returns the weight that a server has without overrides.
func configuredWeight(v *topology.View, b *admin.Backend) int {
	key := plan.Protocol(b.Protocol).Key(b.Service)
	var endpoints []upstream.Endpoint
	if pool := v.Plan.Pool(key); pool != nil {
		endpoints = append(endpoints, pool.Endpoints...)
	}
	for _, source := range v.Sources {
		if source.Key == key {
			endpoints = append(endpoints, source.Endpoints...)
		}
	}
	for _, e := range endpoints {
		if upstream.Show(e.Addr) == b.Address {
			return e.Weight
		}
	}
	return b.Weight
}

func (s *session) closeConnections(target *server, _ []string) error {
	for _, b := range target.addresses {
		filter := admin.ConnectionFilter{Service: b.Service, Protocol: b.Protocol, Backend: b.Address}
		if _, err := s.api.Close(admin.CloseConnections{ConnectionFilter: filter, By: operatorName}); err != nil {
			return err
		}
	}
	return nil
}
