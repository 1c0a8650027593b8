package config

import (
	"net/netip"
	"slices"

	"github.com/weirlb/weir/config/internal/tree"
)

// clientListKeys are the keys of an entry of listen that define a middleware.
type clientListKeys struct {
	Allow []netip.Prefix `yaml:"allow" doc:"Client addresses or networks to accept. Default: all clients."`
	Deny  []netip.Prefix `yaml:"deny" doc:"Client addresses or networks to reject, even if allow lists them."`
}

// clientListKinds has the kind of middleware for each of these keys.
var clientListKinds = map[string]string{"allow": "ipAllowList", "deny": "ipDenyList"}

// addClientList adds the middleware NAME-allow or NAME-deny to long, the expansion of an entry, as the first of its
// router.
func (s *shortForm) addClientList(at, network, name string, key tree.Entry, long *tree.Node) {
	middleware, kind := name+"-"+key.Key, clientListKinds[key.Key]
	list := long
	for _, section := range []string{network, "middlewares", middleware, kind} {
		list = list.Section(section, key.Pos)
	}
	list.Put(tree.Entry{Key: "sourceRange", Pos: key.Pos, Value: key.Value})
	addTo(&s.entries, network+".middlewares."+middleware+"."+kind+".sourceRange", at+"."+key.Key)

	router := long.At(network, "routers", name)
	router.FixCase("middlewares")
	first := []*tree.Node{{Kind: tree.Text, Pos: key.Pos, Value: middleware}}
	all := &tree.Node{Kind: tree.List, Pos: key.Pos, Items: slices.Concat(first, router.Get("middlewares").Elements())}
	router.Drop("middlewares")
	router.Put(tree.Entry{Key: "middlewares", Pos: key.Pos, Value: all})
}
