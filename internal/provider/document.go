package provider

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// section is a top-level key of a document, with the kinds of objects that it may contain.
type section struct {
	name  string
	kinds []string
}

func documentSections() []section {
	objects := []string{"routers", "services", "middlewares", "serversTransports"}
	return []section{{"http", objects}, {"tcp", objects}, {"udp", objects[:2]}, {"tls", []string{"options", "stores", "certificates"}}}
}

// Document converts a document in the format of the configuration files to items, sorted by path. An error affects only its own object. References that name no provider get the given one.
//
// from describes an object's origin for messages. Its argument is a path such as [http routers shop].
func Document(provider string, document dynamic.Tree, from func(path ...string) string) ([]Item, []Refusal) {
	d := documentReader{provider: provider, from: from}
	for _, name := range slices.Sorted(maps.Keys(document)) {
		d.section(name, document[name])
	}
	d.adoptMisplaced(document)
	slices.SortStableFunc(d.items, func(a, b Item) int { return strings.Compare(a.Path, b.Path) })
	return d.items, d.refused
}

// Configures reports whether a document has a known kind of objects, even an empty one: {http: {routers: {}}}. Any other document comes from a wrong URL, or from a server that has not loaded its data yet.
func Configures(document dynamic.Tree) bool {
	for name, kinds := range document {
		i := slices.IndexFunc(documentSections(), func(s section) bool { return strings.EqualFold(s.name, name) })
		for kind := range dynamic.AsTree(kinds) {
			if i >= 0 && known(documentSections()[i].kinds, kind) != "" {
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

func (d *documentReader) section(name string, kinds any) {
	all := documentSections()
	i := slices.IndexFunc(all, func(s section) bool { return strings.EqualFold(s.name, name) })
	if i < 0 {
		d.refuse(name, "unknown section: http, tcp, udp and tls are known", name)
		return
	}
	m := dynamic.AsTree(kinds)
	if m == nil {
		d.refuse(name, "expected a map of "+strings.Join(all[i].kinds, ", "), name)
		return
	}
	for _, written := range slices.Sorted(maps.Keys(m)) {
		kind := known(all[i].kinds, written)
		if kind == "" {
			d.refuse(name+"."+written, "unknown key: "+strings.Join(all[i].kinds, ", ")+" are known", name, written)
			continue
		}
		d.objects(all[i].name, kind, m[written], name, written)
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
		for _, name := range slices.Sorted(maps.Keys(all)) {
			d.object(section, kind, name, all[name], append(slices.Clip(at), name)...)
		}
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
	case strings.Contains(name, "@"):
		return "the name has an @, which separates names from providers"
	case strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f }):
		return "the name has a control character"
	}
	return ""
}

// references returns the paths of the keys that refer to other objects. The paths omit list indexes.
func references(kind string) [][]string {
	switch kind {
	case "routers":
		return [][]string{{"service"}, {"middlewares"}, {"tls", "options"}}
	case "middlewares":
		return [][]string{{"chain", "middlewares"}, {"errors", "service"}}
	case "services":
		return [][]string{
			{"loadBalancer", "serversTransport"}, {"weighted", "services", "name"}, {"highestRandomWeight", "services", "name"},
			{"failover", "service"}, {"failover", "fallback"}, {"mirroring", "service"}, {"mirroring", "mirrors", "name"},
		}
	}
	return nil
}

// withProvider adds the provider to each reference of an object that names none.
func withProvider(provider, kind string, value any) any {
	for _, path := range references(kind) {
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
		return qualify(name, provider)
	})
}

func qualify(name, provider string) string {
	if strings.Contains(name, "@") {
		return name
	}
	return name + "@" + provider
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
