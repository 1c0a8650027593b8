package loadbalancer

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
)

const (
	// maxProxiedPorts limits the listening sockets that one Service can demand.
	maxProxiedPorts = 100
	// kubeProxyHealthPort is where kube-proxy says whether its node should get traffic.
	kubeProxyHealthPort    = 10256
	defaultAffinitySeconds = 10800
)

// proxy makes weir carry the traffic of a Service.
func (t *translator) proxy(x *assignment, allowed []netip.Prefix) {
	if len(x.Spec.Ports) > maxProxiedPorts {
		t.refuse(x.service, portsPath, fmt.Errorf("proxy mode allows at most %d ports", maxProxiedPorts))
		return
	}
	if x.Spec.SessionAffinity == "ClientIP" { // the oldest Services come first, and keep their tables
		t.sticky++
		if t.sticky > t.MaxAffinity {
			t.refuse(x.service, "spec.sessionAffinity", fmt.Errorf("all ports are closed, because proxy mode allows %d "+
				"Services with affinity; use %sstrategy: maglev instead", t.MaxAffinity, prefix))
			return
		}
	}
	byPort := make(map[string][]endpoint)
	for _, e := range slices.DeleteFunc(t.endpoints(x.service, x.Spec.IPFamilies[0]), t.isPrivate) {
		byPort[e.port] = append(byPort[e.port], e)
	}
	for _, p := range x.Spec.Ports {
		balancer, err := t.balancer(x.service, p, byPort[p.Name])
		if err == nil {
			err = t.route(x, p, balancer, allowed)
		}
		if err != nil {
			t.refuse(x.service, portsPath, fmt.Errorf("port %d/%s is closed: %w", p.Port, p.Protocol, err))
		}
	}
}

// route defines the objects for one port.
func (t *translator) route(x *assignment, p servicePort, balancer *dynamic.LoadBalancer, allowed []netip.Prefix) error {
	var sockets []netip.AddrPort
	for _, ip := range x.active {
		socket, err := t.bind(t.addrs[ip], p)
		if err == nil {
			err = t.Usable(socket, p.Protocol == "UDP")
		}
		if err != nil {
			t.addrs[ip].Reluctant = true
			return err
		}
		sockets = append(sockets, socket)
	}
	add := func(section, name string, value any) string {
		name = qualified(name)
		t.items = append(t.items, provider.Item{Path: section + "." + name, From: x.String(), Value: dynamic.Encode(value)})
		return name
	}
	protocol, name := strings.ToLower(p.Protocol), fmt.Sprintf("%s:%d", x.Metadata.Key(), p.Port)
	router := dynamic.Router{Service: add(protocol+".services", name, dynamic.Service{LoadBalancer: balancer})}
	if protocol == "tcp" {
		router.Rule = "HostSNI(`*`)"
	}
	if len(allowed) > 0 {
		list := new(dynamic.IPList)
		for _, network := range allowed {
			list.SourceRange = append(list.SourceRange, network.String())
		}
		router.Middlewares = []string{add(protocol+".middlewares", name, dynamic.Middleware{IPAllowList: list})}
	}
	for _, socket := range sockets {
		entrypoint := dynamic.EntryPoint{Address: socket.String() + "/" + protocol}
		entrypointName := name + "/" + protocol + strings.TrimPrefix(familyOf(socket.Addr()), "IPv")
		router.EntryPoints = append(router.EntryPoints, add("entryPoints", entrypointName, entrypoint))
	}
	add(protocol+".routers", name, router)
	return nil
}

// balancer returns the load balancer for a port with some endpoints.
func (t *translator) balancer(s *service, p servicePort, endpoints []endpoint) (*dynamic.LoadBalancer, error) {
	settings, err := t.settings(s, p)
	switch {
	case err != nil:
		return nil, err
	case p.Protocol != "TCP" && p.Protocol != "UDP":
		return nil, errors.New("proxy mode supports only TCP and UDP")
	case !t.NodePorts:
		return &dynamic.LoadBalancer{Extra: settings, Servers: podServers(endpoints)}, nil
	case p.NodePort == 0:
		return nil, errors.New("it has no node port; set spec.allocateLoadBalancerNodePorts")
	case settings["healthCheck"] != nil:
		return nil, errors.New("weir reaches only node ports, so it cannot check pods; remove the health-check annotations")
	}
	settings["healthCheck"] = dynamic.Tree{
		"type": "http", "path": "/healthz", "port": cmp.Or(s.Spec.HealthCheckNodePort, kubeProxyHealthPort),
	}
	return &dynamic.LoadBalancer{Extra: settings, Servers: t.nodeServers(s, p, endpoints)}, nil
}

// settings returns the keys of a load balancer that the Service sets. Package config checks their values.
func (t *translator) settings(s *service, p servicePort) (dynamic.Tree, error) {
	settings := make(dynamic.Tree)
	for name, path := range balancerKeys {
		value := s.portAnnotation(name, p)
		switch {
		case value == "", name == "hold-for" && p.Protocol == "UDP":
			continue
		case name != "health-check-password":
		case t.PasswordDirectory == "" || strings.Contains(value, "/"):
			return nil, fmt.Errorf("the annotation %s must name a password in weir's passwordDirectory", prefix+name)
		default:
			value = filepath.Join(t.PasswordDirectory, s.Metadata.Namespace+"."+value) // namespaces have no dots
		}
		setPath(settings, path, value)
	}
	if s.Spec.SessionAffinity == "ClientIP" { // package config defines the table from its name
		id := sha256.Sum256([]byte(s.Metadata.Key()))
		seconds := cmp.Or(s.Spec.SessionAffinityConfig.ClientIP.TimeoutSeconds, defaultAffinitySeconds)
		settings["stickTable"] = fmt.Sprintf("%x/%ds", id[:12], seconds)
		settings["hashKey"] = "sourceIP"
	}
	return settings, nil
}

func setPath(t dynamic.Tree, path, value string) {
	key, rest, nested := strings.Cut(path, ".")
	if !nested {
		t[key] = value
		return
	}
	if t[key] == nil {
		t[key] = make(dynamic.Tree)
	}
	setPath(t.Child(key), rest, value)
}

// weights returns 1 for each endpoint that gets new clients. A terminating endpoint gets some only if none is ready.
func weights(endpoints []endpoint) []int {
	all, anyReady := make([]int, len(endpoints)), slices.ContainsFunc(endpoints, isReady)
	for i, e := range endpoints {
		if e.ready || !anyReady {
			all[i] = 1
		}
	}
	return all
}

func podServers(endpoints []endpoint) (all []dynamic.Server) {
	for i, weight := range weights(endpoints) {
		all = append(all, dynamic.Server{Address: endpoints[i].addr.String(), Weight: &weight})
	}
	return all
}

// nodeServers returns the node ports. With the policy Local, a Node's weight is the number of its endpoints.
func (t *translator) nodeServers(s *service, p servicePort, endpoints []endpoint) (all []dynamic.Server) {
	byNode := make(map[string]int)
	for i, weight := range weights(endpoints) {
		byNode[endpoints[i].node] += weight
	}
	for _, n := range t.nodes {
		weight, serves := 1, true
		if s.isLocal() {
			weight, serves = byNode[n.Metadata.Name]
		}
		if ip := inFamily(n.addrs, s.Spec.IPFamilies[0]); ip.IsValid() && serves && !t.excludes(n) {
			all = append(all, dynamic.Server{Address: netip.AddrPortFrom(ip, p.NodePort).String(), Weight: &weight})
		}
	}
	return all
}
