// Package traefik rewrites a configuration tree from Traefik's dialect to weir's, and lists the Traefik keys that weir ignores or rejects.
//
// The loader calls [ChooseDefaults], [EnabledInternals], [Convert], [ApplyDefaults], [ConvertLog], [ConvertAccessLog] and [ConvertServersTransport], in this order, before it decodes the tree. A value that cannot be converted stays in the tree, so that the decoder reports it. [ParseFlags], [FlagsFromEnv] and [SavePages] serve weir import.
package traefik

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/rule"
)

// Convert converts what Traefik writes in another form than weir, in the merged tree of all files. It returns warnings about what has
// another meaning. It may run again on a tree that has got further objects.
func Convert(root *tree.Node, installs bool) tree.Problems {
	t := &traefikForm{root: root, installs: installs}
	if installs {
		t.defaultAddress()
	}
	t.asWeir()
	t.rules()
	t.noTransport()
	t.sameServers()
	t.tcpServers()
	t.collector()
	t.forwardAuth()
	t.api()
	t.ping()
	t.metrics()
	t.serviceMiddlewares()
	t.roundTrips()
	t.semicolons()
	t.sharedRateLimits()
	return append(t.warnings, removeIgnored(root)...)
}

type traefikForm struct {
	root     *tree.Node
	installs bool // see assembly
	warnings tree.Problems
}

func (t *traefikForm) warn(p tree.Path, at tree.Position, message, hint string) {
	t.warnings = append(t.warnings, at.Problem(p.Text, message, hint))
}

// asWeir removes settings that say what weir does anyway, and those that nobody could notice, so that the log has only what matters.
func (t *traefikForm) asWeir() {
	drop := func(section *tree.Node, _ tree.Path, e tree.Entry) { section.Drop(e.Key) }
	t.root.Each("global", drop) // new versions, usage data
	t.root.Each("accessLog.bufferingSize", drop)
	t.root.Each("log.noColor", func(section *tree.Node, p tree.Path, e tree.Entry) {
		if is, ok := e.Value.Bool(); ok && is {
			drop(section, p, e)
		}
	})
}

// defaultAddress adds the entrypoint that Traefik has if none is configured.
func (t *traefikForm) defaultAddress() {
	if t.root.Get("entryPoints") != nil {
		return
	}
	pos := tree.Position{File: t.root.Pos.File, Line: 1, Col: 1}
	t.root.Put(tree.Entry{Key: "entryPoints", Pos: pos, Value: tree.FromValue(map[string]any{"http": map[string]any{"address": ":80"}}, pos)})
	t.warn(tree.Path{}.Key("entryPoints"), pos, "there are none, so weir listens on :80, as Traefik does", "")
}

// rules converts the rules of routers with ruleSyntax v2. Their priority stays the length of what was written.
func (t *traefikForm) rules() {
	standard := "v3"
	t.root.Each("core.defaultRuleSyntax", func(core *tree.Node, _ tree.Path, e tree.Entry) {
		if standard = strings.ToLower(e.Value.Value); standard == "v2" || standard == "v3" {
			if core.Drop(e.Key); len(core.Entries()) == 0 {
				t.root.Drop("core")
			}
		}
	})
	for _, protocol := range []string{"http", "tcp"} {
		t.root.Each(protocol+".routers.*", func(_ *tree.Node, p tree.Path, e tree.Entry) {
			router := e.Value
			syntax, written := standard, router.Get("rule")
			if own := router.Get("ruleSyntax"); own != nil {
				syntax = own.Value
			}
			if router.Kind != tree.Mapping || !strings.EqualFold(syntax, "v2") || written == nil || written.Kind != tree.Text {
				return
			}
			router.Drop("ruleSyntax")
			converted, err := rule.FromV2(written.Value)
			if err != nil {
				return // the check of the rule says what is wrong
			}
			if priority := router.Get("priority"); priority == nil || priority.Value == "0" {
				router.Drop("priority")
				router.Put(tree.Entry{Key: "priority", Pos: e.Pos, Value: &tree.Node{Kind: tree.Integer, Pos: e.Pos, Value: fmt.Sprint(len(written.Value))}})
			}
			*written = tree.Node{Kind: tree.Text, Pos: written.Pos, Value: converted}
		})
	}
}

// noTransport removes default@internal, which is the same as no serversTransport.
func (t *traefikForm) noTransport() {
	for _, protocol := range []string{"http", "tcp"} {
		t.root.Each(protocol+".services.*.loadBalancer.serversTransport", func(balancer *tree.Node, _ tree.Path, e tree.Entry) {
			if e.Value.Value == "default@internal" {
				balancer.Drop(e.Key)
			}
		})
	}
}

// forwardAuth removes what has no effect at a server that is asked for permission.
func (t *traefikForm) forwardAuth() {
	t.root.Each("http.middlewares.*.forwardAuth", func(_ *tree.Node, p tree.Path, e tree.Entry) {
		address := e.Value.Get("address")
		if address == nil || address.Kind != tree.Text {
			return
		}
		if url, _, found := strings.Cut(address.Value, "#"); found {
			address.Value = url
			t.warn(p.Key("address"), address.Pos, "what follows the # is not sent", "write %23 if the server needs it")
		}
		if tls := e.Value.Get("tls"); tls != nil && strings.HasPrefix(address.Value, "http://") {
			e.Value.Drop("tls")
			t.warn(p.Key("tls"), tls.Pos, "has no effect: the address is not https", "")
		}
	})
}

// sharedRateLimits converts rateLimit.redis. The nodes of a cluster count together without Redis.
func (t *traefikForm) sharedRateLimits() {
	t.root.Each("http.middlewares.*.rateLimit.redis", func(limit *tree.Node, p tree.Path, e tree.Entry) {
		limit.Drop(e.Key)
		if limit.Get("scope") == nil {
			limit.PutText("scope", "cluster", e.Pos)
		}
		t.warn(p, e.Pos, "weir does not use Redis: the nodes of its cluster count together", "replace it by scope: cluster")
	})
}

// collector adds the collector that Traefik has if tracing names none.
func (t *traefikForm) collector() {
	tracing := t.root.Get("tracing")
	if tracing == nil || tracing.Kind != tree.Mapping {
		return
	}
	otlp := tracing.Section("otlp", tracing.Pos)
	if otlp != nil && len(otlp.Entries()) == 0 {
		otlp.Section("http", otlp.Pos)
	}
}

// roundTrips converts the time limit of a router to a middleware, which is the first.
func (t *traefikForm) roundTrips() {
	t.root.Each("http.routers.*", func(_ *tree.Node, _ tree.Path, e tree.Entry) {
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
		names := &tree.Node{Kind: tree.List, Pos: limit.Pos, Items: append([]*tree.Node{first}, e.Value.Get("middlewares").Elements()...)}
		e.Value.Drop("middlewares")
		e.Value.Put(tree.Entry{Key: "middlewares", Pos: limit.Pos, Value: names})
	})
}

// serviceMiddlewares moves the middlewares of services to the routers that use them. Those of services that others may use stay, which is an
// error: they could be passed by.
func (t *traefikForm) serviceMiddlewares() {
	if t.root.Get("providers") != nil {
		return
	}
	t.root.Each("http.services.*", func(_ *tree.Node, _ tree.Path, e tree.Entry) {
		own := e.Value.Get("middlewares")
		http := t.root.Get("http")
		if own == nil || own.Kind == tree.Mapping || mentions(http.Get("services"), e.Key) || mentions(http.Get("middlewares"), e.Key) {
			return
		}
		e.Value.Drop("middlewares")
		t.root.Each("http.routers.*", func(_ *tree.Node, _ tree.Path, r tree.Entry) {
			if service := r.Value.Get("service"); service == nil || strings.TrimSuffix(service.Value, "@file") != e.Key {
				return
			}
			all := &tree.Node{Kind: tree.List, Pos: own.Pos, Items: slices.Concat(r.Value.Get("middlewares").Elements(), own.Elements())}
			r.Value.Drop("middlewares")
			r.Value.Put(tree.Entry{Key: "middlewares", Pos: own.Pos, Value: all})
		})
	})
}

// mentions reports whether a name is a value in the tree, which may be nil.
func mentions(n *tree.Node, name string) bool {
	if n == nil {
		return false
	}
	if n.Kind == tree.Text {
		return strings.TrimSuffix(n.Value, "@file") == name
	}
	return slices.ContainsFunc(n.Items, func(item *tree.Node) bool { return mentions(item, name) }) ||
		slices.ContainsFunc(n.Entries(), func(e tree.Entry) bool { return mentions(e.Value, name) })
}

// semicolons converts encodeQuerySemicolons.
func (t *traefikForm) semicolons() {
	t.root.Each("entryPoints.*.http.encodeQuerySemicolons", func(http *tree.Node, _ tree.Path, e tree.Entry) {
		if encode, ok := e.Value.Bool(); ok {
			if http.Drop(e.Key); encode {
				replaceSemicolons(http, "encode")
			}
		}
	})
}

// TimeoutPrefix begins the names of middlewares that limit the time of requests, such as timeout-30s@internal.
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

// ConvertAccessLog converts Traefik's accessLog.filePath to path. The default format is
// then Traefik's.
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
