package config

import (
	"net/netip"
	"slices"

	"github.com/weirlb/weir/config/internal/tree"
)

// allowKeys are the keys of an entry of listen that define a middleware.
type allowKeys struct {
	Allow []netip.Prefix `yaml:"allow" doc:"Client addresses or networks to accept. Default: all clients."`
}

// addAllowList adds the middleware NAME-allow to long, the expansion of an entry, as the first of its router.
func (s *shortForm) addAllowList(at, network, name string, key tree.Entry, long *tree.Node) {
	middleware := name + "-allow"
	list := long
	for _, section := range []string{network, "middlewares", middleware, "ipAllowList"} {
		list = list.Section(section, key.Pos)
	}
	list.Put(tree.Entry{Key: "sourceRange", Pos: key.Pos, Value: key.Value})
	addTo(&s.entries, network+".middlewares."+middleware+".ipAllowList.sourceRange", at+".allow")

	router := long.At(network, "routers", name)
	router.FixCase("middlewares")
	first := []*tree.Node{{Kind: tree.Text, Pos: key.Pos, Value: middleware}}
	all := &tree.Node{Kind: tree.List, Pos: key.Pos, Items: slices.Concat(first, router.Get("middlewares").Elements())}
	router.Drop("middlewares")
	router.Put(tree.Entry{Key: "middlewares", Pos: key.Pos, Value: all})
}
