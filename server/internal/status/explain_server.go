package status

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/problem"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/server/internal/verdict"
	"github.com/weirlb/weir/upstream"
)

// maxExplained limits the servers of one explanation.
const maxExplained = 100

// AddressExplainer is a Reporter that has addresses of its own.
type AddressExplainer interface {
	// ExplainAddress is called on any goroutine except the control goroutine.
	ExplainAddress(name string) []admin.ExplainedAddress
}

// ExplainAddress explains the virtual IPs and servers with an address or a name, or the servers of a service.
func (r *Reader) ExplainAddress(name string) (all []admin.ExplainedAddress) {
	for _, part := range r.reporters {
		if explainer, ok := part.(AddressExplainer); ok {
			all = append(all, explainer.ExplainAddress(name)...)
		}
	}
	v := r.topology.View()
	nested := make(map[plan.ServiceKey]bool)
	for _, protocol := range []plan.Protocol{plan.TCP, plan.UDP, plan.HTTP} {
		for key := range v.Plan.Reachable(protocol.Key(name)) {
			nested[key] = true
		}
	}
	findings := sync.OnceValue(r.Findings)
	var service serviceReport
	for _, b := range v.Backends {
		e := b.Backend.Endpoint()
		names := []string{upstream.Show(e.Addr), e.Addr.Addr().String(), e.Name, e.ServerName(), b.Service.Name}
		if (!slices.Contains(names, name) && !nested[b.Service]) || len(all) == maxExplained {
			continue
		}
		if service.key != b.Service {
			service = r.reportService(b.Service)
		}
		out := service.explain(v, b)
		out.Evidence = append(out.Evidence, describeProblems(findings().Problems, b.Service, out.Address)...)
		all = append(all, out)
	}
	return all
}

// describeProblems returns the problems of a service's server, except for server-down, which its state describes.
func describeProblems(all []admin.Finding, service plan.ServiceKey, address string) (texts []string) {
	for _, f := range all {
		applies := len(f.Services) == 0 || slices.Contains(f.Services, affected(service))
		if applies && f.Object == "server "+address && f.Code != problem.ServerDown.Code {
			texts = append(texts, fmt.Sprintf("problem %s: %s (hint: %s)", f.Code, f.Reason, f.Hint))
		}
	}
	return texts
}

// serviceReport is what the other views show about the servers of a service.
type serviceReport struct {
	key     plan.ServiceKey
	state   admin.State
	traffic *admin.TrafficReport
}

func (r *Reader) reportService(key plan.ServiceKey) serviceReport {
	s := serviceReport{key: key, traffic: r.ServiceTraffic(key.Name)}
	s.state = admin.State{Now: time.Now(), Ended: map[string]uint64{}}
	r.Fill(&s.state, admin.Backends, admin.Filter{Service: key.Name, Protocol: string(key.Protocol), NoCounters: true})
	return s
}

func (s *serviceReport) explain(v *topology.View, b topology.BackendView) admin.ExplainedAddress {
	status := b.Backend.Status()
	evidence := b.Evidence(&status)
	out := admin.ExplainedAddress{
		Kind: "server", Address: upstream.Show(status.Addr), Name: status.Name, Service: s.key.Name,
		Protocol: string(s.key.Protocol), Change: whatChanges(v, b, &evidence),
	}
	if pool := v.Pools[b.Service]; pool != nil && pool.Stats().Hold != nil {
		release := fmt.Sprintf(`run "weir release %s", or wait until the hold ends`, s.key.Name)
		if backup, _ := b.IsBackup(); backup || evidence.State() != verdict.Up {
			release += "; then " + out.Change
		}
		out.Change = release
	}
	note := func(format string, args ...any) { out.Evidence = append(out.Evidence, fmt.Sprintf(format, args...)) }
	note("%s", describeShare(v, b))
	note("%s", describeCheck(&evidence, s.state.Now))
	for _, t := range s.traffic.Backends {
		if t.Address == out.Address && t.Protocol == out.Protocol {
			out.State, out.Reason = stateWord(&t), t.Reason
			note("%d open now, %d opened by this process; weight %d, priority %d",
				t.Active, t.Connections, t.Weight, status.Priority)
		}
	}
	if limit := int64(status.MaxConnections); limit > 0 && b.Backend.Active() >= limit {
		note("it has reached its maxConnections of %d", limit)
	}
	for _, other := range s.state.Backends {
		if other.Address != out.Address || other.Protocol != out.Protocol {
			continue
		}
		if left := other.SlowStartUntil.Sub(s.state.Now); left > 0 && isRamping(v, b) {
			note("it is in slow start, and gets its full weight in %v", left.Round(time.Second))
		}
		if other.Reason != "" && !other.OtherRole {
			note("in the cluster: %s", other.Reason)
			out.Evidence = append(out.Evidence, other.Votes...)
		}
	}
	for _, key := range plan.SortedKeys(v.Plan.Services) {
		if f := v.Plan.Services[key].Failover; f != nil && key.Protocol.Key(f.Fallback) == s.key {
			note("its service is the fallback of %s, which prefers %s", key.Name, f.Service)
		}
	}
	return out
}

// stateWord returns the state as a terminal and the dashboard show it.
func stateWord(t *admin.BackendTraffic) string {
	switch {
	case t.State == "up" && t.Backup:
		return "backup"
	case t.State == "standby" && t.Role == "primary":
		return "unused"
	}
	return t.State
}

// isRamping reports whether a slow start can affect a server's share. Hashing strategies ignore it.
func isRamping(v *topology.View, b topology.BackendView) bool {
	pool := v.Pools[b.Service]
	isServer := func(w upstream.WeightedBackend) bool { return w.Backend == b.Backend }
	return pool != nil && !pool.Options().Strategy.Hashes() && slices.ContainsFunc(pool.InUse(), isServer)
}

// describeShare says how many of its service's new clients a server gets.
func describeShare(v *topology.View, b topology.BackendView) string {
	pool := v.Pools[b.Service]
	if pool == nil {
		return "it gets no new clients"
	}
	var own, total int
	for _, w := range pool.InUse() {
		total += w.Weight
		if w.Backend == b.Backend {
			own = w.Weight
		}
	}
	o := pool.Options()
	switch {
	case own > 0:
		return fmt.Sprintf("it has %.3g%% of the weight in use; the strategy is %s",
			100*float64(own)/float64(total), cmp.Or(o.Strategy, upstream.WRR))
	case pool.Held():
		return "it gets no new clients, because its service is held"
	case o.Zones != nil && o.Zones.Local != "" && b.Zone() != o.Zones.Local:
		return "it gets no new clients; this node prefers the zone " + o.Zones.Local
	}
	return "it gets no new clients"
}

func describeCheck(s *verdict.Server, now time.Time) string {
	p := &s.Probe
	age := now.Sub(p.At).Round(100 * time.Millisecond)
	switch {
	case !s.Checked:
		return "it has no health check"
	case p.At.IsZero():
		return "its first health check has not finished"
	case p.Standby:
		return fmt.Sprintf("its health check found it healthy %v ago, in the role %s", age, p.Role)
	case p.Err != nil:
		return fmt.Sprintf("its health check failed %v ago (%d in a row): %v", age, p.Streak, p.Err)
	}
	return fmt.Sprintf("its health check passed %v ago (%d in a row)", age, p.Streak)
}

// whatChanges says what would end the state of a server.
func whatChanges(v *topology.View, b topology.BackendView, s *verdict.Server) string {
	target := b.Service.Name + " " + upstream.Show(s.Status.Addr)
	backup, inUse := b.IsBackup()
	switch s.State() {
	case verdict.OtherRole:
		return "it gets clients when the database gives it the role " + wantedRole(v, b.Service)
	case verdict.Down, verdict.Silent:
		if s.Probe.Conflict || hasOtherData(&s.Probe) {
			return `resolve the conflict that "weir status" describes`
		}
		return describeReturn(v, b)
	case verdict.Unlisted:
		return "it returns when DNS lists it again"
	case verdict.Removed:
		return "it returns when the configuration or its discovery source lists it again"
	case verdict.Ejected:
		if b.Service.Protocol == plan.UDP {
			return "it returns when the ejection ends; " + udpServerHint
		}
		return `it returns when the ejection ends; "weir errors" shows the failures`
	case verdict.Drained:
		if s.Checked && drainedByAgent(b, &s.Status) {
			return "it returns when its agent ends the drain"
		}
		return fmt.Sprintf(`run "weir undrain %s"; "weir overrides" shows whether the whole service is drained`, target)
	case verdict.Unused:
		return fmt.Sprintf(`give it a weight, as with "weir weight %s 1"`, target)
	case verdict.Unchecked:
		return "it gets clients when it passes its first health check"
	case verdict.Standby:
		return fmt.Sprintf(`it takes over when the active server fails; "weir primary %s" switches now, `+
			"and closes the open sessions", target)
	case verdict.LastResort:
		return "it gets its share again when that fault ends"
	}
	switch {
	case inUse:
		return "it loses its new clients when a preferred server is usable again"
	case backup:
		return "it gets clients when all preferred servers are down or drained, or when you give it their priority"
	}
	return fmt.Sprintf(`it loses its new clients when it fails, or with "weir drain %s"`, target)
}

// describeReturn says what happens when a server that is down works again.
func describeReturn(v *topology.View, b topology.BackendView) string {
	var primary netip.AddrPort
	if pool := v.Pools[b.Service]; pool != nil {
		primary = pool.Primary().Addr
	}
	switch role := wantedRole(v, b.Service); {
	case role == "replica":
		return "it returns when it passes its health checks as a replica"
	case role == "" || !primary.IsValid() || primary == b.Backend.Addr():
		return "it returns when it passes its health checks again"
	case role == "active":
		return "it becomes a standby when it passes its health checks again"
	}
	text := "the primary is " + upstream.Show(primary) + ", so it becomes a standby when it runs as a replica"
	if v.Plan.Pool(b.Service).ElectsPrimary() {
		text += "; weir fences a former primary that still accepts writes"
	}
	return text
}
