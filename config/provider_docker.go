package config

import (
	"net/url"
	"os"
	"slices"
	"strings"
	"time"
)

// DockerProvider finds containers and reads their labels. The keys are those of Traefik.
type DockerProvider struct {
	Endpoint           string       `yaml:"endpoint" need:"true" secret:"url" doc:"Address of the daemon: unix:///PATH, tcp://HOST:PORT, http://HOST:PORT or https://HOST:PORT. If this key is absent, DOCKER_HOST overrides the default."`
	Username           string       `yaml:"username" secret:"no" doc:"User for basic authentication."`
	Password           string       `yaml:"password" secret:"all" doc:"Password for basic authentication."`
	HTTPClientTimeout  Duration     `yaml:"httpClientTimeout" doc:"Deadline of one request; 0 means 30 seconds."`
	Watch              bool         `yaml:"watch" doc:"Follow changes."`
	ExposedByDefault   bool         `yaml:"exposedByDefault" doc:"Use containers without the label traefik.enable."`
	Constraints        string       `yaml:"constraints" secret:"no" doc:"Condition that the labels of a container must meet."`
	DefaultRule        string       `yaml:"defaultRule" secret:"rule" doc:"Template of the rule of HTTP routers that have none; default: Host with the container's name."`
	Network            string       `yaml:"network" secret:"no" doc:"Network on which containers are reached, unless the label traefik.docker.network names one."`
	UseBindPortIP      bool         `yaml:"useBindPortIP" doc:"Reach containers by the address that their port is published at."`
	AllowEmptyServices bool         `yaml:"allowEmptyServices" doc:"No effect: a service whose containers are all unhealthy stays and answers 503."`
	TLS                *ProviderTLS `yaml:"tls" doc:"TLS settings for the daemon. If this key is absent, DOCKER_CERT_PATH and DOCKER_TLS_VERIFY apply."`
	Share              bool         `yaml:"share" doc:"In a cluster, serve the containers of all nodes."`
	SharedNetworks     []string     `yaml:"sharedNetworks" secret:"no" doc:"Networks on which all nodes of a cluster reach containers, such as overlay and macvlan networks; host is that of containers without one."`
}

func (p *DockerProvider) setDefaults() {
	*p = DockerProvider{Endpoint: "unix:///var/run/docker.sock", Watch: true, ExposedByDefault: true, Share: true}
}

func (p *DockerProvider) check(c *checker, at string) {
	checkDaemon(c, at, &p.Endpoint)
	p.TLS.check(c, at)
	checkLabels(c, at, p.Constraints, p.DefaultRule)
}

// RuleOf returns the rule of a router without one. name is that of its service, container that of the container.
func (p *DockerProvider) RuleOf(name, container string, labels map[string]string) (string, error) {
	return ruleOf(p.DefaultRule, name, container, labels)
}

// checkDaemon checks the endpoint of a Docker daemon. If the configuration has none, it takes the endpoint from DOCKER_HOST.
func checkDaemon(c *checker, at string, endpoint *string) {
	at += ".endpoint"
	var source string
	if host := os.Getenv("DOCKER_HOST"); host != "" && !c.cfg.Written(at) {
		*endpoint, source = host, "from DOCKER_HOST: "
	}
	u, err := url.Parse(*endpoint)
	switch {
	case strings.HasPrefix(*endpoint, "ssh:"):
		c.fail(at, source+"not the address of a daemon that weir can reach: ssh:// is not supported",
			"forward the socket with `ssh -N -L /run/remote-docker.sock:/var/run/docker.sock HOST` and set endpoint to unix:///run/remote-docker.sock, or use tcp:// with TLS")
	case err != nil || u.Scheme == "unix" && u.Path == "" || u.Scheme != "unix" && u.Host == "" || !slices.Contains([]string{"unix", "tcp", "http", "https"}, u.Scheme):
		c.fail(at, source+"not the address of a daemon", "write it like unix:///var/run/docker.sock or tcp://10.0.0.1:2376")
	case u.User != nil:
		c.fail(at, source+"has a user, which would appear in logs but not be sent", "use the keys username and password")
	case u.Scheme != "unix" && strings.Trim(u.Path, "/") != "":
		c.warn(at, source+"has a path, which weir ignores", "remove the path")
	}
}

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

func (p *SwarmProvider) check(c *checker, at string) {
	checkDaemon(c, at, &p.Endpoint)
	p.TLS.check(c, at)
	checkLabels(c, at, p.Constraints, p.DefaultRule)
}

// RuleOf returns the rule of a router without one. name is that of its service.
func (p *SwarmProvider) RuleOf(name string, labels map[string]string) (string, error) {
	return ruleOf(p.DefaultRule, name, name, labels)
}
