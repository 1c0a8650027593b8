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
	compare(&c, "middleware", from.Middlewares, to.Middlewares)
	compare(&c, "service", from.Services, to.Services)
	for _, key := range union(from.Services, to.Services) {
		name, _ := SplitKey(key)
		compare(&c, "backend", backendsOf(name, from.Services[key].Pool), backendsOf(name, to.Services[key].Pool))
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
		old, was := from[name]
		now, is := to[name]
		switch what := displayName(noun, name); {
		case !was:
			c.Added = append(c.Added, what)
		case !is:
			c.Removed = append(c.Removed, what)
		case !control.Same(old, now):
			c.Changed = append(c.Changed, what)
		}
	}
}

// displayName returns the name of something with its type and, for UDP, its protocol.
func displayName(noun, key string) string {
	switch name, protocol := SplitKey(key); protocol {
	case "udp":
		return "udp " + noun + " " + name
	case "tcp":
		return noun + " " + name
	}
	return noun + " " + key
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
