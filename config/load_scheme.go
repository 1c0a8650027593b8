package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/address"
)

// An entry of listen may have URLs as addresses, with the same meaning as in "weir proxy". This file rewrites such an
// entry with plain addresses and the keys that the scheme implies.

// urlEntry is an entry of listen while its URLs are replaced.
type urlEntry struct {
	at       string
	node     *tree.Node
	service  *address.Service
	problems Problems
}

// resolveURLs returns the entries that replace an entry: two for dns://, and otherwise one.
func resolveURLs(at string, entry tree.Entry) ([]tree.Entry, Problems) {
	entry.Value = entry.Value.Clone() // YAML aliases share nodes
	entry.Value.FixCase("address", "servers", "discovery")
	u := &urlEntry{at: at, node: entry.Value}
	servers := serverMaps(u.node.Get("servers"))
	parsed := make([][]address.Address, len(servers))
	for i, server := range servers {
		if n := server.Get("address"); isURLOrList(n) {
			var err error
			parsed[i], err = address.Parse(n.Value)
			u.check(fmt.Sprintf("servers[%d]", i), n, err)
		}
	}
	from := u.node.Get("address")
	if from == nil {
		from = &tree.Node{Pos: entry.Pos} // the decoder reports the missing key
	}
	u.check("address", from, u.resolveAddress(from, slices.Concat(parsed...)))
	if len(u.problems) > 0 {
		return nil, u.problems
	}
	u.resolveServers(servers, parsed)
	switch scheme := u.service.From.Scheme; {
	case address.IsDatabase(scheme):
		addDefaults(u.node, u.databaseKeys(), from.Pos)
	case scheme == "dns":
		return dnsEntries(entry, from.Pos), u.problems
	}
	return []tree.Entry{entry}, u.problems
}

// check records the error of a value, if there is one.
func (u *urlEntry) check(key string, n *tree.Node, err error) {
	if err == nil {
		return
	}
	hint := ""
	if errors.Is(err, address.ErrPassword) {
		hint = "write " + address.Redact(n.Value) + "; health checks read the password from healthCheck.passwordFile"
	}
	if errors.Is(err, address.ErrSpaces) && slices.ContainsFunc(strings.Fields(n.Value), isServerOption) {
		err = errors.New("options cannot follow the address")
		hint = "write a map with address and weight, or priority: 1 for a backup; healthCheck sets the check"
	}
	u.problems = append(u.problems, n.Pos.Problem(u.at+"."+key, err.Error(), hint))
}

// isServerOption reports whether a word is a common option of a server in HAProxy.
func isServerOption(word string) bool {
	return slices.Contains([]string{"check", "backup", "weight", "maxconn"}, word)
}

// isURLOrList reports whether a value needs more than the parser of the long form. n may be nil.
func isURLOrList(n *tree.Node) bool {
	if n == nil || n.Kind != tree.Text || strings.HasPrefix(strings.ToLower(n.Value), "unix:") {
		return false
	}
	return strings.ContainsAny(n.Value, "/, =@") && !strings.Contains(n.Value, "${")
}

// serverMaps converts the value of servers to a list of maps, and returns them. servers may be nil.
func serverMaps(servers *tree.Node) []*tree.Node {
	switch {
	case servers == nil:
		return nil
	case isURLOrList(servers) && strings.ContainsAny(servers.Value, "/=@") && !strings.Contains(servers.Value, "unix:"):
		*servers = tree.Node{Kind: tree.List, Pos: servers.Pos, Items: []*tree.Node{servers.Clone()}} // commas are part of it
	case servers.Kind == tree.Text:
		*servers = *servers.AsList()
	}
	for _, server := range servers.Items {
		if server.Kind != tree.Mapping {
			text := server.Clone()
			*server = tree.Node{Kind: tree.Mapping, Pos: text.Pos}
			server.Put(tree.Entry{Key: "address", Pos: text.Pos, Value: text})
		}
		server.FixCase("address")
	}
	return servers.Items
}

// resolveAddress sets the service, and removes the scheme from n, the entry's address.
func (u *urlEntry) resolveAddress(n *tree.Node, servers []address.Address) (err error) {
	var from address.Address
	isURL := strings.Contains(n.Value, "://")
	if isURL {
		if from, err = address.ParseOne(n.Value); err != nil {
			return err
		}
	} else if strings.Contains(n.Value, "/") {
		from.Scheme = listenAddress(n).Network
	}
	if u.service, err = address.NewService(from, servers); err != nil {
		return err
	}
	u.service.From.Scheme = cmp.Or(u.service.From.Scheme, "tcp")
	from = u.service.From
	if from.Host == "localhost" {
		from.Host = "127.0.0.1"
	}
	switch {
	case address.IsHTTP(from.Scheme):
		return errors.New("listen does not route HTTP; use the section http, which weir proxy --print writes, " +
			"or write tcp:// to forward connections")
	case isURL && from.Port == 0:
		return fmt.Errorf("a port is required, as in %s://:5432", from.Scheme)
	case isURL:
		n.Value = from.HostPort()
	}
	if from.Scheme == "udp" {
		useUDP(n)
	}
	return nil
}

// useUDP adds /udp to an address without a network. n may be nil.
func useUDP(n *tree.Node) {
	if n != nil && n.Kind == tree.Text && !strings.Contains(n.Value, "/") {
		n.Value += "/udp"
	}
}

// resolveServers replaces each server by its parsed addresses, if it has any, and adds the scheme's port.
func (u *urlEntry) resolveServers(servers []*tree.Node, parsed [][]address.Address) {
	var plain []*tree.Node
	for i, server := range servers {
		key, n := fmt.Sprintf("servers[%d]", i), server.Get("address")
		if host, ok := hostWithoutPort(n); ok && parsed[i] == nil {
			parsed[i] = []address.Address{{Host: host}}
		}
		if parsed[i] == nil {
			_, err := u.service.Add(address.Address{})
			u.check(key, server, err)
			plain = append(plain, server)
		}
		for _, a := range parsed[i] {
			a, err := u.service.Add(a)
			u.check(key, n, err)
			if a.SRV {
				u.check(key, n, u.addSRV(a.Host, server))
				continue
			}
			one := server.Clone()
			one.Get("address").Value = a.Host
			if a.Port != 0 {
				one.Get("address").Value = a.HostPort()
			}
			plain = append(plain, one)
		}
	}
	if len(servers) > 0 {
		u.node.Get("servers").Items = plain
	}
}

func (u *urlEntry) addSRV(name string, server *tree.Node) error {
	if len(server.Entries()) > 1 {
		return errors.New("SRV records define the weights and priorities; remove the other keys of this server")
	}
	if n := u.node.Get("discovery"); n == nil || n.Kind != tree.List {
		u.node.Drop("discovery")
		list := &tree.Node{Kind: tree.List, Pos: server.Pos, Items: n.Elements()}
		u.node.Put(tree.Entry{Key: "discovery", Pos: server.Pos, Value: list})
	}
	source := &tree.Node{Kind: tree.Mapping, Pos: server.Pos}
	source.Section("dnsSRV", server.Pos).PutText("name", name, server.Pos)
	sources := u.node.Get("discovery")
	sources.Items = append(sources.Items, source)
	return nil
}

// impliedKeys has text, lists of text, and further impliedKeys as values.
type impliedKeys map[string]any

// addDefaults adds the keys that a mapping lacks, except for empty text.
func addDefaults(n *tree.Node, keys impliedKeys, pos tree.Position) {
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		n.FixCase(key)
		if inner, ok := keys[key].(impliedKeys); ok {
			if key == "healthCheck" && meansDefaults(n.Get(key)) {
				n.Drop(key) // otherwise the check would have no role
			}
			if section := n.Section(key, pos); section != nil {
				addDefaults(section, inner, pos)
			}
		} else if n.Get(key) == nil && keys[key] != "" {
			n.Put(tree.Entry{Key: key, Pos: pos, Value: tree.FromValue(keys[key], pos)})
		}
	}
}

// meansDefaults reports whether a value is empty or true. n may be nil.
func meansDefaults(n *tree.Node) bool {
	return n != nil && (n.Kind == tree.Null || strings.EqualFold(n.Value, "true"))
}

// hasOtherCheck reports whether an entry has a health check of another type than its scheme implies.
func hasOtherCheck(entry *tree.Node, scheme string) bool {
	entry.FixCase("healthCheck")
	check := entry.Get("healthCheck")
	if check == nil {
		return false
	}
	check.FixCase("type", "command")
	return check.Get("command") != nil || (check.Get("type") != nil && !strings.EqualFold(check.Get("type").Value, scheme))
}

// checkKey returns the value of a key in an entry's health check, or nil.
func checkKey(entry *tree.Node, key string) (value *tree.Node) {
	entry.Each("healthCheck."+key, func(_ *tree.Node, _ tree.Path, e tree.Entry) { value = e.Value })
	return value
}

func (u *urlEntry) databaseKeys() impliedKeys {
	s, keys := u.service, impliedKeys{}
	check := impliedKeys{"type": s.From.Scheme, "role": "primary", "user": s.Login.User}
	role := checkKey(u.node, "role")
	switch {
	case checkKey(u.node, "query") != nil, role != nil && role.Value == "":
		check["database"] = s.Login.Database
	case checkKey(u.node, "database") == nil: // a session in the application's database would block DROP DATABASE
		check["fallbackDatabase"] = s.Login.Database
	}
	if !hasOtherCheck(u.node, s.From.Scheme) {
		keys["healthCheck"] = check
	}
	if s.TerminatesTLS() {
		keys["tls"] = impliedKeys{}
	}
	t := s.ServerTLS()
	if t == nil {
		return keys
	}
	tls := impliedKeys{}
	if t.RootCA != "" {
		tls["rootCAs"] = []any{t.RootCA}
	}
	if t.Insecure {
		tls["insecureSkipVerify"] = "true"
	}
	u.node.FixCase("serversTransport")
	if n := u.node.Get("serversTransport"); s.OriginatesTLS() && n != nil && n.Kind != tree.Mapping {
		u.check("serversTransport", n, errors.New("rediss:// cannot add tls to a named transport; write its keys here"))
	}
	if s.OriginatesTLS() {
		keys["serversTransport"] = impliedKeys{"tls": tls}
	} else if checkKey(u.node, "tls") == nil {
		if t.SkipName {
			tls["skipNameVerify"] = "true"
		}
		check["tls"] = tls
	}
	return keys
}

// dnsEntries returns the entries NAME for UDP and NAME-tcp. Each gets the keys that its network has.
func dnsEntries(udp tree.Entry, pos tree.Position) []tree.Entry {
	if !hasOtherCheck(udp.Value, "dns") {
		addDefaults(udp.Value, impliedKeys{"healthCheck": impliedKeys{"type": "dns"}, "panicThreshold": "1"}, pos)
	}
	tcp := tree.Entry{Key: udp.Key + "-tcp", Pos: udp.Pos, Value: udp.Value.Clone()}
	tcpKeys, udpKeys := listenerKeysOf("tcp").all(), listenerKeysOf("udp").all()
	for _, e := range udp.Value.Entries() {
		switch {
		case fieldByKey(tcpKeys, e.Key) == nil:
			tcp.Value.Drop(e.Key)
		case fieldByKey(udpKeys, e.Key) == nil && !strings.EqualFold(e.Key, "tls"): // UDP must not bypass TLS
			udp.Value.Drop(e.Key)
		}
	}
	useUDP(udp.Value.Get("address"))
	addDefaults(udp.Value, impliedKeys{"affinity": "none", "protocol": "dns"}, pos)
	return []tree.Entry{udp, tcp}
}
