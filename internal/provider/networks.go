package provider

import (
	"cmp"
	"slices"
	"strings"
)

// MissingNetwork returns the network that the labels name if the object is not connected to it, and "" otherwise. weir falls back to another network, on which the object may be unreachable.
func (o *Object) MissingNetwork() string {
	var names [2]string
	for label, value := range o.Labels {
		if prefix, rest, _ := strings.Cut(label, "."); strings.EqualFold(rest, "docker.network") {
			if i := slices.IndexFunc([]string{"weir", "traefik"}, func(p string) bool { return strings.EqualFold(p, prefix) }); i >= 0 {
				names[i] = value
			}
		}
	}
	name := cmp.Or(names[0], names[1])
	published := slices.ContainsFunc(o.Ports, func(p Port) bool { return p.Public })
	if published || len(o.Networks) == 0 || slices.ContainsFunc(o.Networks, func(n Network) bool { return n.Name == name }) {
		return ""
	}
	return name
}
