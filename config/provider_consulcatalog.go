package config

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// ConsulCatalogProvider finds the services in Consul's catalog and reads their tags. The keys are those of Traefik.
type ConsulCatalogProvider struct {
	Endpoint          ConsulEndpoint `yaml:"endpoint" doc:"The agent that is asked."`
	Prefix            string         `yaml:"prefix" need:"true" secret:"no" doc:"Beginning of the tags, in the place of traefik."`
	Watch             bool           `yaml:"watch" doc:"Follow changes as they happen."`
	RefreshInterval   Duration       `yaml:"refreshInterval" min:"100ms" doc:"Time between two requests for all services; with watch, it is a minute."`
	ExposedByDefault  bool           `yaml:"exposedByDefault" doc:"Use services without the tag traefik.enable=true."`
	Constraints       string         `yaml:"constraints" secret:"no" doc:"Condition that the tags of an instance must meet."`
	DefaultRule       string         `yaml:"defaultRule" secret:"rule" doc:"Template of the rule of HTTP routers that have none; default: Host with the name of the service."`
	StrictChecks      []string       `yaml:"strictChecks" secret:"no" doc:"States of instances that get requests: passing, warning, critical, maintenance; default: the first two. The worst check of the instance and its node counts."`
	Namespaces        []string       `yaml:"namespaces" secret:"no" doc:"Namespaces of Consul Enterprise. What is found in one has its name, as in shop@consulcatalog-NAMESPACE."`
	Stale             bool           `yaml:"stale" doc:"Accept answers of servers that are not the leader."`
	RequireConsistent bool           `yaml:"requireConsistent" doc:"Have the leader confirm each answer."`
	Cache             bool           `yaml:"cache" doc:"Accept answers from the agent's cache."`
	ConnectAware      bool           `yaml:"connectAware" doc:"weir does not support Consul Connect. Instances that use it get no requests, so that none bypasses its intentions."`
	ConnectByDefault  bool           `yaml:"connectByDefault" doc:"Treat instances without the tag consulcatalog.connect as using Consul Connect."`
	ServiceName       string         `yaml:"serviceName" secret:"no" doc:"No effect: the name for Consul Connect."`
}

// ConsulEndpoint is the HTTP API of an agent.
type ConsulEndpoint struct {
	Address    string        `yaml:"address" need:"true" secret:"url" doc:"host:port, or a URL such as https://consul.internal:8501 or unix:///run/consul.sock."`
	Scheme     string        `yaml:"scheme" enum:"http|https" doc:"Scheme if address has none; default: https with tls, otherwise http."`
	Datacenter string        `yaml:"datacenter" secret:"no" doc:"Datacenter; default: that of the agent."`
	Token      string        `yaml:"token" secret:"all" doc:"ACL token with service:read and node:read; default: the environment variable CONSUL_HTTP_TOKEN."`
	WaitTime   Duration      `yaml:"endpointWaitTime" min:"0" max:"10m" doc:"Longest time that a request waits for a change; 0 means a minute."`
	HTTPAuth   *ProviderAuth `yaml:"httpAuth" doc:"Basic authentication."`
	TLS        *ProviderTLS  `yaml:"tls" doc:"TLS settings."`
}

func (p *ConsulCatalogProvider) setDefaults() {
	*p = ConsulCatalogProvider{
		Prefix: "traefik", RefreshInterval: Duration(15 * time.Second), ExposedByDefault: true, StrictChecks: []string{"passing", "warning"},
		ServiceName: "traefik",
	}
}

func (e *ConsulEndpoint) setDefaults() {
	*e = ConsulEndpoint{Address: "127.0.0.1:8500"}
}

// URL returns the address with its scheme.
func (e *ConsulEndpoint) URL() string { return apiURL(e.Address, e.Scheme, e.TLS) }

// RuleOf returns the rule of a router without one. name is that of its service, instance that of the instance whose tags these labels are.
func (p *ConsulCatalogProvider) RuleOf(name, instance string, labels map[string]string) (string, error) {
	return ruleOf(p.DefaultRule, name, instance, labels)
}

func (p *ConsulCatalogProvider) check(c *checker, at string) {
	checkAPI(c, at+".endpoint", p.Endpoint.URL(), p.Endpoint.TLS)
	checkTags(c, at, p.Constraints, p.DefaultRule)
	checkNamespaces(c, at, p.Namespaces)
	known := []string{"passing", "warning", "critical", "maintenance"}
	for i, state := range p.StrictChecks {
		if !slices.Contains(known, state) {
			c.fail(fmt.Sprintf("%s.strictChecks[%d]", at, i), fmt.Sprintf("%q is not the state of a check", abbreviated(state)), "write "+strings.Join(known, ", ")+" or several of them")
		}
	}
	if p.Stale && p.RequireConsistent {
		c.fail(at+".requireConsistent", "excludes stale", "")
	}
	for key, on := range map[string]bool{"connectAware": p.ConnectAware, "connectByDefault": p.ConnectByDefault} {
		if on {
			c.warn(at+"."+key, "has no effect: weir does not take part in Consul Connect", "let services that weir must reach listen without it, too")
		}
	}
}
