package gateway

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/ingressnginx"
)

// passivePrefix starts the names of generated middlewares that do not make their router a protected one.
const passivePrefix = "_passive/"

// maxRuleBytes limits the generated rules of a namespace. A snippet can need other rules for each path.
const maxRuleBytes = 16 << 20

// digest returns a name for a value, and the value's size.
func digest(value any) (name string, size int) {
	text, _ := json.Marshal(value) // the types of package dynamic are plain data
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16]), len(text)
}

// define defines the middlewares that all paths of an Ingress share. Some of them count requests.
func (i *ingress) define() {
	slices.SortStableFunc(i.Middlewares, byOrder)
	for n := range i.Middlewares {
		m, at := &i.Middlewares[n], fmt.Sprintf("http.middlewares.%s/%d", i.name, n)
		if m.Name == "" {
			m.Name = i.add(at, i.String(), m.Value)
		}
	}
}

func byOrder(a, b middleware) int { return cmp.Compare(a.Order, b.Order) }

func (i *ingress) anyOf(names ...string) string {
	if len(names) == 1 {
		return names[0]
	}
	return i.share(middleware{Value: dynamic.Middleware{AnyOf: &dynamic.AnyOf{Middlewares: names}}, Protects: true})
}

// share defines a middleware without state, and returns its name. Equal ones in a namespace have the same name.
func (i *ingress) share(m middleware) string {
	name, size := digest(m.Value)
	name = i.Metadata.Namespace + "/_" + name
	if !m.Protects {
		name = passivePrefix + name
	}
	i.ruleBytes[i.Metadata.Namespace] += size / 16 // for the time that a repeated translation takes
	if !i.has("http.middlewares." + name) {
		i.ruleBytes[i.Metadata.Namespace] += size
	}
	return addShared(i, "http.middlewares."+name, m.Value)
}

// addShared defines an object that is named after its value, so that other Ingresses may define it too.
func addShared(i *ingress, path string, value any) string {
	i.deps.addOrigin(path + "@" + i.provider)
	return i.add(path, i.String(), value)
}

func (x *ingresses) nobody() []string {
	return []string{x.add("http.middlewares.nobody", "the provider", denyAll())}
}

// setMiddlewares sets the middlewares of a route. named are the middlewares of its Service.
func (r *ingressRoute) setMiddlewares(p ingressnginx.Path, named []string) {
	i := r.from
	if i.ruleBytes[i.Metadata.Namespace] > maxRuleBytes {
		i.note("path "+p.Path, Unsupported, "the snippets of the namespace are too large, so all requests are refused")
		r.middlewares, r.protected = i.nobody(), true
		return
	}
	if rules := i.controller.HostRules(p.Host); rules != nil && !i.closed {
		r.first = []string{i.share(middleware{Value: dynamic.Middleware{Rules: rules}, Protects: p.Host.Protects()})}
	}
	all := i.ForPath(p)
	for _, name := range named {
		all = append(all, middleware{Order: ingressnginx.OrderService, Name: name})
	}
	slices.SortStableFunc(all, byOrder)
	var alternatives []string
	at := 0
	for _, m := range all {
		if m.Name == "" && i.closed {
			continue
		} else if m.Name == "" {
			m.Name = i.share(m)
		}
		names := []string{m.Name}
		if m.Exempt != nil {
			names = []string{i.share(middleware{Value: *m.Exempt, Protects: true}), m.Name}
		}
		if m.Alternative && i.SatisfyAny {
			alternatives, at = append(alternatives, names...), len(r.middlewares)
		} else {
			r.middlewares = append(r.middlewares, i.anyOf(names...))
		}
	}
	if len(alternatives) > 0 {
		r.middlewares = slices.Insert(r.middlewares, at, i.anyOf(alternatives...))
	}
}

// nginxPath describes a path to package ingressnginx. p is nil for a default backend.
func (i *ingress) nginxPath(h *hostSettings, p *IngressPath, b ingressBackend) ingressnginx.Path {
	path := ingressnginx.Path{
		Fallback: p == nil && !b.rewritten, Service: b.name, Port: b.port, Host: h.forNamespace(i),
	}
	if p != nil {
		path.Path, path.Prefix, path.Exact, path.Regex = p.Path, p.Path, p.PathType == "Exact", h.regex
		if h.regex {
			path.Prefix = literalPrefix(p.Path)
		}
	}
	if len(i.ErrorCodes) > 0 {
		path.ErrorService = cmp.Or(i.annotatedBackend(), i.defaultBackend())
	}
	return path
}
