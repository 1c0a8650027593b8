package plan

import (
	"fmt"
	"log/slog"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// Changes are the names of what differs between two plans, such as "service orders".
type Changes struct{ Added, Changed, Removed Names }

type Names []string

// LogValue returns the first names, and how many more there are: a cluster may define thousands of routers at once.
func (n Names) LogValue() slog.Value {
	const most = 50
	if len(n) <= most {
		return slog.AnyValue([]string(n))
	}
	return slog.AnyValue(append([]string(n[:most:most]), fmt.Sprintf("%d more", len(n)-most)))
}

// ChangesOf lists what a reload has changed, for the log.
func ChangesOf(from, to *Plan) Changes {
	var c Changes
	compare(&c, "entrypoint", from.Entrypoints, to.Entrypoints)
	compare(&c, "router", from.Routers, to.Routers)
	compare(&c, "udp router", from.UDPRouters, to.UDPRouters)
	compareByKey(&c, "middleware", from.Middlewares, to.Middlewares)
	compareByKey(&c, "service", from.Services, to.Services)
	for _, key := range keyUnion(from.Services, to.Services) {
		compare(&c, "backend", backendsOf(key.Name, from.Services[key].Pool), backendsOf(key.Name, to.Services[key].Pool))
	}
	compare(&c, "http router", from.HTTP.Routers, to.HTTP.Routers)
	compare(&c, "http middleware", from.HTTP.Middlewares, to.HTTP.Middlewares)
	compare(&c, "http service", from.HTTP.Services, to.HTTP.Services)
	for _, name := range union(from.HTTP.Services, to.HTTP.Services) {
		compare(&c, "backend", backendsOf(name, from.HTTP.Services[name].Pool), backendsOf(name, to.HTTP.Services[name].Pool))
	}
	compare(&c, "resolver", from.Resolvers, to.Resolvers)
	if !control.Same(from.Certificates, to.Certificates) {
		c.Changed = append(c.Changed, "certificates")
	}
	if !control.Same(from.TLS, to.TLS) {
		c.Changed = append(c.Changed, "tls options")
	}
	if !control.Same(from.AccessLog, to.AccessLog) {
		c.Changed = append(c.Changed, "access log")
	}
	if !control.Same(from.Access, to.Access) {
		c.Changed = append(c.Changed, "access to the admin endpoint")
	}
	if from.Log != to.Log {
		c.Changed = append(c.Changed, "log")
	}
	return c
}

func compare[V any](c *Changes, noun string, from, to map[string]V) {
	for _, name := range union(from, to) {
		compareEntry(c, noun+" "+name, name, from, to)
	}
}

// compareByKey is compare for a map that TCP and UDP share.
func compareByKey[V any](c *Changes, noun string, from, to map[ServiceKey]V) {
	for _, key := range keyUnion(from, to) {
		what := noun + " " + key.Name
		if key.Protocol == UDP {
			what = "udp " + what
		}
		compareEntry(c, what, key, from, to)
	}
}

func compareEntry[K comparable, V any](c *Changes, what string, key K, from, to map[K]V) {
	old, was := from[key]
	switch now, is := to[key]; {
	case !was:
		c.Added = append(c.Added, what)
	case !is:
		c.Removed = append(c.Removed, what)
	case !control.Same(old, now):
		c.Changed = append(c.Changed, what)
	}
}

// backendsOf returns the weights of a pool's listed backends, by their names in the log. pool may be nil.
func backendsOf(service string, pool *Pool) map[string]int {
	out := make(map[string]int)
	if pool != nil {
		for _, e := range pool.Endpoints {
			out[upstream.Key{Service: service, Addr: e.Addr}.String()] = e.Weight
		}
	}
	return out
}
