package provider

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider/dynamic"
)

var objectKinds = []string{"routers", "services", "middlewares", "serversTransports"}

// documentKinds maps the sections of a document to the kinds of objects that they may contain.
var documentKinds = map[string][]string{
	"http": objectKinds, "tcp": objectKinds, "udp": objectKinds[:2], "tls": {"options", "stores", "certificates"},
}

// Document converts a document in the format of the configuration files to items, sorted by path. An error affects only
// its own object. References that name no provider get the given one.
//
// from describes an object's origin for messages. Its argument is a path such as [http routers shop].
func Document(provider string, document dynamic.Tree, from func(path ...string) string) ([]Item, []Refusal) {
	d := documentReader{provider: provider, from: from}
	eachKey(document, d.section)
	d.adoptMisplaced(document)
	slices.SortStableFunc(d.items, func(a, b Item) int { return strings.Compare(a.Path, b.Path) })
	return d.items, d.refused
}

// Configures reports whether a document has a known kind of objects, even an empty one: {http: {routers: {}}}. Any
// other document comes from a wrong URL, or from a server that has not loaded its data yet.
func Configures(document dynamic.Tree) bool {
	for name, kinds := range document {
		for kind := range dynamic.AsTree(kinds) {
			if known(documentKinds[strings.ToLower(name)], kind) != "" {
				return true
			}
		}
	}
	return false
}

type documentReader struct {
	provider string
	from     func(path ...string) string
	items    []Item
	refused  []Refusal
}

func (d *documentReader) refuse(path, reason string, at ...string) {
	d.refused = append(d.refused, Refusal{Path: path, From: d.from(at...), Reason: reason})
}

func (d *documentReader) section(name string, value any) {
	section := strings.ToLower(name)
	kinds := documentKinds[section]
	switch {
	case kinds == nil:
		d.refuse(name, "unknown section: http, tcp, udp and tls are known", name)
	case dynamic.AsTree(value) == nil:
		d.refuse(name, "expected a map of "+strings.Join(kinds, ", "), name)
	default:
		eachKey(value, func(written string, objects any) {
			if kind := known(kinds, written); kind != "" {
				d.objects(section, kind, objects, name, written)
			} else {
				d.refuse(name+"."+written, "unknown key: "+strings.Join(kinds, ", ")+" are known", name, written)
			}
		})
	}
}

// known returns the word that equals key without regard to case, or "".
func known(words []string, key string) string {
	if i := slices.IndexFunc(words, func(word string) bool { return strings.EqualFold(word, key) }); i >= 0 {
		return words[i]
	}
	return ""
}

// objects reads the objects of one kind. Objects in a list, such as certificates, are named by their index.
func (d *documentReader) objects(section, kind string, objects any, at ...string) {
	switch all := objects.(type) {
	case map[string]any:
		eachKey(all, func(name string, v any) { d.object(section, kind, name, v, append(slices.Clip(at), name)...) })
	case []any:
		for i, value := range all {
			d.object(section, kind, strconv.Itoa(i), value, append(slices.Clip(at), strconv.Itoa(i))...)
		}
	default:
		d.refuse(section+"."+kind, "expected a map of names", at...)
	}
}

func (d *documentReader) object(section, kind, name string, value any, at ...string) {
	path := section + "." + kind + "." + name + "@" + d.provider
	if reason := nameFault(name); reason != "" {
		d.refuse(path, reason, at...)
		return
	}
	value = withProvider(d.provider, kind, value)
	if kind == "services" {
		value = withServerList(value)
	}
	d.items = append(d.items, Item{Path: path, From: d.from(at...), Value: value})
}

// nameFault returns why a name is invalid, or "". Names appear in log lines, metrics and URLs.
func nameFault(name string) string {
	const maxLen = 200 // bytes, without the provider
	switch {
	case name == "":
		return "a name must not be empty"
	case len(name) > maxLen:
		return fmt.Sprintf("the name is longer than %d bytes", maxLen)
	case objectid.HasProvider(name):
		return "the name has an @, which separates names from providers"
	case strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f }):
		return "the name has a control character"
	}
	return ""
}

// references lists, by kind, the paths of the keys that refer to other objects. The paths omit list indexes.
var references = map[string][][]string{
	"routers":     {{"service"}, {"middlewares"}, {"tls", "options"}},
	"middlewares": {{"chain", "middlewares"}, {"anyOf", "middlewares"}, {"errors", "service"}},
	"services": {
		{"loadBalancer", "serversTransport"}, {"failover", "service"}, {"failover", "fallback"},
		{"weighted", "services", "name"}, {"highestRandomWeight", "services", "name"},
		{"mirroring", "service"}, {"mirroring", "mirrors", "name"},
	},
}

// withProvider adds the provider to each reference of an object that names none.
func withProvider(provider, kind string, value any) any {
	for _, path := range references[kind] {
		value = qualified(value, provider, path...)
	}
	return value
}

// qualified returns a copy of value in which the names at path include a provider.
func qualified(value any, provider string, path ...string) any {
	return mapNames(value, path, func(name string) string {
		if name == "default" && path[len(path)-1] == "options" { // all providers share the default TLS options
			return name
		}
		return objectid.Named(name).Qualified(provider)
	})
}

// mapNames returns a copy of value in which change has replaced the names at path. The path omits list indexes.
func mapNames(value any, path []string, change func(name string) string) any {
	switch v := value.(type) {
	case map[string]any:
		if len(path) == 0 {
			return value
		}
		v = maps.Clone(v)
		for key, inner := range v {
			if strings.EqualFold(key, path[0]) {
				v[key] = mapNames(inner, path[1:], change)
			}
		}
		return v
	case []any:
		v = slices.Clone(v)
		for i := range v {
			v[i] = mapNames(v[i], path, change)
		}
		return v
	case string:
		if len(path) > 0 {
			return value
		}
		names := strings.Split(v, ",")
		for i, name := range names {
			if names[i] = strings.TrimSpace(name); names[i] != "" {
				names[i] = change(names[i])
			}
		}
		return strings.Join(names, ",")
	}
	return value
}

// withServerList removes duplicate servers from a service. It adds a missing list, so that requests get 503, not 404.
func withServerList(value any) any {
	service := maps.Clone(dynamic.AsTree(value))
	for kind := range service {
		balancer := maps.Clone(service.Child(kind))
		if balancer == nil || !strings.EqualFold(kind, "loadBalancer") {
			continue
		}
		servers := cmp.Or(known(slices.Collect(maps.Keys(balancer)), "servers"), "servers")
		balancer[servers] = distinctServers(balancer[servers])
		service[kind] = balancer.Plain()
		return service.Plain()
	}
	return value
}

func distinctServers(value any) any {
	list, ok := value.([]any)
	if !ok && value != nil && value != "" {
		return value // package config reports the error
	}
	seen := make(map[string]bool)
	servers := []any{} // not nil: the service exists even without servers
	for _, server := range list {
		address, _ := dynamic.AsTree(server).GetFold("url").(string)
		if address == "" {
			address, _ = dynamic.AsTree(server).GetFold("address").(string)
		}
		if address == "" || !seen[address] {
			seen[address], servers = true, append(servers, server)
		}
	}
	return servers
}
