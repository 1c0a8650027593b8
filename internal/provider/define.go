package provider

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider/dynamic"
)

const (
	// maxLabels limits the labels of one object that have the prefix traefik or weir.
	maxLabels = 10_000
	// maxInvalid limits the invalid labels that are added to each router. One is enough to block the router.
	maxInvalid = 8
)

type definer struct {
	Options
	object  *Object
	labels  *tree
	invalid []string               // invalid labels that may have been meant for any router
	rule    func() (string, error) // returns the default rule
	defined []*definition
	refused []Refusal
}

// define returns an object's definitions and the errors in its labels. An error affects only its router or service.
func define(o *Object, options Options) ([]*definition, []Refusal) {
	if o.Fault != "" {
		return nil, []Refusal{{Path: o.Base, From: o.Name, Reason: o.Fault}}
	}
	labels, invalid := parseLabels(o.Labels)
	if enable := labels.text("enable"); enable != "" {
		if _, err := isTrue(enable); err != nil {
			reason := fmt.Sprintf("%.50q is neither true nor false, so nothing of it is served", enable)
			return nil, []Refusal{{Path: "traefik.enable", From: o.Name, Reason: reason}}
		}
	}
	if !options.uses(o, labels) {
		return nil, nil
	}
	d := &definer{Options: options, object: o, labels: labels}
	d.rule = sync.OnceValues(func() (string, error) { return options.DefaultRule(*o) })
	d.blockInvalid(invalid)
	d.adoptMisplaced()
	tcp := d.streams("tcp")
	udp := d.streams("udp")
	if http := labels.get("http"); http != nil || (!tcp && !udp) {
		d.http(http)
	}
	d.limitLabels()
	for i := range d.refused {
		d.refused[i].From = o.Name
	}
	return d.defined, d.refused
}

// ownLabels returns the number of labels that have the prefix traefik or weir.
func (o *Object) ownLabels() (count int) {
	for label := range o.Labels {
		if hasPrefixFold(label, "traefik.") || hasPrefixFold(label, "weir.") {
			count++
		}
	}
	return count
}

// limitLabels disables an object that has more than maxLabels labels. Only its routers that may restrict access are
// kept, marked as invalid, so that their requests do not fall through to other routers.
func (d *definer) limitLabels() {
	count := d.object.ownLabels()
	if count <= maxLabels {
		return
	}
	reason := fmt.Sprintf("it has %d labels for weir, and the limit is %d, so nothing of it is served: "+
		"move routers to a file or to other containers", count, maxLabels)
	d.refused = []Refusal{{Path: d.object.Base, Reason: reason}}
	restricted := make(map[string]bool) // services, by name
	for _, def := range d.defined {
		if objectid.Parse(def.path).Kind == "services" && hasRestrictingKey(def.value) {
			restricted[objectid.Parse(def.path).Name] = true
		}
	}
	d.defined = slices.DeleteFunc(d.defined, func(def *definition) bool {
		router := dynamic.AsTree(def.value)
		service, _ := router.GetFold("service").(string)
		return objectid.Parse(def.path).Kind != "routers" || (!hasRestrictingKey(router) && !restricted[service])
	})
	for _, def := range d.defined {
		dynamic.AsTree(def.value)["too many labels"] = "" // package config rejects this key, and blocks the router
	}
}

// blockInvalid makes invalid labels fail closed, because one of them may have been meant to require a login. Each label
// becomes an unknown key, which package config rejects, of the object that it names, or else of every router.
func (d *definer) blockInvalid(invalid []Refusal) {
	for _, protocol := range protocols {
		for _, kind := range d.labels.get(protocol).list() {
			if known(objectKinds, kind.name) == "" {
				reason := "unknown label: " + strings.Join(objectKinds, ", ") + " are known"
				invalid = append(invalid, Refusal{Path: "traefik." + protocol + "." + kind.name, Reason: reason})
			}
		}
	}
	for _, w := range invalid {
		// such as traefik, http, routers, shop, rule
		parts := strings.FieldsFunc(w.Path, func(r rune) bool { return strings.ContainsRune(".[]", r) })
		if len(parts) > 3 && known(protocols, parts[1]) != "" && known(objectKinds[:3], parts[2]) != "" {
			d.labels.add(parts[1:4]).add([]string{w.Path})
			continue
		}
		d.refused = append(d.refused, w)
		if !hasPrefixFold(w.Path, "traefik.tls") {
			d.invalid = append(d.invalid, w.Path)
		}
	}
}

func (d *definer) refuse(path, format string, args ...any) {
	d.refused = append(d.refused, Refusal{Path: path, Reason: fmt.Sprintf(format, args...)})
}

func (d *definer) add(path string, value any, server *dynamic.Server) {
	d.defined = append(d.defined, &definition{path: path, object: d.object, value: value, server: server})
}

// pathOf returns the path of a named object of this provider. If the name is invalid, it records a refusal.
func (d *definer) pathOf(section, name string) (path string, ok bool) {
	if reason := nameFault(name); reason != "" {
		d.refuse(section+name, "%s", reason)
		return "", false
	}
	return section + name + "@" + d.Provider, true
}

func (d *definer) http(t *tree) {
	for _, m := range t.get("middlewares").list() {
		if path, ok := d.pathOf("http.middlewares.", m.name); ok {
			d.add(path, withProvider(d.Provider, "middlewares", m.data()), nil)
		}
	}
	d.routers("http", t, len(t.get("routers").list()) == 0)
}

// streams defines the routers, services and middlewares of TCP or UDP. It returns false if there are none.
func (d *definer) streams(protocol string) bool {
	t := d.labels.get(protocol)
	if t == nil {
		return false
	}
	for _, m := range t.get("middlewares").list() {
		if path, ok := d.pathOf(protocol+".middlewares.", m.name); ok {
			d.add(path, m.data(), nil)
		}
	}
	d.routers(protocol, t, false)
	return true
}

// routers defines a protocol's services and routers. automatic adds a default router if there is at most one service.
func (d *definer) routers(protocol string, t *tree, automatic bool) {
	var services []string
	for _, s := range t.get("services").list() {
		services = append(services, s.name)
		d.service(protocol, s)
	}
	routers := t.get("routers").list()
	if automatic && len(services) <= 1 {
		routers = []*tree{{name: d.object.Base}}
	}
	if len(services) == 0 && slices.ContainsFunc(routers, func(r *tree) bool { return r.get("service") == nil }) {
		services = []string{d.object.Base}
		d.service(protocol, &tree{name: d.object.Base})
	}
	if automatic && d.NeedsLabel && d.object.ownLabels() == 0 {
		return // other routers may still name the service
	}
	for _, r := range routers {
		path, ok := d.pathOf(protocol+".routers.", r.name)
		if !ok {
			continue
		}
		value := r.fields()
		for _, label := range d.invalid[:min(len(d.invalid), maxInvalid)] {
			value[label] = ""
		}
		switch {
		case r.get("service") != nil:
		case len(services) == 1:
			value["service"] = services[0]
		case t.get("services", r.name) != nil:
			value["service"] = t.get("services", r.name).name
		default: // package config rejects the router, and keeps its requests from other routers
			d.refuse(path, "the labels define several services: name one by %s.routers.%s.service", protocol, r.name)
		}
		if protocol == "http" && r.text("rule") == "" {
			rule, err := d.rule()
			if err != nil {
				d.refuse(path, "defaultRule: %v", err)
				continue
			}
			value.DeleteFold("rule")
			value["rule"] = rule
		}
		d.add(path, withProvider(d.Provider, "routers", value.Plain()), nil)
	}
}

// service defines a service with the object as its server.
func (d *definer) service(protocol string, t *tree) {
	path, ok := d.pathOf(protocol+".services.", t.name)
	if !ok {
		return
	}
	value := make(dynamic.Tree)
	balancer := t.get("loadbalancer")
	if balancer != nil {
		maps.Copy(value, dynamic.AsTree(balancer.data()))
	}
	for _, kind := range t.children {
		switch {
		case strings.EqualFold(kind.name, "loadBalancer"):
		case MayRestrict(kind.name):
			value[kind.name] = "" // package config rejects this key, and blocks the routers of the service
		default:
			d.refuse(path, "labels can only define a loadBalancer, not %s", kind.name)
			return
		}
	}
	if balancer.get("servers") != nil {
		d.refuse(path, "labels cannot have loadBalancer.servers: use loadBalancer.server, or define the service in "+
			"a file")
		return
	}
	server, err := d.server(protocol, balancer.get("server"))
	if err != nil {
		d.refuse(path, "%v", err)
		return
	}
	value.DeleteFold("server")
	if protocol == "http" {
		value.DeleteFold("scheme")
		value["scheme"] = schemeOf(balancer.get("server"))
	}
	if !d.object.serves() {
		server = nil
	}
	d.add(path, qualified(value.Plain(), d.Provider, "serversTransport"), server)
}

// server returns the object as a server, or nil if it has no address.
func (d *definer) server(protocol string, t *tree) (*dynamic.Server, error) {
	if scheme := schemeOf(t); protocol == "http" && !slices.Contains([]string{"http", "https", "h2c"}, scheme) {
		return nil, fmt.Errorf("%q is not a scheme for containers: write http, https or h2c", scheme)
	}
	server := &dynamic.Server{Extra: make(dynamic.Tree)}
	for _, option := range t.list() {
		if known([]string{"port", "scheme", "url"}, option.name) == "" {
			server.Extra[option.name] = option.data()
		}
	}
	if url := t.text("url"); url != "" && protocol == "http" {
		if t.get("port") != nil || t.get("scheme") != nil {
			return nil, errors.New("server.url excludes server.port and server.scheme")
		}
		server.URL = url
		return server, nil
	}
	addr, err := d.address(protocol, t.text("port"))
	if err != nil || addr == "" {
		return nil, err
	}
	if protocol != "http" {
		server.Address = addr
		return server, nil
	}
	server.URL = schemeOf(t) + "://" + addr
	return server, nil
}

// schemeOf returns the scheme in the labels of a server, by default http.
func schemeOf(t *tree) string {
	scheme, _, _ := strings.Cut(t.text("url"), "://")
	return strings.ToLower(cmp.Or(scheme, t.text("scheme"), "http"))
}

// address returns the object's host and port, or "" if it has no address, such as while it stops.
func (d *definer) address(protocol, label string) (string, error) {
	port, err := d.object.port(protocol == "udp", label)
	if err != nil {
		return "", err
	}
	if host := port.Host; port.Public || (d.HostPorts && host.IsValid() && !host.Addr().IsUnspecified()) {
		return host.String(), nil
	}
	networks := d.object.Networks
	for _, name := range []string{d.Network, d.labels.text("docker", "network")} { // the label takes precedence
		if i := slices.IndexFunc(networks, func(n Network) bool { return n.Name == name }); i >= 0 {
			networks = slices.Concat(networks[i:i+1], networks[:i], networks[i+1:])
		}
	}
	for _, n := range networks {
		switch {
		case n.Addr.IsValid():
			return netip.AddrPortFrom(n.Addr, port.Number).String(), nil
		case n.Host != "":
			return net.JoinHostPort(n.Host, strconv.Itoa(int(port.Number))), nil
		}
	}
	if d.object.Remote {
		return "", fmt.Errorf("only its own node reaches port %d: publish it, or name a network of all nodes in "+
			"providers.docker.sharedNetworks", port.Number)
	}
	return "", nil
}

// port returns the port that a label names, or else the lowest port of the protocol.
func (o *Object) port(udp bool, label string) (found Port, err error) {
	if label != "" {
		addr, err := netip.ParseAddrPort("0.0.0.0:" + label)
		if err != nil || addr.Port() == 0 {
			return Port{}, fmt.Errorf("%q is not a port", label)
		}
		found.Number = addr.Port()
	}
	for _, p := range o.Ports {
		if p.UDP == udp && ((label == "" && !p.Shared && (found.Number == 0 || p.Number < found.Number)) ||
			(label != "" && p.Number == found.Number)) {
			found = p
		}
	}
	if found.Number == 0 && o.serves() {
		return Port{}, errors.New("no port is known: name it by the label loadbalancer.server.port of a service")
	}
	return found, nil
}
