package config

import (
	"fmt"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/address"
	"github.com/weirlb/weir/internal/appproto"
)

// The section listen is a short form. Before the tree is decoded, each of its entries is replaced by an entrypoint, a
// router and a service of the same name. The values keep their positions, so errors point to the entry.

const listenSection = "listen"

// listenerKeys are the keys of an entry of listen, by the object that they belong to.
type listenerKeys struct{ entryPoint, router, loadBalancer, readPort []field }

func listenerKeysOf(network string) listenerKeys {
	router, loadBalancer := reflect.TypeFor[TCPRouter](), reflect.TypeFor[LoadBalancer]()
	entryPoint := []string{"maxConnections", "whenFull", "proxyProtocol", "keepConnections", "directTLS"}
	readPort := keysOf(reflect.TypeFor[readPortKeys]())
	if network == "udp" {
		readPort = nil
		router, loadBalancer = reflect.TypeFor[UDPRouter](), reflect.TypeFor[UDPLoadBalancer]()
		entryPoint = []string{"udp"}
	}
	entryPoint = append(entryPoint,
		"address", "transport", "forwarding", "keepClientAddress", "directServerReturn", "conntrackEvents")
	only := func(t reflect.Type, keys ...string) []field {
		return slices.DeleteFunc(slices.Clone(keysOf(t)), func(f field) bool { return !slices.Contains(keys, f.key) })
	}
	return listenerKeys{
		only(reflect.TypeFor[EntryPoint](), entryPoint...), only(router, "middlewares", "tls"), keysOf(loadBalancer),
		readPort,
	}
}

func (k listenerKeys) all() []field {
	return slices.Concat(k.entryPoint, k.router, k.loadBalancer, k.readPort, keysOf(reflect.TypeFor[clientListKeys]()))
}

// shortForm expands the section listen.
type shortForm struct {
	entries  map[string]string // the entry's path for the path of each generated object
	problems Problems
	warnings Problems
}

// expandListen replaces the section listen of a tree by its long form.
func expandListen(root *tree.Node) *shortForm {
	s := new(shortForm)
	section := root.Get(listenSection)
	root.Drop(listenSection)
	if section == nil || !s.checkMap(listenSection, section) {
		return s
	}
	for _, e := range section.Entries() {
		if wrong := nameError(e.Key, true); wrong != nil {
			s.fail(listenSection, e.Pos, wrong.message, wrong.hint)
			continue
		}
		at := listenSection + "." + e.Key
		if !s.checkMap(at, e.Value) {
			continue
		}
		entries, problems := resolveURLs(at, e)
		s.problems = append(s.problems, problems...)
		for _, e := range entries {
			long := s.expand(at, e)
			s.problems = append(s.problems, normalizeKeys(long)...)
			for _, p := range tree.Merge(root, long) {
				s.fail(at, e.Pos, p.Path+" is "+p.Message,
					"an entry of listen defines an entrypoint, a router and a service; choose another name")
			}
		}
	}
	return s
}

func (s *shortForm) fail(at string, pos tree.Position, message, hint string) {
	s.problems = append(s.problems, pos.Problem(at, message, hint))
}

// checkMap reports whether a value is a map, and records a problem for each duplicate key.
func (s *shortForm) checkMap(at string, n *tree.Node) bool {
	if n.Kind != tree.Mapping {
		s.fail(at, n.Pos, "expected a map, found "+n.Describe(),
			`write it like listen: { orders: { address: ":5432", servers: [db1, db2] } }`)
	}
	var d decoder
	d.duplicates(tree.Path{Text: at}, n)
	s.problems = append(s.problems, d.problems...)
	return n.Kind == tree.Mapping
}

// expand returns a document with the three objects of an entry, which it consumes.
func (s *shortForm) expand(at string, entry tree.Entry) *tree.Node {
	written := entry.Value
	written.FixCase("address", "readPort", "allow", "deny")
	listen := listenAddress(written.Get("address"))
	long := &tree.Node{Kind: tree.Mapping, Pos: entry.Pos}
	object := func(path ...string) *tree.Node {
		addTo(&s.entries, strings.Join(path, "."), at)
		n := long
		for _, key := range path {
			n = n.Section(key, entry.Pos)
		}
		return n
	}
	entryPoint := object(entryPoints, entry.Key)
	router := object(listen.Network, "routers", entry.Key)
	loadBalancer := object(listen.Network, "services", entry.Key, "loadBalancer")

	entryPoint.PutText("dedicated", "true", entry.Pos)
	router.PutText("service", entry.Key, entry.Pos)
	names := &tree.Node{Kind: tree.List, Pos: entry.Pos, Items: []*tree.Node{router.Get("service").Clone()}}
	router.Put(tree.Entry{Key: entryPoints, Pos: entry.Pos, Value: names})
	if listen.Network == "tcp" {
		router.PutText("rule", "HostSNI(`*`)", entry.Pos)
	}
	keys := listenerKeysOf(listen.Network)
	for _, e := range written.Entries() {
		switch {
		case fieldByKey(keys.entryPoint, e.Key) != nil:
			entryPoint.Put(e)
		case fieldByKey(keys.router, e.Key) != nil:
			s.refuseEmpty(at, e)
			router.Put(e)
		case fieldByKey(keys.loadBalancer, e.Key) != nil:
			loadBalancer.Put(e)
		case clientListKinds[e.Key] != "":
			s.refuseEmpty(at, e)
		case e.Key == "readPort" && keys.readPort != nil:
		default: // never tolerated, because it may be a misspelling of middlewares
			hint := unknownListenerKeyHint(written, e.Key, listen.Network)
			if written.Get("address") == nil && fieldByKey(keys.all(), entry.Key) != nil {
				hint = "indent " + entry.Key + " further, so that it is inside an entry of listen"
			}
			s.fail(at+"."+abbreviated(e.Key), e.Pos, "unknown key", hint)
		}
	}
	s.completeServers(at, loadBalancer, listen)
	for _, key := range []string{"deny", "allow"} {
		if e, ok := written.Lookup(key); ok {
			s.addClientList(at, listen.Network, entry.Key, e, long)
		}
	}
	if e, ok := written.Lookup("readPort"); ok && keys.readPort != nil {
		s.addReadPort(at, entry.Key, e, long)
	}
	return long
}

// refuseEmpty reports an empty value of allow, deny, middlewares, tls or tls.options, as left by an unset variable.
// The decoder tolerates some of these for the sake of Traefik's files.
func (s *shortForm) refuseEmpty(at string, e tree.Entry) {
	at += "." + e.Key
	if isBlank(e.Value) {
		s.fail(at, e.Pos, "must not be empty", "check for an unset variable, or remove the key")
	}
	for _, inner := range e.Value.Entries() {
		if strings.EqualFold(inner.Key, "options") {
			s.refuseEmpty(at, inner)
		}
	}
}

// isBlank reports whether a value, or an item of it, names nothing.
func isBlank(n *tree.Node) bool {
	switch n.Kind {
	case tree.Text:
		return strings.Trim(n.Value, ", \t\n") == ""
	case tree.List:
		return len(n.Items) == 0 || slices.ContainsFunc(n.Items, isBlank)
	}
	return n.Kind == tree.Null
}

// listenAddress parses the address of an entry. For an invalid address, which the checker reports, it returns a
// substitute that causes no further errors. n may be nil.
func listenAddress(n *tree.Node) Listen {
	substitute := Listen{Network: "tcp", First: 1, Last: 1}
	if n == nil {
		return substitute
	}
	if l, err := ParseListen(n.Value); err == nil {
		return l
	}
	if strings.HasSuffix(strings.ToLower(n.Value), "/udp") {
		substitute.Network = "udp"
	}
	return substitute
}

func unknownListenerKeyHint(entry *tree.Node, key, network string) string {
	fields := listenerKeysOf(network).all()
	if hint := misplacedHint(entry, fields, key); hint != "" {
		return hint
	}
	site := keySite{listenerShape, network}
	switch _, below := site.nearest(key); {
	case !below && fieldByKey(listenerKeysOf("udp").all(), key) != nil:
		return "only for an address that ends in /udp"
	case fieldByKey(listenerKeysOf("tcp").all(), key) != nil:
		return "only for a TCP address"
	}
	var known []string
	for _, f := range fields {
		known = append(known, f.key)
	}
	return site.hint(key, known)
}

// completeServers adds the default port to the servers.
func (s *shortForm) completeServers(at string, loadBalancer *tree.Node, listen Listen) {
	loadBalancer.FixCase("keepPort")
	keepsPort := loadBalancer.Get("keepPort") != nil
	protocol := appproto.Unknown
	loadBalancer.Each("healthCheck.type", func(_ *tree.Node, _ tree.Path, e tree.Entry) {
		protocol = appproto.Recognize(listen.Network, strings.ToLower(e.Value.Value), nil)
	})
	for i, server := range loadBalancer.Get("servers").Elements() {
		here, n := fmt.Sprintf("%s.servers[%d]", at, i), server.Get("address")
		if n != nil && address.LooksLikeSRV(n.Value) {
			name, _, _ := strings.Cut(abbreviated(n.Value), ":")
			s.warnings = append(s.warnings, n.Pos.Problem(here, "is looked up as a host", "for SRV records, write srv://"+name))
		}
		host, ok := hostWithoutPort(n)
		if !ok {
			continue
		}
		n.Value = net.JoinHostPort(host, strconv.Itoa(int(listen.First)))
		switch {
		case keepsPort:
		case listen.First != listen.Last:
			s.fail(here, n.Pos, "has no port, and address has a range of ports",
				"add a port, or set keepPort: true to use the port that the client connected to")
		case protocol.Database && !protocol.HasPort(listen.First):
			usual := net.JoinHostPort(host, strconv.Itoa(int(protocol.Ports[0])))
			s.warnings = append(s.warnings, n.Pos.Problem(here, "has no port, so it gets the port of address",
				fmt.Sprintf("write %q for the database's standard port, or %q if that is intended", usual, n.Value)))
		}
	}
}

// hostWithoutPort returns the name or IP address in a value that has nothing else. n may be nil.
func hostWithoutPort(n *tree.Node) (host string, ok bool) {
	if n == nil || n.Kind != tree.Text || n.Value == "" {
		return "", false
	}
	if ip, err := netip.ParseAddr(strings.Trim(n.Value, "[]")); err == nil {
		return ip.String(), true
	}
	return n.Value, !strings.Contains(n.Value, ":")
}

// shortenPaths replaces the paths of generated objects by the paths that the user wrote.
func (s *shortForm) shortenPaths(problems Problems) {
	for i, p := range problems {
		if object, ok := ownerIn(s.entries, p.Path); ok {
			problems[i].Path = s.entries[object] + strings.TrimPrefix(p.Path, object)
			problems[i].Hint = shortHint(p, object)
		}
	}
}

// shortHint returns the hint of a problem in a generated object. For a misplaced key, it prefers a place in the entry.
func shortHint(p Problem, object string) string {
	parent, key := parentPath(p.Path), p.Path[strings.LastIndexByte(p.Path, '.')+1:]
	general := strings.HasPrefix(p.Hint, belongs) || strings.HasPrefix(p.Hint, knownHere)
	if p.Message != "unknown key" || !general {
		return p.Hint
	}
	site := keySite{listenerShape + strings.TrimPrefix(parent, object), siteOf(object).protocol}
	where, _ := site.nearest(key)
	if strings.Contains(where, listenSection+".") || strings.HasSuffix(where, needsLongForm) {
		return belongs + where
	}
	return p.Hint
}

// listenSchema returns the JSON Schema of the section.
func listenSchema(s *schemas) map[string]any {
	server := map[string]any{"anyOf": []any{stringSchema(field{need: true}), s.reference(reflect.TypeFor[Server]())}}
	var entries []any
	for _, network := range []string{"tcp", "udp"} {
		properties := make(map[string]any)
		for _, f := range listenerKeysOf(network).all() {
			properties[f.key] = described(s.of(f.typ, f), f.doc)
		}
		properties["servers"] = described(map[string]any{"type": "array", "items": server},
			"Servers, each as an address, a URL or a map. The default port comes from the scheme, or else from address.")
		entries = append(entries, map[string]any{
			"type": "object", "properties": properties, "required": []string{"address"}, "additionalProperties": false,
		})
	}
	section := s.of(reflect.TypeFor[map[string]*EntryPoint](), field{})
	section["additionalProperties"] = map[string]any{"anyOf": entries}
	return described(section, "TCP and UDP load balancers, by name. Each entry is a short form of an entrypoint, "+
		"a router and a service with that name.")
}
