package gateway

import (
	"maps"
	"strings"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
)

// Reconcile resolves dependencies between the Kubernetes providers, which translate separately. items are the objects of all providers. It may replace an item's value, but never modifies a value in place.
func Reconcile(items []provider.Item) {
	preferOwnObjects(items)
	liftNarrowRouters(items)
}

// preferOwnObjects resolves the names in Ingress annotations. An Ingress gets the object in its own namespace, even if Traefik's name for that object belongs to an older object in another namespace.
func preferOwnObjects(items []provider.Item) {
	defined := make(map[string]bool)
	for _, item := range items {
		if strings.HasSuffix(item.Path, "@"+CustomProvider) {
			defined[item.Path] = true
		}
	}
	for n, item := range items {
		value := dynamic.AsTree(item.Value)
		if len(defined) == 0 || value == nil || !strings.HasSuffix(item.Path, "@"+IngressProvider) {
			continue
		}
		namespace, _, _ := strings.Cut(item.Path, "/")
		namespace = namespace[strings.LastIndexByte(namespace, '.')+1:]
		changed := false
		resolve := func(kind string, reference any) any {
			name, _ := reference.(string)
			if rest, own := strings.CutPrefix(name, joinedName(namespace, "")); own && defined[sections[kind]+name] && defined[sections[kind]+safeName(namespace, rest)] {
				changed = true
				return safeName(namespace, rest)
			}
			return reference
		}
		value = maps.Clone(value)
		if names, ok := value["middlewares"].([]any); ok {
			resolved := make([]any, len(names))
			for i, name := range names {
				resolved[i] = resolve("Middleware", name)
			}
			value["middlewares"] = resolved
		}
		for _, at := range [][3]string{{"tls", "options", "TLSOption"}, {"loadBalancer", "serversTransport", "ServersTransport"}} {
			if inner := maps.Clone(value.Child(at[0])); inner[at[1]] != nil {
				inner[at[1]] = resolve(at[2], inner[at[1]])
				value[at[0]] = inner.Plain()
			}
		}
		if changed {
			items[n].Value = value.Plain()
		}
	}
}
