package gateway

import "strings"

// patternsFor returns the patterns that cover a host or pattern, longest first: *.b.example, *.example and "".
func patternsFor(host string) (all []string) {
	for rest, more := host, host != ""; more; {
		if _, rest, more = strings.Cut(rest, "."); more && "*."+rest != host {
			all = append(all, "*."+rest)
		}
	}
	if host != "" {
		all = append(all, "")
	}
	return all
}

// hostIndex finds a route with an overlapping host in constant time.
type hostIndex struct {
	at    map[string]hostOwner // by host or pattern
	below map[string]hostOwner // by pattern: the first host that it covers
}

// hostOwner is the first route that has a host.
type hostOwner struct {
	host  string
	route *Route
}

func (x *hostIndex) add(host string, r *Route) {
	if _, has := x.at[host]; has {
		return
	}
	if x.at == nil {
		x.at, x.below = make(map[string]hostOwner), make(map[string]hostOwner)
	}
	x.at[host] = hostOwner{host, r}
	for _, pattern := range patternsFor(host) {
		if _, has := x.below[pattern]; !has {
			x.below[pattern] = hostOwner{host, r}
		}
	}
}

// find returns a route whose host overlaps the given host or pattern. The route is nil if there is none.
func (x *hostIndex) find(host string) hostOwner {
	if len(x.at) == 0 {
		return hostOwner{}
	}
	if o, has := x.at[host]; has {
		return o
	}
	for _, pattern := range patternsFor(host) {
		if o, has := x.at[pattern]; has {
			return o
		}
	}
	return x.below[host]
}
