package route

import (
	"bytes"
	"maps"
	"regexp"
	"slices"

	"github.com/weirlb/weir/internal/rule"
)

// hosts is the index of routes: by host pattern, then by path.
type hosts struct {
	exact      map[string]*paths
	wildcards  map[string]*paths // by the name after the first label
	subdomains map[string]*paths // by the name that they end with
	regexps    []hostRegexp      // in order of their lowest rank
	byRegexp   map[string]*paths // the same indexes as in regexps, by expression
	any        *paths
	addresses  int // the number of IP addresses in exact
}

type hostRegexp struct {
	*regexp.Regexp
	*paths
}

// find returns the lowest rank of the matching routes, none if there is none.
func (h *hosts) find(r *Request) rank {
	best := h.exact[string(r.host)].find(r, none)
	if len(h.wildcards) > 0 {
		if dot := bytes.IndexByte(r.host, '.'); dot > 0 {
			best = h.wildcards[string(r.host[dot+1:])].find(r, best)
		}
	}
	if len(h.subdomains) > 0 {
		for i := 1; i < len(r.host); i++ {
			if r.host[i] == '.' {
				best = h.subdomains[string(r.host[i+1:])].find(r, best)
			}
		}
	}
	for _, re := range h.regexps {
		if re.best >= best {
			break
		}
		if re.Match(r.host) {
			best = re.find(r, best)
		}
	}
	return h.any.find(r, best)
}

// has reports whether there is a route for the host, which must be in canonical form.
func (h *hosts) has(host []byte) bool {
	if h.any != nil || h.exact[string(host)] != nil || (len(host) == 0 && h.addresses > 0) {
		return true
	}
	if dot := bytes.IndexByte(host, '.'); dot > 0 && h.wildcards[string(host[dot+1:])] != nil {
		return true
	}
	if len(h.subdomains) > 0 {
		for i := 1; i < len(host); i++ {
			if host[i] == '.' && h.subdomains[string(host[i+1:])] != nil {
				return true
			}
		}
	}
	for _, re := range h.regexps {
		if re.Match(host) {
			return true
		}
	}
	return false
}

// at returns the index of a place's host pattern, and creates it if needed.
func (h *hosts) at(p *place) *paths {
	switch name := p.host.Name; p.host.Kind {
	case rule.Exact:
		if p.address && h.exact[name] == nil {
			h.addresses++
		}
		return pathsFor(&h.exact, name)
	case rule.Wildcard:
		return pathsFor(&h.wildcards, name[len("*."):])
	case rule.Subdomains:
		return pathsFor(&h.subdomains, name[len("**."):])
	case rule.Regexp:
		if h.byRegexp[name] == nil {
			h.regexps = append(h.regexps, hostRegexp{p.regexp, pathsFor(&h.byRegexp, name)})
		}
		return h.byRegexp[name]
	}
	if h.any == nil {
		h.any = newPaths()
	}
	return h.any
}

// clone returns a copy that shares the indexes of the host patterns with h.
func (h hosts) clone() hosts {
	h.exact, h.wildcards, h.subdomains = maps.Clone(h.exact), maps.Clone(h.wildcards), maps.Clone(h.subdomains)
	h.regexps, h.byRegexp = slices.Clone(h.regexps), maps.Clone(h.byRegexp)
	return h
}

// remove removes the index of a host pattern and returns it, or returns nil if there is none.
func (h *hosts) remove(host rule.HostPattern) (old *paths) {
	take := func(m map[string]*paths, key string) {
		old = m[key]
		delete(m, key)
	}
	switch host.Kind {
	case rule.Exact:
		take(h.exact, host.Name)
		if old != nil && isAddress(host.Name) {
			h.addresses--
		}
	case rule.Wildcard:
		take(h.wildcards, host.Name[len("*."):])
	case rule.Subdomains:
		take(h.subdomains, host.Name[len("**."):])
	case rule.Regexp:
		take(h.byRegexp, host.Name)
		h.regexps = slices.DeleteFunc(h.regexps, func(re hostRegexp) bool { return re.paths == old })
	default:
		old, h.any = h.any, nil
	}
	return old
}

// pathsFor returns the index stored under key, and creates it if needed.
func pathsFor(m *map[string]*paths, key string) *paths {
	if *m == nil {
		*m = make(map[string]*paths)
	}
	p := (*m)[key]
	if p == nil {
		p = newPaths()
		(*m)[key] = p
	}
	return p
}

func newPaths() *paths { return &paths{best: none} }
