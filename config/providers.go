package config

import (
	"bytes"
	"text/template"
	"time"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/provider"
)

// Providers are the systems whose services define routers and services themselves. See also providers.file.
type Providers struct {
	Docker            *DockerProvider            `yaml:"docker" doc:"The containers of a Docker daemon, by their labels."`
	Swarm             *SwarmProvider             `yaml:"swarm" doc:"The services of a Docker Swarm, by their labels."`
	HTTP              *HTTPProvider              `yaml:"http" doc:"A whole configuration from a URL."`
	Etcd              *EtcdProvider              `yaml:"etcd" doc:"A whole configuration in keys of etcd."`
	Redis             *RedisProvider             `yaml:"redis" doc:"A whole configuration in keys of Redis."`
	ZooKeeper         *ZooKeeperProvider         `yaml:"zooKeeper" doc:"A whole configuration in nodes of ZooKeeper."`
	Consul            *ConsulProvider            `yaml:"consul" doc:"A whole configuration in keys of Consul."`
	ConsulCatalog     *ConsulCatalogProvider     `yaml:"consulCatalog" doc:"The services in Consul's catalog, by their tags."`
	Nomad             *NomadProvider             `yaml:"nomad" doc:"The services that are registered in Nomad, by their tags."`
	KubernetesGateway *KubernetesGatewayProvider `yaml:"kubernetesGateway" doc:"The routes of the Kubernetes Gateway API."`
	KubernetesIngress *KubernetesIngressProvider `yaml:"kubernetesIngress" doc:"The ingresses of a Kubernetes cluster."`
	KubernetesCRD     *KubernetesCRDProvider     `yaml:"kubernetesCRD" doc:"The routes in a Kubernetes cluster that are written in Traefik's own kinds, such as IngressRoute."`

	Precedence  []string                `yaml:"precedence" secret:"no" doc:"Of routers with equal priorities, those of the provider that comes first here are tried first; file stands for the files. Default: Traefik's order, in which kubernetesGateway, kubernetesCRD, kubernetes, swarm and docker come before file, and all others after it."`
	Confinement map[string]*Confinement `yaml:"confinement" doc:"Limits for the objects of a provider, by its name, such as docker, kubernetesCRD or nomad-prod. Default: none."`

	SnapshotMaxAge   Duration `yaml:"snapshotMaxAge" min:"0s" doc:"Maximum age of a provider's saved result that weir serves after a restart, until the provider responds."`
	ThrottleDuration Duration `yaml:"providersThrottleDuration" doc:"Time between two reloads because of providers, on average: after a quiet time, four may follow each other at once. Servers that come and go need none."`
}

func (p *Providers) setDefaults() {
	p.ThrottleDuration, p.SnapshotMaxAge = Duration(2*time.Second), Duration(24*time.Hour)
}

// ProviderTLS are the TLS settings of a provider.
type ProviderTLS struct {
	CA                 string `yaml:"ca" secret:"no" doc:"PEM file with the certificates of CAs, or their text; default: those of the system."`
	Cert               string `yaml:"cert" secret:"no" doc:"PEM file with the client certificate, or its text."`
	Key                string `yaml:"key" secret:"no" doc:"PEM file with its key, or its text."`
	InsecureSkipVerify bool   `yaml:"insecureSkipVerify" doc:"Accept any certificate."`
}

func (p *Providers) check(c *checker) {
	if p != nil {
		p.checkPrecedence(c)
		c.checkMembers("providers", p)
	}
}

func (t *ProviderTLS) check(c *checker, at string) {
	if t != nil {
		c.clientTLS(at+".tls", t.CA, t.Cert, t.Key)
	}
}

// checkLabels checks the options that all providers with labels have.
func checkLabels(c *checker, at, constraints, defaultRule string) {
	if constraints != "" {
		if _, err := provider.ParseConstraint(constraints); err != nil {
			c.fail(at+".constraints", err.Error(), "write it like Label(`tier`, `web`) && !LabelRegex(`name`, `^test`)")
		}
	}
	if _, err := ruleOf(defaultRule, "name", "name", nil); err != nil {
		c.fail(at+".defaultRule", err.Error(), "")
	}
}

// ruleOf returns the rule of a router that has none in its labels. name is that of its service, container that of the container.
func ruleOf(defaultRule, name, container string, labels map[string]string) (string, error) {
	t, err := template.New("defaultRule").Funcs(tree.TemplateFuncs()).Parse(orDefault(defaultRule, "Host(`{{ normalize .Name }}`)"))
	if err != nil {
		return "", err
	}
	var rule bytes.Buffer
	err = t.Execute(&rule, struct {
		Name, ContainerName string
		Labels              map[string]string
	}{name, container, labels})
	return rule.String(), err
}
