package config

import "time"

// NomadProvider finds the services that are registered in Nomad and reads their tags. The keys are those of Traefik.
type NomadProvider struct {
	Endpoint           NomadEndpoint `yaml:"endpoint" doc:"Connection settings for the Nomad agent."`
	Prefix             string        `yaml:"prefix" need:"true" secret:"no" doc:"Prefix of the tags that weir reads."`
	Watch              bool          `yaml:"watch" doc:"Watches for changes, so that they take effect without waiting for the next refresh."`
	RefreshInterval    Duration      `yaml:"refreshInterval" min:"100ms" doc:"Time between full refreshes of the service list. With watch, the interval is one minute."`
	ThrottleDuration   Duration      `yaml:"throttleDuration" min:"0" doc:"Minimum time between full refreshes of the service list."`
	ExposedByDefault   bool          `yaml:"exposedByDefault" doc:"Also uses services that do not have the tag traefik.enable=true. A service without any tag of weir or Traefik gets a router only if this key, defaultRule or constraints is written."`
	Constraints        string        `yaml:"constraints" secret:"no" doc:"Expression that an instance's tags must satisfy for weir to use the instance."`
	DefaultRule        string        `yaml:"defaultRule" secret:"rule" doc:"Template for the rule of HTTP routers that have no rule. Default: a Host matcher with the service's name."`
	Namespaces         []string      `yaml:"namespaces" secret:"no" doc:"Nomad namespaces to read. Object names include a listed namespace, as in shop@nomad-NAMESPACE. Default: the environment variable NOMAD_NAMESPACE, or else the namespace default."`
	Stale              bool          `yaml:"stale" doc:"Allows stale reads from servers other than the leader."`
	AllowEmptyServices bool          `yaml:"allowEmptyServices" doc:"Accepted for compatibility with Traefik, and has no effect. Nomad does not list services without instances."`
}

// NomadEndpoint is the HTTP API of an agent.
type NomadEndpoint struct {
	Address  string       `yaml:"address" secret:"url" doc:"Address of the Nomad agent, as a URL or host:port. Default: the environment variable NOMAD_ADDR, or else http://127.0.0.1:4646."`
	Region   string       `yaml:"region" secret:"no" doc:"Region to query. Default: the environment variable NOMAD_REGION, or else the agent's region."`
	Token    string       `yaml:"token" secret:"all" doc:"ACL token with the capability read-job. Default: the environment variable NOMAD_TOKEN."`
	WaitTime Duration     `yaml:"endpointWaitTime" min:"0" max:"10m" doc:"Maximum time that a blocking query waits for a change. 0 and values above 25 seconds mean 25 seconds."`
	TLS      *ProviderTLS `yaml:"tls" doc:"TLS settings for connections to Nomad. Default: the environment variables NOMAD_CACERT, NOMAD_CLIENT_CERT, NOMAD_CLIENT_KEY and NOMAD_SKIP_VERIFY."`
}

func (p *NomadProvider) setDefaults() {
	*p = NomadProvider{Prefix: "traefik", RefreshInterval: Duration(15 * time.Second), ExposedByDefault: true}
}

func (p *NomadProvider) check(c *checker, at string) {
	checkAPI(c, at+".endpoint", p.Endpoint.URL(), p.Endpoint.TLS)
	checkTags(c, at, p.Constraints, p.DefaultRule)
	checkNamespaces(c, at, p.Namespaces)
}

// URL returns the address with its scheme, or "" if there is none.
func (e *NomadEndpoint) URL() string {
	if e.Address == "" {
		return ""
	}
	return apiURL(e.Address, "", e.TLS)
}

// RuleOf returns the rule of a router without one. name is that of its service, instance that of the instance whose tags these labels are.
func (p *NomadProvider) RuleOf(name, instance string, labels map[string]string) (string, error) {
	return ruleOf(p.DefaultRule, name, instance, labels)
}
