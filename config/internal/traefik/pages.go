package traefik

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// pagesEntryPoint is the entrypoint on which Traefik serves its built-in pages. Its default port is 8080.
const pagesEntryPoint = "traefik"

// api converts the section api: the base path of the pages, and the entrypoint and routers that insecure implies.
func (c *converter) api() {
	api := c.enabledSection("api")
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
		c.warn(tree.Path{}.Key("api").Key("debug"), api.Pos,
			"has no effect: the profiles are at the admin endpoint", "see admin")
	}
	if api.Get("dashboardName") != nil {
		api.Drop("dashboardName")
		c.warn(tree.Path{}.Key("api").Key("dashboardName"), api.Pos,
			"has no effect: the dashboard shows the name of the node", "")
	}
	if len(api.Entries()) == 0 {
		c.root.Drop("api")
	}
	if !dashboard || base != "" {
		pages := map[string]any{"serves": "all", "basePath": base}
		if !dashboard {
			pages["serves"] = "api"
		}
		c.addBuiltIn("services", "api@internal", map[string]any{"admin": pages}, api.Pos)
		c.addBuiltIn("services", "dashboard@internal",
			map[string]any{"admin": map[string]any{"serves": "dashboard", "basePath": base}}, api.Pos)
	}
	if insecure && c.hasEntryPoint(pagesEntryPoint, true, api.Pos) {
		c.addRouter("api@internal", pagesEntryPoint, "PathPrefix(`"+base+"/api`)", "2147483645", api.Pos)
		if dashboard {
			c.addRouter("dashboard@internal", pagesEntryPoint, "PathPrefix(`"+base+"/`)", "2147483644", api.Pos)
			c.redirectToDashboard(base, api.Pos)
		}
	}
}

// redirectToDashboard makes the built-in router of the dashboard redirect its root permanently.
func (c *converter) redirectToDashboard(base string, pos tree.Position) {
	const name = "dashboard_redirect@internal"
	c.addBuiltIn("middlewares", name, map[string]any{"redirectRegex": map[string]any{
		"regex": "^(http://[^/]+" + regexp.QuoteMeta(base) + ")/$", "replacement": "${1}/dashboard/", "permanent": "true",
	}}, pos)
	c.root.Each("http.routers.dashboard@internal", func(_ *tree.Node, _ tree.Path, e tree.Entry) {
		e.Value.PutText("middlewares", name, pos)
	})
}

// enabledSection returns a section that can also be enabled by true or by an empty value. It returns nil if the section
// is missing or disabled.
func (c *converter) enabledSection(key string) *tree.Node {
	section := c.root.Get(key)
	if section == nil || section.Kind == tree.Mapping {
		return section
	}
	switch on, flag := section.Bool(); {
	case on || section.Kind == tree.Null:
		*section = tree.Node{Kind: tree.Mapping, Pos: section.Pos}
		return section
	case flag:
		c.root.Drop(key)
	}
	return nil
}

// takeFlag removes a boolean key and returns its value. A value that is not a boolean stays in the tree for the decoder
// to reject.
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

// hasEntryPoint reports whether an entrypoint for a built-in page exists. If create is true, it adds Traefik's own
// entrypoint when that is missing.
func (c *converter) hasEntryPoint(name string, create bool, pos tree.Position) bool {
	entries := c.root.Get("entryPoints")
	if entries != nil && entries.Get(name) != nil {
		return true
	}
	if name != pagesEntryPoint || !create {
		return false
	}
	if entries = c.root.Section("entryPoints", pos); entries == nil {
		return false
	}
	entries.Put(tree.Entry{Key: name, Pos: pos, Value: tree.FromValue(map[string]any{"address": ":8080"}, pos)})
	return true
}

// addBuiltIn adds one of Traefik's built-in HTTP objects.
func (c *converter) addBuiltIn(kind, name string, value map[string]any, pos tree.Position) {
	http := c.root.Section("http", pos)
	if http == nil {
		return // the decoder reports the section
	}
	if section := http.Section(kind, pos); section != nil {
		section.Put(tree.Entry{Key: name, Pos: pos, Value: tree.FromValue(value, pos), Provided: true})
	}
}

// addRouter adds the router for a built-in service, with the name of that service.
func (c *converter) addRouter(service, entryPoint, rule, priority string, pos tree.Position) {
	c.addBuiltIn("routers", service,
		map[string]any{"entryPoints": []any{entryPoint}, "rule": rule, "priority": priority, "service": service}, pos)
}

// ping adds Traefik's router for /ping.
func (c *converter) ping() {
	ping := c.enabledSection("ping")
	if ping == nil {
		return
	}
	ping.FixCase("entryPoint", "manualRouting", "terminatingStatusCode")
	if code := ping.Get("terminatingStatusCode"); code != nil {
		c.addBuiltIn("services", "ping@internal", map[string]any{
			"reply": map[string]any{"status": "200", "body": "OK", "terminatingStatus": code.Value},
		}, code.Pos)
	}
	if takeFlag(ping, "manualRouting", false) {
		c.root.Drop("ping")
		return
	}
	name := pagesEntryPoint
	if own := ping.Get("entryPoint"); own != nil {
		name = own.Value
	}
	if c.hasEntryPoint(name, c.static, ping.Pos) {
		c.root.Drop("ping")
		c.addRouter("ping@internal", name, "Path(`/ping`)", "2147483646", ping.Pos)
	}
}

// metrics adds Traefik's router for /metrics. It adds none for a file that was written for weir, where the section
// refers to the admin endpoint.
func (c *converter) metrics() {
	metrics := c.root.Get("metrics")
	if metrics == nil || metrics.Get("prometheus") == nil || metrics.Get("prometheus").Kind != tree.Mapping {
		return
	}
	prometheus := metrics.Get("prometheus")
	prometheus.FixCase("entryPoint", "manualRouting", "buckets")
	bucketsAsDurations(prometheus.Get("buckets"))
	written := prometheus.Get("entryPoint")
	if written == nil && (!c.static || c.root.Get("admin") != nil || prometheus.Get("addServersLabels") != nil) {
		return
	}
	name := pagesEntryPoint
	if written != nil {
		name = written.Value
	}
	if manual := takeFlag(prometheus, "manualRouting", false); !manual {
		if !c.hasEntryPoint(name, c.static, prometheus.Pos) {
			return
		}
		c.addRouter("prometheus@internal", name, "Path(`/metrics`)", "2147483646", prometheus.Pos)
	}
	prometheus.Drop("entryPoint")
}

// bucketsAsDurations converts numbers of seconds, which may have a fraction, to durations. buckets may be nil.
func bucketsAsDurations(buckets *tree.Node) {
	if buckets == nil || (buckets.Kind != tree.List && buckets.Kind != tree.Text) {
		return
	}
	var items []*tree.Node
	for _, n := range buckets.Elements() {
		if seconds, err := strconv.ParseFloat(n.Value, 64); err == nil {
			n = &tree.Node{Kind: tree.Text, Pos: n.Pos, Value: strconv.FormatFloat(seconds, 'f', -1, 64) + "s"}
		}
		items = append(items, n)
	}
	*buckets = tree.Node{Kind: tree.List, Pos: buckets.Pos, Items: items}
}

// EnabledInternals reports for each optional built-in service whether the files enable it. It must run before Convert,
// which removes the sections that it reads.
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

// Pages are the sections api, ping and metrics as they were written. Convert turns them into built-in routers and
// services, which a file cannot define, so an imported file keeps the original sections.
type Pages []tree.Entry

// SavePages copies the sections of the built-in pages. It must run before Convert.
func SavePages(root *tree.Node) (pages Pages) {
	for _, key := range []string{"api", "ping", "metrics"} {
		if section := root.Get(key); section != nil {
			pages = append(pages, tree.Entry{Key: key, Pos: section.Pos, Value: section.Clone()})
		}
	}
	return pages
}

// Restore replaces the built-in routers and services that Convert added, if any, by the original sections.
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
		// Without providers, weir does not assume Traefik's default entrypoint.
		if p := page.Value.Get("prometheus"); p != nil && p.Kind == tree.Mapping {
			p.FixCase("entryPoint")
			if p.Get("entryPoint") == nil {
				p.PutText("entryPoint", pagesEntryPoint, p.Pos)
			}
		}
		root.Drop(page.Key)
		root.Put(page)
	}
}
