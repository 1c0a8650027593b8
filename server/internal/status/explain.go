package status

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

// Explain returns the routes that a request would take under the active configuration.
func (r *Reader) Explain(q admin.Question) ([]admin.Explanation, error) {
	v := r.topology.View()
	if v.Engine == nil {
		return nil, errors.New("weir is still starting")
	}
	explain := explainConnection
	if strings.HasPrefix(q.URL.Scheme, "http") {
		explain = explainRequest
	}
	all, err := explain(v, q)
	for i, e := range all {
		if e.Protocol == "" {
			all[i].RefusedBy, all[i].NotEvaluated = v.Plan.ScreenRequest(e.Middlewares, q.Client)
		} else {
			all[i].RefusedBy, all[i].NotEvaluated = v.Plan.Screen(plan.Protocol(e.Protocol), e.Middlewares, q.Client)
		}
		if e.Service != "" {
			protocol := cmp.Or(plan.Protocol(e.Protocol), plan.HTTP)
			all[i].Services = r.appendService(nil, v, protocol.Key(e.Service))
			for j, s := range all[i].Services {
				explainChoice(&all[i].Services[j], v, protocol.Key(s.Name), &e, q.Client)
			}
		}
	}
	return all, err
}

// explainRequest routes an HTTP request, unless a TCP router takes its connection.
func explainRequest(v *topology.View, q admin.Question) ([]admin.Explanation, error) {
	taken, _ := explainConnection(v, q) // the URL's port need not be an entrypoint's
	taken = slices.DeleteFunc(taken, func(e admin.Explanation) bool { return e.Router == "" })
	routes, err := v.Plan.Explain(plan.Question(q), rule.Hide)
	if err != nil && len(taken) > 0 {
		return taken, nil
	}
	if err != nil {
		return nil, err
	}
	all := make([]admin.Explanation, len(routes))
	for i, route := range routes {
		taken = slices.DeleteFunc(taken, func(e admin.Explanation) bool { return e.Entrypoint == route.Entrypoint })
		all[i] = explainAt(v, route.Entrypoint, clientOf(q))
		if all[i].Router != "" {
			continue
		}
		e := admin.Explanation{
			Entrypoint: route.Entrypoint, Host: route.Host, Path: route.Path, Router: route.Router,
			Service: route.Service, Middlewares: route.Middlewares, Below: route.Below, Why: route.Why,
			Verdicts: make([]admin.Verdict, len(route.Verdicts)),
		}
		for j, verdict := range route.Verdicts {
			e.Verdicts[j] = admin.Verdict(verdict)
		}
		all[i] = e
	}
	return append(taken, all...), nil
}

// appendService appends a service and the services nested in it, each once.
func (r *Reader) appendService(all []admin.ExplainedService, v *topology.View,
	key plan.ServiceKey) []admin.ExplainedService {
	if slices.ContainsFunc(all, func(s admin.ExplainedService) bool { return s.Name == key.Name }) {
		return all
	}
	out := admin.ExplainedService{Name: key.Name}
	if key.Protocol == plan.HTTP {
		service := v.Plan.HTTP.Services[key.Name]
		out.Kind, out.Services = service.Kind(), service.Children()
	} else {
		service := l4ServiceState(v, key, Totals{}, 0)
		out.Kind, out.Services = service.Kind, service.Services
	}
	traffic := r.ServiceTraffic(key.Name)
	for _, s := range traffic.Services {
		if s.Protocol == string(key.Protocol) && v.Pools[key] != nil {
			out.State, out.Reason = s.State, s.Reason
		}
	}
	if out.State == "failing" {
		out.Reason += `; see "weir errors"`
	}
	for _, b := range traffic.Backends {
		if b.Protocol == string(key.Protocol) {
			out.Servers = append(out.Servers, admin.ExplainedServer{
				Address: b.Address, Name: b.Name, State: b.State, Reason: b.Reason, Health: b.Health, Weight: b.Weight,
				Backup: b.Backup,
			})
		}
	}
	all = append(all, out)
	for _, child := range out.Services {
		all = r.appendService(all, v, key.Protocol.Key(child))
	}
	return all
}
