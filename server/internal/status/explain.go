package status

import (
	"errors"
	"slices"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// Explain returns the routes that a request would take under the active configuration.
func (r *Reader) Explain(q admin.Question) ([]admin.Explanation, error) {
	v := r.topology.View()
	if v.Engine == nil {
		return nil, errors.New("weir is still starting")
	}
	routes, err := v.Plan.Explain(plan.Question(q), rule.Hide)
	if err != nil {
		return nil, err
	}
	all := make([]admin.Explanation, len(routes))
	for i, route := range routes {
		e := admin.Explanation{
			Entrypoint: route.Entrypoint, Host: route.Host, Path: route.Path, Router: route.Router,
			Service: route.Service, Middlewares: route.Middlewares, Below: route.Below, Why: route.Why,
			Verdicts: make([]admin.Verdict, len(route.Verdicts)),
		}
		for j, verdict := range route.Verdicts {
			e.Verdicts[j] = admin.Verdict(verdict)
		}
		if route.Service != "" {
			e.Services = appendService(nil, v, route.Service)
			for _, s := range e.Services {
				markFailing(e.Services, r.ServiceTraffic(s.Name))
			}
		}
		all[i] = e
	}
	return all, nil
}

// appendService appends an HTTP service and the services nested in it, each once.
func appendService(all []admin.ExplainedService, v *topology.View, name string) []admin.ExplainedService {
	if slices.ContainsFunc(all, func(s admin.ExplainedService) bool { return s.Name == name }) {
		return all
	}
	service, key := v.Plan.HTTP.Services[name], plan.HTTP.Key(name)
	out := admin.ExplainedService{Name: name, Kind: service.Kind(), Services: service.Children()}
	if pool := v.Pools[key]; pool != nil {
		out.State, out.Reason = poolCondition(new(pool.Stats()), new(Totals))
	}
	for _, b := range v.Backends {
		if b.Service != key {
			continue
		}
		status := b.Backend.Status()
		server := admin.ExplainedServer{
			Address: upstream.Show(b.Backend.Addr()), Name: status.Name, Health: status.Health.String(),
			Weight: status.Weight,
		}
		server.State, server.Reason = backendCondition(b, &status, new(Totals))
		out.Servers = append(out.Servers, server)
	}
	all = append(all, out)
	for _, child := range out.Services {
		all = appendService(all, v, child)
	}
	return all
}

// markFailing marks the services that have usable servers, but whose recent requests have failed.
func markFailing(services []admin.ExplainedService, traffic *admin.TrafficReport) {
	for _, t := range traffic.Services {
		if t.State != "failing" || t.Protocol != string(plan.HTTP) {
			continue
		}
		for i, s := range services {
			if s.Name == t.Service && (s.State == "ok" || s.State == "degraded") {
				services[i].State, services[i].Reason = t.State, t.Reason+`; see "weir errors"`
			}
		}
	}
}
