package weirtest

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// ConsulCatalog answers requests for the catalog and for health as an agent of Consul does, by the public description of its HTTP API. It has nothing of
// Consul itself.
type ConsulCatalog struct {
	blockingAPI

	token     string // which requests must have; empty = any
	blind     bool   // the token may read nothing
	instances []ConsulInstance
}

// ConsulInstance is an instance of a service. Node and ID together are unique.
type ConsulInstance struct {
	Node, NodeAddress           string
	ID, Service, Address        string
	Port                        int
	Tags                        []string
	Status                      string // of its check; empty = passing
	NodeStatus                  string // of the check of its node; empty = passing
	Maintenance                 bool
	Kind, Namespace, Datacenter string
}

const (
	consulServices = "services"
	consulChecks   = "checks"
)

// StartConsul starts an agent whose catalog has only Consul itself.
func StartConsul(t testing.TB) *ConsulCatalog {
	t.Helper()
	c := new(ConsulCatalog)
	c.start(t, "X-Consul-", c.answer)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.change(consulServices, consulChecks)
	return c
}

// Set replaces all instances.
func (c *ConsulCatalog) Set(instances ...ConsulInstance) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.instances = instances
	c.change(consulServices, consulChecks)
}

// SetStatus changes the state of an instance's check, which leaves the catalog as it is.
func (c *ConsulCatalog) SetStatus(node, id, status string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.instances {
		if c.instances[i].Node == node && c.instances[i].ID == id {
			c.instances[i].Status = status
		}
	}
	c.change(consulChecks)
}

// SetToken sets the token that requests need. With blind, it may read nothing: Consul then leaves out what it may not read.
func (c *ConsulCatalog) SetToken(token string, blind bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.token, c.blind = token, blind
	c.wake()
}

func (c *ConsulCatalog) answer(w http.ResponseWriter, r *http.Request) {
	if c.token != "" && r.Header.Get("X-Consul-Token") != c.token {
		http.Error(w, "ACL not found", http.StatusForbidden)
		return
	}
	if c.blind {
		w.Header().Set("X-Consul-Results-Filtered-By-ACLs", "true")
	}
	var seen []ConsulInstance
	visible := func() {
		seen = nil
		for _, i := range c.instances {
			if !c.blind && cmp.Or(i.Namespace, "default") == cmp.Or(r.FormValue("ns"), "default") && cmp.Or(i.Datacenter, "dc1") == cmp.Or(r.FormValue("dc"), "dc1") {
				seen = append(seen, i)
			}
		}
	}
	service, isService := strings.CutPrefix(r.URL.Path, "/v1/health/service/")
	node, isNode := strings.CutPrefix(r.URL.Path, "/v1/catalog/node/")
	switch {
	case r.URL.Path == "/v1/catalog/services":
		if !c.await(w, r, consulServices) {
			return
		}
		visible()
		tags := make(map[string][]string)
		if !c.blind && r.FormValue("ns") == "" {
			tags["consul"] = []string{}
		}
		for _, i := range seen {
			tags[i.Service] = append(tags[i.Service], i.Tags...)
			slices.Sort(tags[i.Service])
			tags[i.Service] = slices.Compact(tags[i.Service])
		}
		writeJSON(w, tags)
	case r.URL.Path == "/v1/health/state/any":
		if !c.await(w, r, consulChecks) {
			return
		}
		visible()
		checks := []map[string]any{}
		for _, i := range seen {
			for _, check := range i.checks() {
				if r.FormValue("filter") != `Status != "passing"` || check["Status"] != "passing" {
					checks = append(checks, check)
				}
			}
		}
		writeJSON(w, checks)
	case r.URL.Path == "/v1/catalog/nodes", isNode:
		if !c.await(w, r, consulServices) {
			return
		}
		visible()
		nodes, services := make(map[string]any), make(map[string]any)
		for n, i := range seen {
			nodes[i.Node] = i.node()
			if i.Node == node {
				services[i.ID] = i.registration(n)
			}
		}
		switch {
		case !isNode:
			writeJSON(w, slices.Collect(maps.Values(nodes)))
		case nodes[node] == nil:
			writeJSON(w, nil)
		default:
			writeJSON(w, map[string]any{"Node": nodes[node], "Services": services})
		}
	case isService:
		if !c.await(w, r, consulChecks) {
			return
		}
		visible()
		entries := []map[string]any{}
		for n, i := range seen {
			if i.Service == service {
				entries = append(entries, map[string]any{"Node": i.node(), "Service": i.registration(n), "Checks": i.checks()})
			}
		}
		writeJSON(w, entries)
	default:
		http.NotFound(w, r)
	}
}

func (i *ConsulInstance) node() map[string]any {
	return map[string]any{"Node": i.Node, "Address": i.NodeAddress, "Datacenter": "dc1"}
}

// registration returns what is known about the instance number n.
func (i *ConsulInstance) registration(n int) map[string]any {
	return map[string]any{"ID": i.ID, "Service": i.Service, "Address": i.Address, "Port": i.Port, "Tags": i.Tags, "Kind": i.Kind, "CreateIndex": 10 + n, "ModifyIndex": 10 + n}
}

// checks returns those of the instance and of its node.
func (i *ConsulInstance) checks() []map[string]any {
	all := []map[string]any{
		{"Node": i.Node, "CheckID": "serfHealth", "Name": "Serf Health Status", "Status": cmp.Or(i.NodeStatus, "passing"), "ServiceID": "", "ServiceName": ""},
		{"Node": i.Node, "CheckID": "service:" + i.ID, "Name": "check", "Status": cmp.Or(i.Status, "passing"), "ServiceID": i.ID, "ServiceName": i.Service},
	}
	if i.Maintenance {
		all = append(all, map[string]any{"Node": i.Node, "CheckID": "_service_maintenance:" + i.ID, "Status": "critical", "ServiceID": i.ID, "ServiceName": i.Service})
	}
	return all
}
