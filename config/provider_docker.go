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
	Endpoint           string       `yaml:"endpoint" need:"true" secret:"url" doc:"Address of the Docker daemon: unix:///PATH, tcp://HOST:PORT, http://HOST:PORT or https://HOST:PORT. If this key is absent, DOCKER_HOST overrides the default."`
	Username           string       `yaml:"username" secret:"no" doc:"User name for basic authentication at the Docker daemon."`
	Password           string       `yaml:"password" secret:"all" doc:"Password for basic authentication at the Docker daemon."`
	HTTPClientTimeout  Duration     `yaml:"httpClientTimeout" doc:"Timeout of one request to the Docker daemon. 0 means 30 seconds."`
	Watch              bool         `yaml:"watch" doc:"Watches the Docker daemon for changes."`
	ExposedByDefault   bool         `yaml:"exposedByDefault" doc:"Also uses containers that do not have the label traefik.enable. A container without any label of weir or Traefik gets a router only if this key, defaultRule or constraints is written."`
	Constraints        string       `yaml:"constraints" secret:"no" doc:"Expression that a container's labels must satisfy for weir to use the container."`
	DefaultRule        string       `yaml:"defaultRule" secret:"rule" doc:"Template for the rule of HTTP routers that have no rule. Default: a Host matcher with the container's name."`
	Network            string       `yaml:"network" secret:"no" doc:"Docker network through which weir connects to containers, unless the label traefik.docker.network names another network."`
	UseBindPortIP      bool         `yaml:"useBindPortIP" doc:"Connects to the host address and port on which a container's port is published."`
	AllowEmptyServices bool         `yaml:"allowEmptyServices" doc:"With Traefik's defaults, keeps the priority of a router without a ready container. Its requests then get 503 instead of reaching a broader router."`
	TLS                *ProviderTLS `yaml:"tls" doc:"TLS settings for the Docker daemon. If this key is absent, DOCKER_CERT_PATH and DOCKER_TLS_VERIFY apply."`
	Share              bool         `yaml:"share" doc:"In a cluster, serves the containers of all nodes."`
	SharedNetworks     []string     `yaml:"sharedNetworks" secret:"no" doc:"Docker networks through which all nodes of a cluster can reach containers, such as overlay and macvlan networks. The name host means containers that use the host's network."`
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
	case err != nil || (u.Scheme == "unix" && u.Path == "") || (u.Scheme != "unix" && u.Host == "") || !slices.Contains([]string{"unix", "tcp", "http", "https"}, u.Scheme):
		c.fail(at, source+"not the address of a daemon", "write it like unix:///var/run/docker.sock or tcp://10.0.0.1:2376")
	case u.User != nil:
		c.fail(at, source+"has a user, which would appear in logs but not be sent", "use the keys username and password")
	case u.Scheme != "unix" && strings.Trim(u.Path, "/") != "":
		c.warn(at, source+"has a path, which weir ignores", "remove the path")
	}
}

// SwarmProvider finds the services of a Docker Swarm and reads their labels. The keys are those of Traefik.
type SwarmProvider struct {
	Endpoint           string       `yaml:"endpoint" need:"true" secret:"url" doc:"Address of a Swarm manager's Docker daemon: unix:///PATH, tcp://HOST:PORT, http://HOST:PORT or https://HOST:PORT. If this key is absent, DOCKER_HOST overrides the default."`
	Username           string       `yaml:"username" secret:"no" doc:"User name for basic authentication at the Docker daemon."`
	Password           string       `yaml:"password" secret:"all" doc:"Password for basic authentication at the Docker daemon."`
	HTTPClientTimeout  Duration     `yaml:"httpClientTimeout" doc:"Timeout of one request to the Docker daemon. 0 means 30 seconds."`
	Watch              bool         `yaml:"watch" doc:"Watches the Docker daemon for changes."`
	RefreshSeconds     Duration     `yaml:"refreshSeconds" min:"1s" doc:"Time between full refreshes of the task list while weir detects no changes."`
	ExposedByDefault   bool         `yaml:"exposedByDefault" doc:"Also uses services that do not have the label traefik.enable. A service without any label of weir or Traefik gets a router only if this key, defaultRule or constraints is written."`
	Constraints        string       `yaml:"constraints" secret:"no" doc:"Expression that a service's labels must satisfy for weir to use the service."`
	DefaultRule        string       `yaml:"defaultRule" secret:"rule" doc:"Template for the rule of HTTP routers that have no rule. Default: a Host matcher with the service's name."`
	Network            string       `yaml:"network" secret:"no" doc:"Docker network through which weir connects to tasks, unless the label traefik.swarm.network names another network."`
	UseBindPortIP      bool         `yaml:"useBindPortIP" doc:"Connects to tasks through the ports that their nodes publish."`
	AllowEmptyServices bool         `yaml:"allowEmptyServices" doc:"With Traefik's defaults, keeps the priority of a router without a running task. Its requests then get 503 instead of reaching a broader router."`
	TLS                *ProviderTLS `yaml:"tls" doc:"TLS settings for the Docker daemon. If this key is absent, DOCKER_CERT_PATH and DOCKER_TLS_VERIFY apply."`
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
