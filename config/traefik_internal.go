package config

import "strings"

// ownEntryPoint is the name of the entrypoint that Traefik has for its own pages, at port 8080 unless a file says more.
const ownEntryPoint = "traefik"

// api converts the section api: the paths of the pages, and the entrypoint and the router that insecure stands for.
func (t *traefikForm) api() {
	api := t.switched("api")
	if api == nil {
		return
	}
	api.spell("insecure", "dashboard", "basePath", "disableDashboardAd", "dashboardName", "debug")
	insecure, dashboard := api.takeFlag("insecure", false), api.takeFlag("dashboard", true)
	api.takeFlag("disableDashboardAd", false)
	base := ""
	if path := api.get("basePath"); path != nil && path.kind == text {
		base = strings.TrimRight(path.value, "/")
		api.drop("basePath")
	}
	if api.takeFlag("debug", false) {
		t.warn(path{}.key("api").key("debug"), api.pos, "has no effect: the profiles are at the admin endpoint", "see admin")
	}
	if api.get("dashboardName") != nil {
		api.drop("dashboardName")
		t.warn(path{}.key("api").key("dashboardName"), api.pos, "has no effect: the dashboard shows the name of the node", "")
	}
	if len(api.entries) == 0 {
		t.root.drop("api")
	}
	if !dashboard || base != "" {
		pages := map[string]any{"serves": "all", "basePath": base}
		if !dashboard {
			pages["serves"] = "api"
		}
		t.own("services", "api@internal", map[string]any{"admin": pages}, api.pos)
		t.own("services", "dashboard@internal", map[string]any{"admin": map[string]any{"serves": "dashboard", "basePath": base}}, api.pos)
	}
	if insecure && t.opens(ownEntryPoint, true, api.pos) {
		t.route("api@internal", ownEntryPoint, "PathPrefix(`"+base+"/api`)", "2147483645", api.pos)
		if dashboard {
			t.route("dashboard@internal", ownEntryPoint, "PathPrefix(`"+base+"/`)", "2147483644", api.pos)
		}
	}
}

// switched returns a section that is also switched on by true or by its key alone, nil if it is missing or switched off.
func (t *traefikForm) switched(key string) *node {
	section := t.root.get(key)
	if section == nil || section.kind == mapping {
		return section
	}
	switch on, flag := parseBool(section); {
	case on || section.kind == null:
		*section = node{kind: mapping, pos: section.pos}
		return section
	case flag:
		t.root.drop(key)
	}
	return nil
}

// takeFlag removes a key and returns its value. A value that is neither true nor false stays, and is an error later.
func (n *node) takeFlag(key string, otherwise bool) bool {
	value := n.get(key)
	if value == nil {
		return otherwise
	}
	yes, ok := parseBool(value)
	if !ok {
		return otherwise
	}
	n.drop(key)
	return yes
}

// opens reports whether there is an entrypoint for a page. If create is set, the one that Traefik opens by itself is added.
func (t *traefikForm) opens(name string, create bool, pos position) bool {
	entries := t.root.get("entryPoints")
	if entries != nil && entries.get(name) != nil {
		return true
	}
	if name != ownEntryPoint || !create {
		return false
	}
	if entries = t.root.section("entryPoints", pos); entries == nil {
		return false
	}
	entries.put(entry{key: name, pos: pos, value: nodeOf(map[string]any{"address": ":8080"}, pos)})
	return true
}

// own adds an HTTP object that Traefik has by itself.
func (t *traefikForm) own(kind, name string, value map[string]any, pos position) {
	http := t.root.section("http", pos)
	if http == nil {
		return // an error later
	}
	if section := http.section(kind, pos); section != nil {
		section.put(entry{key: name, pos: pos, value: nodeOf(value, pos), provided: true})
	}
}

// route adds the router for a page that Traefik has by itself. Both have the same name.
func (t *traefikForm) route(service, entryPoint, rule, priority string, pos position) {
	t.own("routers", service, map[string]any{"entryPoints": []any{entryPoint}, "rule": rule, "priority": priority, "service": service}, pos)
}

// ping adds the router that Traefik has for /ping.
func (t *traefikForm) ping() {
	ping := t.switched("ping")
	if ping == nil {
		return
	}
	ping.spell("entryPoint", "manualRouting", "terminatingStatusCode")
	if code := ping.get("terminatingStatusCode"); code != nil {
		t.own("services", "ping@internal", map[string]any{"reply": map[string]any{"status": "200", "body": "OK", "terminatingStatus": code.value}}, code.pos)
	}
	if ping.takeFlag("manualRouting", false) {
		t.root.drop("ping")
		return
	}
	name := ownEntryPoint
	if own := ping.get("entryPoint"); own != nil {
		name = own.value
	}
	if t.opens(name, t.installs, ping.pos) {
		t.root.drop("ping")
		t.route("ping@internal", name, "Path(`/ping`)", "2147483646", ping.pos)
	}
}

// metrics adds the router that Traefik has for /metrics. Files of weir have this section, too, and mean the admin endpoint.
func (t *traefikForm) metrics() {
	p := path{}.key("metrics").key("prometheus")
	metrics := t.root.get("metrics")
	if metrics == nil || metrics.get("prometheus") == nil || metrics.get("prometheus").kind != mapping {
		return
	}
	prometheus := metrics.get("prometheus")
	prometheus.spell("entryPoint", "manualRouting")
	written := prometheus.get("entryPoint")
	if written == nil && (!t.installs || t.root.get("admin") != nil || prometheus.get("addServersLabels") != nil) {
		return
	}
	name := ownEntryPoint
	if written != nil {
		name = written.value
	}
	if manual := prometheus.takeFlag("manualRouting", false); !manual {
		if !t.opens(name, t.installs, prometheus.pos) {
			return
		}
		t.route("prometheus@internal", name, "Path(`/metrics`)", "2147483646", prometheus.pos)
	}
	prometheus.drop("entryPoint")
	t.warn(p, prometheus.pos, "/metrics has the metrics of weir, whose names begin with weir_", "see docs/reference/metrics.md")
}
