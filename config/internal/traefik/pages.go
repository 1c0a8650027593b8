package traefik

import (
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// ownEntryPoint is the name of the entrypoint that Traefik has for its own pages, at port 8080 unless a file says more.
const ownEntryPoint = "traefik"

// api converts the section api: the paths of the pages, and the entrypoint and the router that insecure stands for.
func (t *traefikForm) api() {
	api := t.switched("api")
	if api == nil {
		return
	}
	api.FixCase("insecure", "dashboard", "basePath", "disableDashboardAd", "dashboardName", "debug")
	insecure, dashboard := takeFlag(api, "insecure", false), takeFlag(api, "dashboard", true)
	takeFlag(api, "disableDashboardAd", false)
	base := ""
	if path := api.Get("basePath"); path != nil && path.Kind == tree.Text {
		base = strings.TrimRight(path.Value, "/")
		api.Drop("basePath")
	}
	if takeFlag(api, "debug", false) {
		t.warn(tree.Path{}.Key("api").Key("debug"), api.Pos, "has no effect: the profiles are at the admin endpoint", "see admin")
	}
	if api.Get("dashboardName") != nil {
		api.Drop("dashboardName")
		t.warn(tree.Path{}.Key("api").Key("dashboardName"), api.Pos, "has no effect: the dashboard shows the name of the node", "")
	}
	if len(api.Entries()) == 0 {
		t.root.Drop("api")
	}
	if !dashboard || base != "" {
		pages := map[string]any{"serves": "all", "basePath": base}
		if !dashboard {
			pages["serves"] = "api"
		}
		t.own("services", "api@internal", map[string]any{"admin": pages}, api.Pos)
		t.own("services", "dashboard@internal", map[string]any{"admin": map[string]any{"serves": "dashboard", "basePath": base}}, api.Pos)
	}
	if insecure && t.opens(ownEntryPoint, true, api.Pos) {
		t.route("api@internal", ownEntryPoint, "PathPrefix(`"+base+"/api`)", "2147483645", api.Pos)
		if dashboard {
			t.route("dashboard@internal", ownEntryPoint, "PathPrefix(`"+base+"/`)", "2147483644", api.Pos)
		}
	}
}

// switched returns a section that is also switched on by true or by its key alone, nil if it is missing or switched off.
func (t *traefikForm) switched(key string) *tree.Node {
	section := t.root.Get(key)
	if section == nil || section.Kind == tree.Mapping {
		return section
	}
	switch on, flag := section.Bool(); {
	case on || section.Kind == tree.Null:
		*section = tree.Node{Kind: tree.Mapping, Pos: section.Pos}
		return section
	case flag:
		t.root.Drop(key)
	}
	return nil
}

// takeFlag removes a key and returns its value. A value that is neither true nor false stays, and is an error later.
func takeFlag(n *tree.Node, key string, otherwise bool) bool {
	value := n.Get(key)
	if value == nil {
		return otherwise
	}
	yes, ok := value.Bool()
	if !ok {
		return otherwise
	}
	n.Drop(key)
	return yes
}

// opens reports whether there is an entrypoint for a page. If create is set, the one that Traefik opens by itself is added.
func (t *traefikForm) opens(name string, create bool, pos tree.Position) bool {
	entries := t.root.Get("entryPoints")
	if entries != nil && entries.Get(name) != nil {
		return true
	}
	if name != ownEntryPoint || !create {
		return false
	}
	if entries = t.root.Section("entryPoints", pos); entries == nil {
		return false
	}
	entries.Put(tree.Entry{Key: name, Pos: pos, Value: tree.FromValue(map[string]any{"address": ":8080"}, pos)})
	return true
}

// own adds an HTTP object that Traefik has by itself.
func (t *traefikForm) own(kind, name string, value map[string]any, pos tree.Position) {
	http := t.root.Section("http", pos)
	if http == nil {
		return // an error later
	}
	if section := http.Section(kind, pos); section != nil {
		section.Put(tree.Entry{Key: name, Pos: pos, Value: tree.FromValue(value, pos), Provided: true})
	}
}

// route adds the router for a page that Traefik has by itself. Both have the same name.
func (t *traefikForm) route(service, entryPoint, rule, priority string, pos tree.Position) {
	t.own("routers", service, map[string]any{"entryPoints": []any{entryPoint}, "rule": rule, "priority": priority, "service": service}, pos)
}

// ping adds the router that Traefik has for /ping.
func (t *traefikForm) ping() {
	ping := t.switched("ping")
	if ping == nil {
		return
	}
	ping.FixCase("entryPoint", "manualRouting", "terminatingStatusCode")
	if code := ping.Get("terminatingStatusCode"); code != nil {
		t.own("services", "ping@internal", map[string]any{"reply": map[string]any{"status": "200", "body": "OK", "terminatingStatus": code.Value}}, code.Pos)
	}
	if takeFlag(ping, "manualRouting", false) {
		t.root.Drop("ping")
		return
	}
	name := ownEntryPoint
	if own := ping.Get("entryPoint"); own != nil {
		name = own.Value
	}
	if t.opens(name, t.installs, ping.Pos) {
		t.root.Drop("ping")
		t.route("ping@internal", name, "Path(`/ping`)", "2147483646", ping.Pos)
	}
}

// metrics adds the router that Traefik has for /metrics. Files of weir have this section, too, and mean the admin endpoint.
func (t *traefikForm) metrics() {
	p := tree.Path{}.Key("metrics").Key("prometheus")
	metrics := t.root.Get("metrics")
	if metrics == nil || metrics.Get("prometheus") == nil || metrics.Get("prometheus").Kind != tree.Mapping {
		return
	}
	prometheus := metrics.Get("prometheus")
	prometheus.FixCase("entryPoint", "manualRouting")
	written := prometheus.Get("entryPoint")
	if written == nil && (!t.installs || t.root.Get("admin") != nil || prometheus.Get("addServersLabels") != nil) {
		return
	}
	name := ownEntryPoint
	if written != nil {
		name = written.Value
	}
	if manual := takeFlag(prometheus, "manualRouting", false); !manual {
		if !t.opens(name, t.installs, prometheus.Pos) {
			return
		}
		t.route("prometheus@internal", name, "Path(`/metrics`)", "2147483646", prometheus.Pos)
	}
	prometheus.Drop("entryPoint")
	t.warn(p, prometheus.Pos, "/metrics has the metrics of weir, whose names begin with weir_", "see docs/reference/metrics.md")
}

// EnabledInternals returns the internal services that the files enable for providers. It must run before Convert removes these sections.
func EnabledInternals(root *tree.Node) map[string]bool {
	on := func(n *tree.Node) bool {
		if n == nil {
			return false
		}
		yes, isBool := n.Bool()
		return yes || !isBool
	}
	api, metrics := root.Get("api"), root.Get("metrics")
	dashboard := on(api)
	root.Each("api.dashboard", func(_ *tree.Node, _ tree.Path, e tree.Entry) { dashboard = on(e.Value) })
	return map[string]bool{
		"api@internal":        on(api),
		"dashboard@internal":  dashboard,
		"prometheus@internal": metrics != nil && on(metrics.Get("prometheus")),
		"ping@internal":       on(root.Get("ping")) || mentions(root.Get("http"), "ping@internal"),
	}
}

// Pages are the sections of which weir makes routers and services of its own when it starts. A file keeps the sections.
type Pages []tree.Entry

func SavePages(root *tree.Node) (pages Pages) {
	for _, key := range []string{"api", "ping", "metrics"} {
		if section := root.Get(key); section != nil {
			pages = append(pages, tree.Entry{Key: key, Pos: section.Pos, Value: section.Clone()})
		}
	}
	return pages
}

// Restore restores the sections in the place of what they were converted to, if that is anything.
func (pages Pages) Restore(root *tree.Node) {
	http, made := root.Get("http"), false
	if http == nil {
		return
	}
	for _, section := range slices.Clone(http.Entries()) {
		for _, e := range slices.Clone(section.Value.Entries()) {
			if e.Provided {
				section.Value.Drop(e.Key)
				made = true
			}
		}
		if len(section.Value.Entries()) == 0 {
			http.Drop(section.Key)
		}
	}
	if len(http.Entries()) == 0 {
		root.Drop("http")
	}
	for _, page := range pages {
		if !made {
			return
		}
		if p := page.Value.Get("prometheus"); p != nil && p.Kind == tree.Mapping { // only where there are providers, weir knows the entrypoint itself
			if p.FixCase("entryPoint"); p.Get("entryPoint") == nil {
				p.PutText("entryPoint", ownEntryPoint, p.Pos)
			}
		}
		root.Drop(page.Key)
		root.Put(page)
	}
}
