package migrate

import "slices"

// shareSettings moves the settings that similar objects have in common to YAML anchors. It returns the start of a
// document, which defines them.
func shareSettings(root *Map) *Map {
	short := root.children("listen")
	entryPoints := root.children("entryPoints")
	var services, web []*Map
	for _, network := range []string{"tcp", "udp", "http"} {
		for _, service := range root.children(network, "services") {
			if lb, ok := service.Get("loadBalancer").(*Map); ok {
				services = append(services, lb)
			}
		}
	}
	for _, e := range entryPoints {
		if e.Get("forwardedHeaders") != nil {
			web = append(web, e)
		}
	}
	document := &Map{block: true}
	share(document, "service", slices.Concat(short, services),
		"connect holdFor queue slowStart passiveHealthCheck onUnhealthy transport")
	share(document, "http", web, "transport forwardedHeaders http")
	return document
}

// children returns the values of the map at a path, if it exists.
func (m *Map) children(path ...string) (all []*Map) {
	for _, key := range path {
		if m.Get(key) == nil {
			return nil
		}
		m = m.At(key)
	}
	for _, key := range m.keys {
		all = append(all, m.At(key))
	}
	return all
}

// reasons explains the settings that no line of the input asks for.
var reasons = map[string]string{
	"holdFor":            "Clients wait this long for a server, as during HAProxy's retries.",
	"slowStart":          "With 0s, a server that returns gets its full share at once.",
	"passiveHealthCheck": "With 0 attempts, failed connections of clients never take a server out of use.",
	"forwardedHeaders":   "HAProxy passes on any client's X-Forwarded-* headers, and adds none by itself.",
	"http":               "HAProxy does not normalize paths. Remove rawPath to make rules for /a cover //a too.",
}

// share moves each given key that all objects have to an anchor. An object keeps a value that differs from the first.
func share(document *Map, name string, objects []*Map, keys string) {
	if len(objects) == 0 {
		return
	}
	common := &Map{block: true, anchor: name}
	first := objects[0]
	for _, key := range first.keys {
		if first.comments[key] == "" {
			first.Comment(key, reasons[key])
		}
		if IsOneOf(key, keys) && !slices.ContainsFunc(objects, func(m *Map) bool { return m.Get(key) == nil }) {
			common.Set(key, first.Get(key))
			common.Comment(key, first.comments[key])
		}
	}
	if len(objects) < 2 || common.Len() < 2 {
		return
	}
	document.Set("x-"+name, common)
	document.Comment("x-"+name, "Shared settings that keep the original's behavior where weir's defaults differ.")
	for _, m := range objects {
		differs := func(key string) bool { return !Equal(m.Get(key), common.Get(key)) }
		*m = *Of("<<", common).Merge(m, slices.DeleteFunc(slices.Clone(common.keys), differs)...)
	}
}
