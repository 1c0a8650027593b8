package announce

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/command"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/internal/network/vip/track"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

// attachments keeps the drivers and conditions of the virtual IPs across reloads. Only the control goroutine uses it.
type attachments struct {
	loop     *control.Loop
	topology *topology.Topology
	current  map[netip.Addr]*attachment
}

// attachment is the driver and the running conditions of one address.
type attachment struct {
	config     config.ClusterAddress
	driver     *vip.Driver
	conditions track.All
	stop       context.CancelFunc
}

// attach returns the virtual IPs of a plan with their drivers and conditions, and stops all other conditions.
func (s *attachments) attach(p *plan.Plan, node string) []vip.Address {
	all, next := slices.Clone(p.VirtualIPs), make(map[netip.Addr]*attachment)
	for i, c := range p.AddressConfigs {
		a := &all[i]
		found := s.current[a.IP]
		if found != nil && control.Equal(found.config, c) {
			delete(s.current, a.IP)
		} else {
			found = s.start(c, *a, node)
		}
		next[a.IP], a.Driver = found, found.driver
		if len(found.conditions) > 0 {
			a.Conditions = found.conditions.State
		}
	}
	s.stop()
	s.current = next
	return all
}

func (s *attachments) stop() {
	for _, a := range s.current {
		a.stop()
	}
	s.current = nil
}

func (s *attachments) start(c config.ClusterAddress, a vip.Address, node string) *attachment {
	ctx, stop := context.WithCancel(s.loop.Context())
	out := &attachment{config: c, driver: newDriver(c.Driver, a, node), stop: stop}
	for _, t := range c.Track {
		condition := &track.Condition{
			Interval: time.Duration(t.Interval), Fall: t.Fall, Rise: t.Rise, Penalty: uint16(t.Penalty),
		}
		condition.Name, condition.Check = s.checkOf(t, "WEIR_ADDRESS="+a.IP.String(), "WEIR_NODE="+node)
		out.conditions = append(out.conditions, condition)
		s.loop.Go(func() { condition.Run(ctx, func(failure string) { s.logChange(a.IP, condition, failure) }) })
	}
	return out
}

func (s *attachments) checkOf(t config.AddressCondition, env ...string) (name string, _ func(context.Context) error) {
	switch {
	case t.Interface != "":
		return "interface " + t.Interface, func(context.Context) error { return track.Interface(t.Interface) }
	case t.Service != "":
		return "service " + t.Service, s.serviceCheck(t.Service)
	case t.Host != "":
		reach := func(ctx context.Context) error { return track.Host(ctx, t.Host) }
		return "host " + t.Host, withTimeout(t.Timeout, reach)
	}
	run := func(ctx context.Context) error { return command.Run(ctx, t.Command, env...) }
	return "command " + t.Command[0], withTimeout(t.Timeout, run)
}

// serviceCheck returns a check that this node can serve the services with a name, in all protocols that have one.
func (s *attachments) serviceCheck(name string) func(context.Context) error {
	services := make(map[plan.ServiceKey]*service)
	for _, key := range []plan.ServiceKey{plan.TCP.Key(name), plan.UDP.Key(name), plan.HTTP.Key(name)} {
		services[key] = newService(key)
	}
	check := func(now time.Time) error {
		err := errors.New("it does not exist, or has no servers")
		for key, one := range services {
			if one.pools = s.topology.ServingPools(one.pools[:0], key); len(one.pools) == 0 {
				continue
			}
			one.updateState(now)
			if one.state != serviceServed {
				one.recheck(false, now)
				return errors.New("it has no usable server")
			}
			one.ensureProbed(now)
			err = nil
		}
		return err
	}
	return func(ctx context.Context) (err error) {
		s.loop.Do(ctx, func() { err = check(time.Now()) })
		return err
	}
}

// logChange is safe on any goroutine.
func (s *attachments) logChange(ip netip.Addr, c *track.Condition, failure string) {
	log, prefix := s.loop.Log.With("address", ip.String()), "virtual IP "+ip.String()+": "
	if failure == "" {
		log.Info("a condition for the virtual IP is met again", "condition", c.Name)
		s.loop.Events.Info(admin.Event{Kind: "cluster", Text: prefix + "the condition on " + c.Name + " is met"})
		return
	}
	if c.Penalty > 0 {
		log.Warn("this node is less preferred for the virtual IP", "reason", failure, "penalty", c.Penalty)
	} else {
		log.Warn("this node is not eligible for the virtual IP", "reason", failure)
	}
	s.loop.Events.Warning(admin.Event{Kind: "cluster", Text: prefix + failure})
}
