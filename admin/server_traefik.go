package admin

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// The paths of Traefik's API are for the programs that read it, such as dashboards and those that create DNS records.
// They show the active configuration in Traefik's form, without indentation, because some scripts search the text.

// traefikSettings is what Traefik's API shows besides the routing objects.
type traefikSettings struct {
	EntryPoints map[string]traefikObject `json:"entryPoints"`
	Providers   map[string]any           `json:"providers"`
	Metrics     any                      `json:"metrics"`
	AccessLog   any                      `json:"accessLog"`
	Tracing     any                      `json:"tracing"`
}

func settingsOf(config ConfigView) (settings traefikSettings) {
	_ = json.Unmarshal(config.Settings(), &settings) // values of unexpected types are omitted
	return settings
}

// traefikKinds are the kinds of objects, in alphabetical order.
var traefikKinds = []string{"middlewares", "routers", "services"}

// traefikRawData writes all objects, one at a time.
func (s *Server) traefikRawData(w http.ResponseWriter, r *http.Request) {
	config := s.configView(w, r)
	if config == nil {
		return
	}
	out, before := newJSONStream(w), ""
	out.raw("{")
	for _, protocol := range []string{"http", "tcp", udp} {
		for _, kind := range traefikKinds {
			objects, key := s.traefikObjects(config, protocol, kind, ""), kind
			if protocol != "http" {
				key = protocol + strings.ToUpper(kind[:1]) + kind[1:]
			}
			names, between := objects.names(), before+`"`+key+`":{`
			for _, name := range names {
				if !out.value(between, name) || !out.value(":", objects.object(name)) {
					return
				}
				between = ","
			}
			if len(names) > 0 {
				out.raw("}")
				before = ","
			}
		}
	}
	out.end("}")
}

func (s *Server) traefikOverview(w http.ResponseWriter, r *http.Request) {
	config := s.configView(w, r)
	if config == nil {
		return
	}
	type section struct {
		Total    int `json:"total"`
		Warnings int `json:"warnings"`
		Errors   int `json:"errors"`
	}
	c := settingsOf(config)
	delete(c.Providers, "providersThrottleDuration")
	delete(c.Providers, "precedence")
	out := map[string]any{"providers": slices.Sorted(maps.Keys(c.Providers))}
	for _, protocol := range protocols {
		sections := make(map[string]section)
		for _, kind := range traefikKinds {
			objects := s.traefikObjects(config, protocol, kind, "")
			v := section{Total: len(objects.names()), Errors: len(objects.errors)}
			for name, r := range objects.routers {
				_, counted := objects.errors[name]
				if !counted && r.Service == closedService && objects.object(name)["status"] == "disabled" {
					v.Errors++
				}
			}
			sections[kind] = v
		}
		out[protocol] = sections
	}
	metrics, tracing := "", ""
	if c.Metrics != nil {
		metrics = "Prometheus"
	}
	if c.Tracing != nil {
		tracing = "OTLP"
	}
	out["features"] = map[string]any{"metrics": metrics, "tracing": tracing, "accessLog": c.AccessLog != nil}
	replyTraefik(w, out)
}

func (s *Server) traefikVersion(w http.ResponseWriter, _ *http.Request) {
	state := s.state(0)
	replyTraefik(w, map[string]any{"Version": state.Version, "Codename": "weir", "startDate": state.Started})
}

func (s *Server) traefikEntrypoints(w http.ResponseWriter, r *http.Request) {
	if config := s.configView(w, r); config != nil {
		all := settingsOf(config).EntryPoints
		replyTraefikList(w, r, slices.Sorted(maps.Keys(all)), func(name string) traefikObject {
			all[name]["name"] = name
			return all[name]
		})
	}
}

// traefikList serves the objects of a protocol and kind.
func (s *Server) traefikList(protocol string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if config := s.configView(w, r); config != nil {
			objects := s.traefikObjects(config, protocol, r.PathValue("kind"), "")
			replyTraefikList(w, r, objects.names(), objects.object)
		}
	}
}

// traefikOne serves one object.
func (s *Server) traefikOne(protocol string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		config, kind, name := s.configView(w, r), r.PathValue("kind"), r.PathValue("name")
		if config == nil {
			return
		}
		var o traefikObject
		if name != "@file" { // the empty name would select everything
			o = s.traefikObjects(config, protocol, kind, name).object(name)
		}
		if o == nil {
			replyError(w, http.StatusNotFound, "there is no "+name+" in "+protocol+"."+kind)
			return
		}
		replyTraefik(w, o)
	}
}

// replyTraefikList responds with a page of the objects that ?search= and ?status= select. It modifies names.
func replyTraefikList(w http.ResponseWriter, r *http.Request, names []string, object func(string) traefikObject) {
	q := r.URL.Query()
	page, err := positive(q, "page", 1)
	size, sizeErr := positive(q, "per_page", max(len(names), 1))
	if err != nil || sizeErr != nil {
		replyError(w, http.StatusBadRequest, "page and per_page are numbers from 1 to 1000000")
		return
	}
	if q.Get("search") != "" || q.Get("status") != "" {
		names = slices.DeleteFunc(names, func(name string) bool { return !object(name).selected(q) })
	}
	first := min((page-1)*size, len(names))
	end, next := min(first+size, len(names)), 1 // Traefik's clients stop when the next page is 1
	if end < len(names) {
		next = page + 1
	}
	w.Header().Set("X-Next-Page", strconv.Itoa(next))
	out, between := newJSONStream(w), ""
	out.raw("[")
	for _, name := range names[first:end] {
		if !out.value(between, object(name)) {
			return
		}
		between = ","
	}
	out.end("]")
}

func (o traefikObject) selected(q url.Values) bool {
	text := func(key string) string { value, _ := o[key].(string); return strings.ToLower(value) }
	search, status := strings.ToLower(q.Get("search")), strings.ToLower(q.Get("status"))
	return (status == "" || status == text("status")) &&
		(strings.Contains(text("name"), search) || strings.Contains(text("rule"), search))
}

func replyTraefik(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // fails only if the client has disconnected
}
