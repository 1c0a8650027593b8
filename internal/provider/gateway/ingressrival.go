package gateway

import (
	"iter"
	"strings"
)

// Two controllers can serve the same host and path at different addresses. If weir replaces both, the Ingresses become
// rivals, and only one of them gets the requests.

// className returns the class that an Ingress names, or "".
func (i *Ingress) className() string {
	return or(i.Spec.ClassName, i.Metadata.Annotations[classAnnotation])
}

// hostPaths yields each path of an Ingress with its host, such as shop.example.com/cart.
func hostPaths(i *Ingress) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, r := range i.Spec.Rules {
			for _, p := range r.HTTP.Paths {
				if !yield(hostName(r.Host) + "/" + strings.Trim(p.Path, "/")) {
					return
				}
			}
		}
	}
}

// noteRivals reports the paths of ingress-nginx's Ingresses that an Ingress of the other provider has too.
func noteRivals(x *ingresses, isOwn, isOther func(*Ingress) bool) {
	const text = "an Ingress of another class has the same host and path, and gets the requests only if it alone has " +
		"a restriction: remove one of them, or use separate entrypoints"
	var own []*Ingress
	for _, i := range x.Ingresses {
		x.deps.enter(i)
		if isOwn(i) {
			own = append(own, i)
		} else if isOther(i) {
			for path := range hostPaths(i) {
				x.deps.mark(rivalFact.of(path))
			}
		}
	}
	for _, i := range own {
		x.deps.enter(i)
		for path := range hostPaths(i) {
			if x.deps.marked(rivalFact.of(path)) {
				x.notes = append(x.notes, Note{i, "path " + path, Unsupported, text})
			}
		}
	}
}
