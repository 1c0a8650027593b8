package config

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// ConsulCatalogProvider finds the services in Consul's catalog and reads their tags. The keys are those of Traefik.
type ConsulCatalogProvider struct {
	Endpoint          ConsulEndpoint `yaml:"endpoint" doc:"Connection settings for the Consul agent."`
	Prefix            string         `yaml:"prefix" need:"true" secret:"no" doc:"Prefix of the tags that weir reads."`
	Watch             bool           `yaml:"watch" doc:"Watches for changes, so that they take effect without waiting for the next refresh."`
	RefreshInterval   Duration       `yaml:"refreshInterval" min:"100ms" doc:"Time between full refreshes of the service list. With watch, the interval is one minute."`
	ExposedByDefault  bool           `yaml:"exposedByDefault" doc:"Also uses services that do not have the tag traefik.enable=true. A service without any tag of weir or Traefik gets a router only if this key, defaultRule or constraints is written."`
	Constraints       string         `yaml:"constraints" secret:"no" doc:"Expression that an instance's tags must satisfy for weir to use the instance."`
	DefaultRule       string         `yaml:"defaultRule" secret:"rule" doc:"Template for the rule of HTTP routers that have no rule. Default: a Host matcher with the service's name."`
	StrictChecks      []string       `yaml:"strictChecks" secret:"no" doc:"Health states in which an instance receives traffic: passing, warning, critical or maintenance. An instance has the worst state among its own checks and its node's checks. Default: passing and warning."`
	Namespaces        []string       `yaml:"namespaces" secret:"no" doc:"Consul Enterprise namespaces. Object names include the namespace, as in shop@consulcatalog-NAMESPACE."`
	Stale             bool           `yaml:"stale" doc:"Allows stale reads from servers other than the leader, even while there is no leader."`
	RequireConsistent bool           `yaml:"requireConsistent" doc:"Requires consistent reads, which the leader confirms."`
	Cache             bool           `yaml:"cache" doc:"Allows responses from the agent's cache."`
	ConnectAware      bool           `yaml:"connectAware" doc:"Has no effect, because weir does not support Consul Connect. Instances that use Connect receive no traffic, so that no request bypasses their intentions."`
	ConnectByDefault  bool           `yaml:"connectByDefault" doc:"Treats instances without the tag consulcatalog.connect as using Consul Connect."`
	ServiceName       string         `yaml:"serviceName" secret:"no" doc:"Accepted for compatibility with Traefik, and has no effect. Traefik uses the name for Consul Connect."`
}

// ConsulEndpoint is the HTTP API of an agent.
type ConsulEndpoint struct {
	Address    string        `yaml:"address" need:"true" secret:"url" doc:"Address of the Consul agent: host:port, or a URL such as https://consul.internal:8501 or unix:///run/consul.sock. The environment variable CONSUL_HTTP_ADDR replaces the default."`
	Scheme     string        `yaml:"scheme" enum:"http|https" doc:"Scheme to use if address has none. Default: https if tls is set or CONSUL_HTTP_SSL is true, otherwise http."`
	Datacenter string        `yaml:"datacenter" secret:"no" doc:"Datacenter to query. Default: the agent's datacenter."`
	Token      string        `yaml:"token" secret:"all" doc:"ACL token with the permissions service:read and node:read. Default: the environment variable CONSUL_HTTP_TOKEN_FILE or CONSUL_HTTP_TOKEN."`
	WaitTime   Duration      `yaml:"endpointWaitTime" min:"0" max:"10m" doc:"Maximum time that a blocking query waits for a change. 0 and values above 25 seconds mean 25 seconds."`
	HTTPAuth   *ProviderAuth `yaml:"httpAuth" doc:"Credentials for HTTP basic authentication."`
	TLS        *ProviderTLS  `yaml:"tls" doc:"TLS settings for connections to Consul."`
}

func (p *ConsulCatalogProvider) setDefaults() {
	*p = ConsulCatalogProvider{
		Prefix: "traefik", RefreshInterval: Duration(15 * time.Second), ExposedByDefault: true, StrictChecks: []string{"passing", "warning"},
		ServiceName: "traefik",
	}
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

func (e *ConsulEndpoint) setDefaults() {
	*e = ConsulEndpoint{Address: "127.0.0.1:8500"}
}

// URL returns the address with its scheme.
func (e *ConsulEndpoint) URL() string { return apiURL(e.Address, e.Scheme, e.TLS) }

// RuleOf returns the rule of a router without one. name is that of its service, instance that of the instance whose tags these labels are.
func (p *ConsulCatalogProvider) RuleOf(name, instance string, labels map[string]string) (string, error) {
	return ruleOf(p.DefaultRule, name, instance, labels)
}
