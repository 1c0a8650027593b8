// Package traefik rewrites a configuration tree from Traefik's dialect to weir's, and lists the Traefik keys that weir
// ignores or rejects.
//
// The loader calls [ChooseDefaults], [Relax], [EnabledInternals], [Convert], [ApplyDefaults], [ConvertLog],
// [ConvertAccessLog] and [ConvertServersTransport], in this order, before it decodes the tree. A value that cannot be
// converted stays in the tree, so that the decoder reports it. [FindFile], [ReadFlags], [ReadVariables] and [BuildTree]
// read the static configuration as Traefik does.
package traefik

import (
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/rule"
)

// Convert rewrites Traefik's forms in the merged tree of all files, and removes the keys that weir ignores. It returns
// warnings about settings that behave differently in weir. static is true if the tree has the section providers, as
// Traefik's static configuration does. Convert may run again after objects were added to the tree.
//
// Convert must not write to nodes that it has converted before, because concurrent compilations share them.
func Convert(root *tree.Node, static bool) tree.Problems {
	c := &converter{root: root, static: static}
	if static {
		c.addDefaultEntryPoint()
	}
	c.dropRedundant()
	c.v2Rules()
	c.dropDefaultTransport()
	c.repeatedServers()
	c.tcpServers()
	c.addDefaultCollector()
	c.forwardAuth()
	c.api()
	c.ping()
	c.metrics()
	c.serviceMiddlewares()
	c.roundTripTimeouts()
	c.semicolons()
	c.sharedRateLimits()
	c.plugins()
	return append(c.warnings, removeIgnored(root)...)
}

// converter holds the state of one conversion.
type converter struct {
	root     *tree.Node
	static   bool // see Convert
	warnings tree.Problems
}

func (c *converter) warn(p tree.Path, at tree.Position, message, hint string) {
	c.warnings = append(c.warnings, at.Problem(p.Text, message, hint))
}

// dropRedundant removes settings that describe what weir does anyway, or that have no visible effect, so that they
// cause no warnings.
func (c *converter) dropRedundant() {
	drop := func(section *tree.Node, _ tree.Path, e tree.Entry) { section.Drop(e.Key) }
	c.root.Each("global", drop) // version checks and usage statistics
	c.root.Each("accessLog.bufferingSize", drop)
	c.root.Each("log.noColor", func(section *tree.Node, p tree.Path, e tree.Entry) {
		if is, ok := e.Value.Bool(); ok && is {
			drop(section, p, e)
		}
	})
}

// addDefaultEntryPoint adds Traefik's default entrypoint if none is configured. It would take port 80 away from
// Kubernetes Services, which bring their own entrypoints.
func (c *converter) addDefaultEntryPoint() {
	if c.root.Get("entryPoints") != nil || c.root.At("providers", "kubernetesService") != nil {
		return
	}
	pos := tree.Position{File: c.root.Pos.File, Line: 1, Col: 1}
	value := tree.FromValue(map[string]any{"http": map[string]any{"address": ":80"}}, pos)
	c.root.Put(tree.Entry{Key: "entryPoints", Pos: pos, Value: value})
	c.warn(tree.Path{}.Key("entryPoints"), pos, "there are none, so weir listens on :80, as Traefik does", "")
}

// v2Rules converts the rules of routers with ruleSyntax v2. Their default priority remains the length of the original
// rule.
func (c *converter) v2Rules() {
	standard := "v3"
	c.root.Each("core.defaultRuleSyntax", func(core *tree.Node, _ tree.Path, e tree.Entry) {
		if standard = strings.ToLower(e.Value.Value); standard == "v2" || standard == "v3" {
			core.Drop(e.Key)
			if len(core.Entries()) == 0 {
				c.root.Drop("core")
			}
		}
	})
	for _, protocol := range []string{"http", "tcp"} {
		c.root.Each(protocol+".routers.*", func(_ *tree.Node, p tree.Path, e tree.Entry) {
			router := e.Value
			syntax, written := standard, router.Get("rule")
			if own := router.Get("ruleSyntax"); own != nil {
				syntax = own.Value
			}
			if !strings.EqualFold(syntax, "v2") || written == nil || written.Kind != tree.Text {
				return
			}
			router.Drop("ruleSyntax")
			converted, err := rule.FromV2(written.Value)
			if err != nil {
				return // the rule check reports the error
			}
			if priority := router.Get("priority"); priority == nil || priority.Value == "0" {
				router.Drop("priority")
				router.PutInteger("priority", len(written.Value), e.Pos)
			}
			*written = tree.Node{Kind: tree.Text, Pos: written.Pos, Value: converted}
		})
	}
}

// dropDefaultTransport removes references to default@internal, which is the same as no serversTransport.
func (c *converter) dropDefaultTransport() {
	for _, protocol := range []string{"http", "tcp"} {
		c.root.Each(protocol+".services.*.loadBalancer.serversTransport",
			func(balancer *tree.Node, _ tree.Path, e tree.Entry) {
				if e.Value.Value == "default@internal" {
					balancer.Drop(e.Key)
				}
			})
	}
}

// forwardAuth removes the settings of forwardAuth middlewares that have no effect.
func (c *converter) forwardAuth() {
	c.root.Each("http.middlewares.*.forwardAuth", func(_ *tree.Node, p tree.Path, e tree.Entry) {
		address := e.Value.Get("address")
		if address == nil || address.Kind != tree.Text {
			return
		}
		if url, _, found := strings.Cut(address.Value, "#"); found {
			address.Value = url
			c.warn(p.Key("address"), address.Pos, "what follows the # is not sent", "write %23 if the server needs it")
		}
		if tls := e.Value.Get("tls"); tls != nil && strings.HasPrefix(address.Value, "http://") {
			e.Value.Drop("tls")
			c.warn(p.Key("tls"), tls.Pos, "has no effect: the address is not https", "")
		}
	})
}

// sharedRateLimits converts rateLimit.redis to scope: cluster. The nodes of a cluster share their counters without
// Redis.
func (c *converter) sharedRateLimits() {
	c.root.Each("http.middlewares.*.rateLimit.redis", func(limit *tree.Node, p tree.Path, e tree.Entry) {
		limit.Drop(e.Key)
		if limit.Get("scope") == nil {
			limit.PutText("scope", "cluster", e.Pos)
		}
		c.warn(p, e.Pos, "weir does not use Redis: cluster nodes share their counters",
			"replace it by scope: cluster")
	})
}

// addDefaultCollector adds Traefik's default collector if tracing names none.
func (c *converter) addDefaultCollector() {
	tracing := c.root.Get("tracing")
	if tracing == nil || tracing.Kind != tree.Mapping {
		return
	}
	otlp := tracing.Section("otlp", tracing.Pos)
	if otlp != nil && len(otlp.Entries()) == 0 {
		otlp.Section("http", otlp.Pos)
	}
}

// roundTripTimeouts converts a router's roundTrip timeout to a middleware, which runs before the router's other
// middlewares.
func (c *converter) roundTripTimeouts() {
	c.root.Each("http.routers.*", func(_ *tree.Node, _ tree.Path, e tree.Entry) {
		timeouts := e.Value.Get("respondingTimeouts")
		if timeouts == nil || timeouts.Get("roundTrip") == nil {
			return
		}
		limit := timeouts.Get("roundTrip")
		timeouts.Drop("roundTrip")
		if len(timeouts.Entries()) == 0 {
			e.Value.Drop("respondingTimeouts")
		}
		if limit.Value == "" || limit.Value == "0" || limit.Value == "0s" {
			return
		}
		first := &tree.Node{Kind: tree.Text, Pos: limit.Pos, Value: TimeoutPrefix + limit.Value + "@internal"}
		items := append([]*tree.Node{first}, e.Value.Get("middlewares").Elements()...)
		names := &tree.Node{Kind: tree.List, Pos: limit.Pos, Items: items}
		e.Value.Drop("middlewares")
		e.Value.Put(tree.Entry{Key: "middlewares", Pos: limit.Pos, Value: names})
	})
}

// serviceMiddlewares moves the middlewares of a service to the routers that use the service. If providers, services or
// middlewares may also use the service, their requests would bypass the middlewares. The key then stays, and the
// decoder rejects it.
func (c *converter) serviceMiddlewares() {
	if c.root.Get("providers") != nil {
		return
	}
	var mentioned map[string]int        // nil until a service has middlewares
	var routers map[string][]*tree.Node // by service
	c.root.Each("http.services.*", func(_ *tree.Node, _ tree.Path, e tree.Entry) {
		own := e.Value.Get("middlewares")
		if own == nil || own.Kind == tree.Mapping {
			return
		}
		if mentioned == nil {
			mentioned, routers = make(map[string]int), c.routersByService()
			countMentions(c.root.Get("http").Get("services"), mentioned, 1)
			countMentions(c.root.Get("http").Get("middlewares"), mentioned, 1)
		}
		if mentioned[e.Key] > 0 {
			return
		}
		e.Value.Drop("middlewares")
		countMentions(own, mentioned, -1)
		for _, r := range routers[e.Key] {
			items := slices.Concat(r.Get("middlewares").Elements(), own.Elements())
			all := &tree.Node{Kind: tree.List, Pos: own.Pos, Items: items}
			r.Drop("middlewares")
			r.Put(tree.Entry{Key: "middlewares", Pos: own.Pos, Value: all})
		}
	})
}

// routersByService returns the HTTP routers by the names of their services.
func (c *converter) routersByService() map[string][]*tree.Node {
	routers := make(map[string][]*tree.Node)
	c.root.Each("http.routers.*", func(_ *tree.Node, _ tree.Path, r tree.Entry) {
		if service := r.Value.Get("service"); service != nil {
			name := objectid.Named(service.Value).Key()
			routers[name] = append(routers[name], r.Value)
		}
	})
	return routers
}

// mentions reports whether a name occurs as a value in a tree. n may be nil.
func mentions(n *tree.Node, name string) bool {
	if n == nil {
		return false
	}
	if n.Kind == tree.Text {
		return objectid.Named(n.Value).Key() == name
	}
	return slices.ContainsFunc(n.Items, func(item *tree.Node) bool { return mentions(item, name) }) ||
		slices.ContainsFunc(n.Entries(), func(e tree.Entry) bool { return mentions(e.Value, name) })
}

// countMentions adds delta to the count of each name that occurs as a value in a tree. n may be nil.
func countMentions(n *tree.Node, counts map[string]int, delta int) {
	if n == nil {
		return
	}
	if n.Kind == tree.Text {
		counts[objectid.Named(n.Value).Key()] += delta
	}
	for _, item := range n.Items {
		countMentions(item, counts, delta)
	}
	for _, e := range n.Entries() {
		countMentions(e.Value, counts, delta)
	}
}

// semicolons converts encodeQuerySemicolons.
func (c *converter) semicolons() {
	c.root.Each("entryPoints.*.http.encodeQuerySemicolons", func(http *tree.Node, _ tree.Path, e tree.Entry) {
		if encode, ok := e.Value.Bool(); ok {
			http.Drop(e.Key)
			if encode {
				setDefault(http, "querySemicolons", "encode")
			}
		}
	})
}

// TimeoutPrefix starts the names of the built-in request timeout middlewares, such as timeout-30s@internal.
const TimeoutPrefix = "timeout-"

// ConvertLog converts Traefik's log.filePath to path.
func ConvertLog(root *tree.Node) { renameFilePath(root.Get("log")) }

// renameFilePath renames filePath to path in the section of a log, which may be nil. It returns the renamed entry.
func renameFilePath(log *tree.Node) (e tree.Entry, renamed bool) {
	if log == nil {
		return tree.Entry{}, false
	}
	log.FixCase("filePath")
	if e, renamed = log.Lookup("filePath"); !renamed || log.Get("path") != nil {
		return tree.Entry{}, false
	}
	log.Drop(e.Key)
	log.Put(tree.Entry{Key: "path", Pos: e.Pos, Value: e.Value})
	return e, true
}

// ConvertAccessLog converts Traefik's accessLog.filePath to path. With that key, the format defaults to common, as in
// Traefik.
func ConvertAccessLog(root *tree.Node) {
	log := root.Get("accessLog")
	if e, renamed := renameFilePath(log); renamed && log.Get("format") == nil {
		log.PutText("format", "common", e.Pos)
	}
}

// ConvertServersTransport converts Traefik's global serversTransport to an entry of
// http.serversTransports, for the services that have none. It returns the name of that entry, or "".
func ConvertServersTransport(root *tree.Node) string {
	e, ok := root.Lookup("serversTransport")
	if !ok {
		return ""
	}
	http := root.Section("http", e.Pos)
	if http == nil {
		return ""
	}
	transports := http.Section("serversTransports", e.Pos)
	if transports == nil {
		return ""
	}
	name := "default"
	for transports.Get(name) != nil {
		name += "-of-all"
	}
	root.Drop(e.Key)
	transports.Put(tree.Entry{Key: name, Pos: e.Pos, Value: e.Value})
	services := http.Get("services")
	if services == nil {
		return name
	}
	for _, s := range services.Entries() {
		SetTransport(s.Value, name, e.Pos)
	}
	return name
}

// SetTransport sets the serversTransport of an HTTP service that has none.
func SetTransport(n *tree.Node, name string, pos tree.Position) {
	if lb := n.Get("loadBalancer"); lb != nil && lb.Kind == tree.Mapping && lb.Get("serversTransport") == nil {
		lb.PutText("serversTransport", name, pos)
	}
}
