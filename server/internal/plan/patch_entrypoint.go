package plan

import (
	"cmp"
	"errors"
	"slices"
	"sort"
	"strings"

	"github.com/weirlb/weir/internal/provider/sorted"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/control"
)

// entrypoint patches the routes of an entrypoint.
func (x *patcher) entrypoint(name string) error {
	e := x.base.Entrypoints[name]
	old, now := x.old.Entrypoints[name], x.now.Entrypoints[name]
	http, tcp := x.scope.HTTP.Routers, x.scope.TCP.Routers
	removed, added := x.old.RoutesOf(name, http), x.now.RoutesOf(name, http)
	removedTCP, addedTCP := among(old.Routers, tcp), among(now.Routers, tcp)
	changedTCP := len(removedTCP)+len(addedTCP) > 0
	switch {
	case !control.Equal(x.base.RoutesOf(name, http), removed), !slices.Equal(among(e.Routers, tcp), removedTCP):
		return errors.New("the changed routers depend on its other routers")
	case !changedTCP && control.Equal(old, now):
		return nil
	case x.cfg.EntryPoints[name].ForwardsInKernel(): // its routers exclude each other
		return errors.New("it uses kernel forwarding")
	case control.Equal(e, old): // the excerpts have all its routers
		x.next.Entrypoints[name] = now
		x.replaced = append(x.replaced, name)
		return nil
	case e.UDP != nil:
		return errors.New("its UDP settings depend on other objects")
	}
	if !control.Equal(removed, added) {
		patched, err := e.HTTP.patch(name, removed, added)
		if err != nil {
			return err
		}
		e.HTTP = patched
	}
	e.Routers = sorted.Patch(e.Routers, removedTCP, addedTCP, strings.Compare)
	if len(e.Routers) == 0 {
		e.Routers = nil
	}
	x.next.Entrypoints[name] = e
	if changedTCP && !x.keepsNotFound(name) {
		return errors.New("its response to clients without a router changes")
	}
	return nil
}

// keepsNotFound reports whether an entrypoint responds with 404 to the same kinds of clients as before.
func (x *patcher) keepsNotFound(name string) bool {
	hasPlaintext := func(p *Plan) bool {
		return slices.ContainsFunc(p.Entrypoints[name].Routers, func(r string) bool { return p.Routers[r].TLS == l4.NoTLS })
	}
	sends := func(p *Plan) [2]bool {
		e := p.Entrypoints[name]
		if !hasPlaintext(x.old) && !hasPlaintext(x.now) && len(e.Routers) > 0 {
			return [2]bool{!x.cfg.AlertsTLSClients(), !x.cfg.AlertsTLSClients()} // the other routers are unchanged
		}
		plain, secure := (&compiler{cfg: x.cfg, plan: p}).sendsNotFound(&e, len(e.httpRoutes()))
		return [2]bool{plain, secure}
	}
	return sends(x.base) == sends(x.next)
}

// among returns the names that a sorted list contains.
func among(list, names []string) (found []string) {
	for _, name := range names {
		if contains(list, name) {
			found = append(found, name)
		}
	}
	return found
}

func contains(list []string, name string) bool {
	_, found := slices.BinarySearch(list, name)
	return found
}

// RoutesOf returns the routes that some HTTP routers without parents have at an entrypoint.
func (p *Plan) RoutesOf(entrypoint string, routers []string) (routes []HTTPRoute) {
	e := p.Entrypoints[entrypoint]
	all := sortedRoutes(entrypoint, e.httpRoutes())
	for _, name := range routers {
		if i, ok := searchRoutes(all, name); ok {
			routes = append(routes, all[i])
		}
	}
	return routes
}

// sortedRoutes returns the routes of an entrypoint without that of its redirection, which comes last.
func sortedRoutes(entrypoint string, routes []HTTPRoute) []HTTPRoute {
	if n := len(routes); n > 0 && routes[n-1].Router == redirectName(entrypoint) {
		return routes[:n-1]
	}
	return routes
}

func searchRoutes(all []HTTPRoute, router string) (int, bool) {
	return sort.Find(len(all), func(i int) int { return strings.Compare(router, all[i].Router) })
}

// patch returns a copy of e with some routes replaced. e may be nil.
func (e *HTTPEntrypoint) patch(name string, removed, added []HTTPRoute) (*HTTPEntrypoint, error) {
	if e == nil || len(e.Routes) == 0 || len(e.Routes)+len(added) == len(removed) {
		return nil, errors.New("it gets its first or loses its last HTTP router")
	}
	next, routes := *e, sortedRoutes(name, e.Routes)
	byRouter := func(a, b HTTPRoute) int { return strings.Compare(a.Router, b.Router) }
	next.Routes = append(sorted.Patch(routes, removed, added, byRouter), e.Routes[len(routes):]...)
	if err := next.patchHosts(removed, added); err != nil {
		return nil, err
	}
	return &next, nil
}

var errTLSConflict = errors.New("routers have different TLS options for one host")

// patchHosts updates Hosts after routes were replaced.
func (e *HTTPEntrypoint) patchHosts(removed, added []HTTPRoute) error {
	if slices.EqualFunc(removed, added, func(a, b HTTPRoute) bool {
		return a.Router == b.Router && a.TLSKey == b.TLSKey && a.blocks == b.blocks &&
			slices.Equal(a.tlsHosts, b.tlsHosts)
	}) {
		return nil
	}
	keys := make(map[rule.HostPattern]string) // the TLS keys of the hosts concerned
	for _, r := range slices.Concat(removed, added) {
		for _, host := range r.tlsHosts {
			if host == anyHost {
				return errors.New("a changed HTTPS router matches any host")
			}
			if cmp.Or(keys[host], r.TLSKey) != r.TLSKey {
				return errTLSConflict
			}
			keys[host] = r.TLSKey
		}
	}
	if len(keys) == 0 {
		return nil
	}
	used := make(map[rule.HostPattern]bool)
	for i := range e.Routes {
		for _, host := range e.Routes[i].tlsHosts {
			if key, concerned := keys[host]; concerned && key != e.Routes[i].TLSKey {
				return errTLSConflict
			} else if concerned {
				used[host] = true
			}
		}
	}
	var obsolete, fresh []HostTLS
	for host, key := range keys {
		switch _, found := slices.BinarySearchFunc(e.Hosts, HostTLS{Host: host}, CompareHosts); {
		case used[host] && !found:
			fresh = append(fresh, HostTLS{host, key})
		case found && !used[host]:
			obsolete = append(obsolete, HostTLS{Host: host})
		}
	}
	before := len(e.Hosts)
	e.Hosts = sorted.Patch(e.Hosts, obsolete, fresh, CompareHosts)
	if before <= 1 || len(e.Hosts) <= 1 { // the entry for all other hosts comes with the first named host
		return errors.New("it gets its first or loses its last HTTPS host")
	}
	return nil
}

// tls adds the TLS settings that the patched routers need, and removes the settings that nothing needs any more.
func (x *patcher) tls() bool {
	used := func(p *Plan) (keys []string) {
		for name, e := range p.Entrypoints {
			for _, r := range p.RoutesOf(name, x.scope.HTTP.Routers) {
				keys = append(keys, r.TLSKey)
			}
			for i := 0; e.HTTP != nil && slices.Contains(x.replaced, name) && i < len(e.HTTP.Hosts); i++ {
				keys = append(keys, e.HTTP.Hosts[i].TLSKey)
			}
		}
		for _, name := range x.scope.TCP.Routers {
			keys = append(keys, p.Routers[name].TLSKey)
		}
		return keys
	}
	return patchShared(&x.next.TLS, pick(x.old.TLS, used(x.old)), pick(x.now.TLS, used(x.now)), func(key string) bool {
		return x.next.hasTLSRouter(func(other string) bool { return other == key }) || x.next.hasTLSHost(key)
	})
}

// hasTLSRouter reports whether a router terminates TLS with settings whose key matches.
func (p *Plan) hasTLSRouter(match func(key string) bool) bool {
	return anyValue(p.Routers, func(r Router) bool { return match(r.TLSKey) }) ||
		anyValue(p.Entrypoints, func(e Entrypoint) bool {
			return slices.ContainsFunc(e.httpRoutes(), func(r HTTPRoute) bool { return match(r.TLSKey) })
		})
}

func (p *Plan) hasTLSHost(key string) bool {
	return anyValue(p.Entrypoints, func(e Entrypoint) bool {
		return e.HTTP != nil && slices.ContainsFunc(e.HTTP.Hosts, func(h HostTLS) bool { return h.TLSKey == key })
	})
}
