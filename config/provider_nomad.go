package config

import "time"

// NomadProvider finds the services that are registered in Nomad and reads their tags. The keys are those of Traefik.
type NomadProvider struct {
	Endpoint           NomadEndpoint `yaml:"endpoint" doc:"The agent that is asked."`
	Prefix             string        `yaml:"prefix" need:"true" secret:"no" doc:"Beginning of the tags, in the place of traefik."`
	Watch              bool          `yaml:"watch" doc:"Follow changes as they happen."`
	RefreshInterval    Duration      `yaml:"refreshInterval" min:"100ms" doc:"Time between two requests for all services; with watch, it is a minute."`
	ThrottleDuration   Duration      `yaml:"throttleDuration" min:"0" doc:"Shortest time between two requests for all services."`
	ExposedByDefault   bool          `yaml:"exposedByDefault" doc:"Use services without the tag traefik.enable=true."`
	Constraints        string        `yaml:"constraints" secret:"no" doc:"Condition that the tags of an instance must meet."`
	DefaultRule        string        `yaml:"defaultRule" secret:"rule" doc:"Template of the rule of HTTP routers that have none; default: Host with the name of the service."`
	Namespaces         []string      `yaml:"namespaces" secret:"no" doc:"Namespaces; default: the environment variable NOMAD_NAMESPACE, or default. What is found in one that is listed here has its name, as in shop@nomad-NAMESPACE."`
	Stale              bool          `yaml:"stale" doc:"Accept answers of servers that are not the leader."`
	AllowEmptyServices bool          `yaml:"allowEmptyServices" doc:"No effect: Nomad lists no services without instances."`
}

// NomadEndpoint is the HTTP API of an agent.
type NomadEndpoint struct {
	Address  string       `yaml:"address" secret:"url" doc:"URL or host:port; default: the environment variable NOMAD_ADDR, or http://127.0.0.1:4646."`
	Region   string       `yaml:"region" secret:"no" doc:"Region; default: the environment variable NOMAD_REGION, or that of the agent."`
	Token    string       `yaml:"token" secret:"all" doc:"ACL token with the capability read-job; default: the environment variable NOMAD_TOKEN."`
	WaitTime Duration     `yaml:"endpointWaitTime" min:"0" max:"10m" doc:"Longest time that a request waits for a change; 0 means a minute."`
	TLS      *ProviderTLS `yaml:"tls" doc:"TLS settings; default: the environment variables NOMAD_CACERT, NOMAD_CLIENT_CERT, NOMAD_CLIENT_KEY and NOMAD_SKIP_VERIFY."`
}

func (p *NomadProvider) setDefaults() {
	*p = NomadProvider{Prefix: "traefik", RefreshInterval: Duration(15 * time.Second), ExposedByDefault: true}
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

func (p *NomadProvider) check(c *checker, at string) {
	checkAPI(c, at+".endpoint", p.Endpoint.URL(), p.Endpoint.TLS)
	checkTags(c, at, p.Constraints, p.DefaultRule)
	checkNamespaces(c, at, p.Namespaces)
}
