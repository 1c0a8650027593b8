package traefik

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
)

// repeatedServers converts a TCP or UDP server that is listed n times to one server with weight n. Repetition is the
// only way to weight such servers in Traefik.
func (c *converter) repeatedServers() {
	merge := func(_ *tree.Node, _ tree.Path, e tree.Entry) {
		first, counts := make(map[string]*tree.Node), make(map[*tree.Node]int)
		distinct := slices.DeleteFunc(slices.Clone(e.Value.Items), func(server *tree.Node) bool {
			address := server.Get("address")
			if address == nil || len(server.Entries()) > 1 {
				return false
			}
			same := first[address.Value]
			if same == nil {
				first[address.Value] = server
				return false
			}
			counts[same] = max(counts[same], 1) + 1
			return true
		})
		if len(counts) > 0 {
			e.Value.Items = distinct
		}
		for server, n := range counts {
			server.PutInteger("weight", n, server.Pos)
		}
	}
	c.root.Each("tcp.services.*.loadBalancer.servers", merge)
	c.root.Each("udp.services.*.loadBalancer.servers", merge)
}

// tcpServers converts the settings for connections to TCP servers. In weir, the dial timeout belongs to the service.
func (c *converter) tcpServers() {
	const noEffect = "has no effect: "
	transports := make(map[string]*tree.Node) // dialTimeout by the name of a transport
	take := func(parent *tree.Node, p tree.Path, name string) {
		for _, e := range slices.Clone(parent.Entries()) {
			switch {
			case strings.EqualFold(e.Key, "dialTimeout"):
				if e.Value.Value != "0" && e.Value.Value != "0s" { // zero selects the default
					transports[name] = e.Value
				}
			case strings.EqualFold(e.Key, "terminationDelay"):
				c.warn(p.Key(e.Key), e.Pos, noEffect+"each direction of a connection is closed separately", "")
			case strings.EqualFold(e.Key, "dialKeepAlive"):
				c.warn(p.Key(e.Key), e.Pos,
					noEffect+"the keep-alive of weir finds a vanished server within a minute", "")
			default:
				continue
			}
			parent.Drop(e.Key)
		}
	}
	c.root.Each("tcpServersTransport", func(_ *tree.Node, p tree.Path, e tree.Entry) {
		given := len(e.Value.Entries())
		take(e.Value, p, "")
		if given > 0 && len(e.Value.Entries()) == 0 {
			c.root.Drop(e.Key)
		}
	})
	c.root.Each("tcp.serversTransports.*", func(_ *tree.Node, p tree.Path, e tree.Entry) { take(e.Value, p, e.Key) })
	c.root.Each("tcp.services.*.loadBalancer", func(_ *tree.Node, p tree.Path, e tree.Entry) {
		balancer := e.Value
		if balancer.Kind != tree.Mapping {
			return
		}
		take(balancer, p, p.Text) // terminationDelay of Traefik v2
		name, transport := "", balancer.Get("serversTransport")
		switch {
		case transport == nil:
		case transport.Kind == tree.Mapping:
			name = p.Text
			take(transport, p.Key("serversTransport"), name)
		default:
			name = objectid.Named(transport.Value).Key()
		}
		if takeServerTLS(balancer.Get("servers")) {
			c.addToTransport(balancer,
				tree.Entry{Key: "tls", Pos: e.Pos, Value: &tree.Node{Kind: tree.Mapping, Pos: e.Pos}})
		}
		balancer.FixCase("proxyProtocol")
		if header, ok := balancer.Lookup("proxyProtocol"); ok && c.addToTransport(balancer, header) {
			balancer.Drop(header.Key)
		}
		if limit := cmp.Or(transports[p.Text], transports[name]); limit != nil && balancer.Get("connect") == nil {
			connect := &tree.Node{Kind: tree.Mapping, Pos: limit.Pos}
			connect.Put(tree.Entry{Key: "timeout", Pos: limit.Pos, Value: limit})
			balancer.Put(tree.Entry{Key: "connect", Pos: limit.Pos, Value: connect})
		}
	})
}

// addToTransport adds a setting to the serversTransport of a TCP service if it is missing there, and reports whether it
// did. Other services may share a named transport, so the service gets a modified copy.
func (c *converter) addToTransport(balancer *tree.Node, setting tree.Entry) (added bool) {
	own := balancer.Get("serversTransport")
	if own == nil {
		own = &tree.Node{Kind: tree.Mapping, Pos: setting.Pos}
		balancer.Put(tree.Entry{Key: "serversTransport", Pos: setting.Pos, Value: own})
	}
	if own.Kind == tree.Text {
		var named *tree.Node
		c.root.Each("tcp.serversTransports", func(_ *tree.Node, _ tree.Path, e tree.Entry) {
			named = e.Value.Get(objectid.Named(own.Value).Key())
		})
		if named == nil || named.Kind != tree.Mapping || named.Get(setting.Key) != nil {
			return false // the checker reports a missing transport
		}
		name := own.Value
		own = named.Clone()
		own.CopyOf = name
		balancer.Set("serversTransport", own)
	}
	if own.Kind != tree.Mapping || own.Get(setting.Key) != nil {
		return false
	}
	own.Put(setting)
	return true
}

// takeServerTLS reports whether all servers of a list have tls: true, and removes the key if so. It always removes tls:
// false.
func takeServerTLS(servers *tree.Node) bool {
	if servers == nil || len(servers.Items) == 0 {
		return false
	}
	secure := 0
	for _, server := range servers.Items {
		server.FixCase("tls")
		flag := server.Get("tls")
		if flag == nil {
			continue
		}
		switch yes, ok := flag.Bool(); {
		case yes:
			secure++
		case ok:
			server.Drop("tls")
		}
	}
	if secure < len(servers.Items) {
		return false
	}
	for _, server := range servers.Items {
		server.Drop("tls")
	}
	return true
}
