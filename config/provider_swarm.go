package config

import "time"

// SwarmProvider finds the services of a Docker Swarm and reads their labels. The keys are those of Traefik.
type SwarmProvider struct {
	Endpoint           string       `yaml:"endpoint" need:"true" secret:"url" doc:"Address of the daemon of a manager: unix:///PATH, tcp://HOST:PORT, http://HOST:PORT or https://HOST:PORT. If this key is absent, DOCKER_HOST overrides the default."`
	Username           string       `yaml:"username" secret:"no" doc:"User for basic authentication."`
	Password           string       `yaml:"password" secret:"all" doc:"Password for basic authentication."`
	HTTPClientTimeout  Duration     `yaml:"httpClientTimeout" doc:"Deadline of one request; 0 means 30 seconds."`
	Watch              bool         `yaml:"watch" doc:"Follow changes."`
	RefreshSeconds     Duration     `yaml:"refreshSeconds" min:"1s" doc:"Time between two requests for all tasks while nothing seems to change."`
	ExposedByDefault   bool         `yaml:"exposedByDefault" doc:"Use services without the label traefik.enable."`
	Constraints        string       `yaml:"constraints" secret:"no" doc:"Condition that the labels of a service must meet."`
	DefaultRule        string       `yaml:"defaultRule" secret:"rule" doc:"Template of the rule of HTTP routers that have none; default: Host with the name of the service."`
	Network            string       `yaml:"network" secret:"no" doc:"Network on which tasks are reached, unless the label traefik.swarm.network names one."`
	UseBindPortIP      bool         `yaml:"useBindPortIP" doc:"Reach tasks by the ports that their nodes publish."`
	AllowEmptyServices bool         `yaml:"allowEmptyServices" doc:"No effect: a service without running tasks stays and answers 503."`
	TLS                *ProviderTLS `yaml:"tls" doc:"TLS settings for the daemon. If this key is absent, DOCKER_CERT_PATH and DOCKER_TLS_VERIFY apply."`
}

func (p *SwarmProvider) setDefaults() {
	*p = SwarmProvider{Endpoint: "unix:///var/run/docker.sock", Watch: true, RefreshSeconds: Duration(15 * time.Second), ExposedByDefault: true}
}

// RuleOf returns the rule of a router without one. name is that of its service.
func (p *SwarmProvider) RuleOf(name string, labels map[string]string) (string, error) {
	return ruleOf(p.DefaultRule, name, name, labels)
}

func (p *SwarmProvider) check(c *checker, at string) {
	checkDaemon(c, at, &p.Endpoint)
	p.TLS.check(c, at)
	checkLabels(c, at, p.Constraints, p.DefaultRule)
}
