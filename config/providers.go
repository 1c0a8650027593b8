package config

import (
	"crypto/tls"
	"fmt"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider"
)

// Providers are the systems whose services define routers and services themselves. See also providers.file.
type Providers struct {
	Docker            *DockerProvider            `yaml:"docker" doc:"Reads routers and services from the labels of Docker containers."`
	Swarm             *SwarmProvider             `yaml:"swarm" doc:"Reads routers and services from the labels of Docker Swarm services."`
	HTTP              *HTTPProvider              `yaml:"http" doc:"Polls a URL for a routing configuration."`
	Etcd              *EtcdProvider              `yaml:"etcd" doc:"Reads a routing configuration from etcd keys."`
	Redis             *RedisProvider             `yaml:"redis" doc:"Reads a routing configuration from Redis keys."`
	ZooKeeper         *ZooKeeperProvider         `yaml:"zooKeeper" doc:"Reads a routing configuration from ZooKeeper nodes."`
	Consul            *ConsulProvider            `yaml:"consul" doc:"Reads a routing configuration from Consul's key-value store."`
	ConsulCatalog     *ConsulCatalogProvider     `yaml:"consulCatalog" doc:"Reads routers and services from the tags of services in Consul's catalog."`
	Nomad             *NomadProvider             `yaml:"nomad" doc:"Reads routers and services from the tags of services registered in Nomad."`
	ECS               *ECSProvider               `yaml:"ecs" doc:"Reads routers and services from the Docker labels of Amazon ECS tasks."`
	KubernetesGateway *KubernetesGatewayProvider `yaml:"kubernetesGateway" doc:"Serves the routes of the Kubernetes Gateway API."`
	KubernetesIngress *KubernetesIngressProvider `yaml:"kubernetesIngress" doc:"Serves Kubernetes Ingress objects."`
	KubernetesCRD     *KubernetesCRDProvider     `yaml:"kubernetesCRD" doc:"Serves Traefik's Kubernetes custom resources, such as IngressRoute."`

	Precedence  []string                `yaml:"precedence" secret:"no" doc:"Order of providers for routers with equal priority: routers of an earlier provider are tried first. file means the configuration files. Default: Traefik's order, with kubernetesGateway, kubernetesCRD, kubernetes, swarm and docker before file, and all other providers after file."`
	Confinement map[string]*Confinement `yaml:"confinement" doc:"Restricts what a provider's objects may use, by provider name, such as docker, kubernetesCRD or nomad-prod. Default: no restrictions."`

	UsersFileDirectories []string `yaml:"usersFileDirectories" json:",omitzero" secret:"no" doc:"Directories whose files providers may name as the usersFile of basicAuth or digestAuth. Subdirectories are not included. Default: none."`

	SnapshotMaxAge   Duration `yaml:"snapshotMaxAge" min:"0s" doc:"Maximum age of a provider's saved result. After a restart, weir serves the saved result until the provider responds."`
	ThrottleDuration Duration `yaml:"providersThrottleDuration" doc:"Minimum average time between reloads that providers cause. After a quiet period, four reloads may happen in immediate succession. With 0, changes take effect at once, unless reloads take more than half of the time. Adding or removing servers needs no reload."`

	KubernetesIngressNGINX *KubernetesIngressNGINXProvider `yaml:"kubernetesIngressNGINX" doc:"Serves Kubernetes Ingress objects with the defaults and the ConfigMaps of ingress-nginx."`
	KubernetesService      *KubernetesServiceProvider      `yaml:"kubernetesService" json:",omitzero" doc:"Assigns addresses to Kubernetes Services of type LoadBalancer, and announces or proxies them."`
}

func (p *Providers) setDefaults() { p.SnapshotMaxAge = Duration(24 * time.Hour) }

func (p *Providers) check(c *checker) {
	if p != nil {
		p.checkPrecedence(c)
		c.checkMembers("providers", p)
	}
}

func (p *Providers) checkPrecedence(c *checker) {
	for i, name := range p.Precedence {
		at := fmt.Sprintf("providers.precedence[%d]", i)
		if !slices.Contains(providerOrder, precedenceName(name)) {
			c.fail(at, fmt.Sprintf("%q is not the name of a provider", abbreviated(name)), "there are "+strings.Join(providerOrder, ", "))
		}
	}
}

// Rank returns the place of a router's provider in the order of precedence. Of routers with equal priorities, that with the lowest rank is tried first.
func (p *Providers) Rank(router string) int {
	if p == nil {
		return 0
	}
	provider := objectid.Named(router).Provider()
	if provider == "" || provider == objectid.Weir || provider == objectid.Internal {
		provider = objectid.File
	}
	provider, _, _ = strings.Cut(provider, "-") // of providers with namespaces
	order := p.Precedence
	if len(order) == 0 {
		order = providerOrder
	}
	if rank := slices.IndexFunc(order, func(name string) bool { return precedenceName(name) == precedenceName(provider) }); rank >= 0 {
		return rank
	}
	return len(order)
}

// find returns the key of a provider by the name that its objects have, and whether the configuration has it. Providers with namespaces have one
// name for each, such as nomad-prod.
func (p *Providers) find(name string) (key string, used bool) {
	for _, f := range keysOf(reflect.TypeFor[Providers]()) {
		own := strings.ToLower(f.key)
		if f.typ.Kind() != reflect.Pointer || (name != own && !strings.HasPrefix(name, own+"-")) {
			continue
		}
		return f.key, p != nil && !reflect.ValueOf(p).Elem().Field(f.index).IsNil()
	}
	return "", false
}

// names returns the names that the objects of the configured providers have after the @, and the names of the providers themselves.
func (p *Providers) names() (all []string) {
	for _, f := range keysOf(reflect.TypeFor[Providers]()) {
		settings := reflect.ValueOf(p).Elem().Field(f.index)
		if !f.isProvider() || settings.IsNil() {
			continue
		}
		name := strings.ToLower(f.key)
		all = append(all, name)
		if namespaces := settings.Elem().FieldByName("Namespaces"); namespaces.IsValid() && !strings.HasPrefix(name, "kubernetes") {
			for _, namespace := range namespaces.Interface().([]string) {
				all = append(all, name+"-"+strings.ToLower(namespace))
			}
		}
	}
	return all
}

// providerOrder is the default of providers.precedence, that of Traefik. It has providers that weir lacks, because files may name them.
var providerOrder = []string{
	"kubernetesgateway", "kubernetescrd", "kubernetes", "kubernetesingressnginx", "swarm", "docker", "file", "redis", "knative",
	"consul", "consulcatalog", "nomad", "etcd", "ecs", "http", "zookeeper", "rest",
}

// precedenceName returns the name of a provider in providerOrder. That of the ingresses has another one in weir.
func precedenceName(provider string) string {
	if provider = strings.ToLower(provider); provider == "kubernetesingress" {
		return "kubernetes"
	}
	return provider
}

// isProvider reports whether a key of the section providers is one, and not a setting for all.
func (f *field) isProvider() bool { return f.typ.Kind() == reflect.Pointer }

// ProviderTLS are the TLS settings of a provider.
type ProviderTLS struct {
	CA                 string `yaml:"ca" secret:"no" doc:"CA certificates that verify the server's certificate, as a PEM file or PEM text. Default: the system's CA certificates."`
	Cert               string `yaml:"cert" secret:"no" doc:"Client certificate for mTLS, as a PEM file or PEM text. Requires key."`
	Key                string `yaml:"key" secret:"no" doc:"Private key of the client certificate, as a PEM file or PEM text."`
	InsecureSkipVerify bool   `yaml:"insecureSkipVerify" doc:"Disables verification of the server's certificate. Use it only for tests."`
}

func (t *ProviderTLS) check(c *checker, at string) {
	if t != nil {
		c.clientTLS(at+".tls", t.CA, t.Cert, t.Key)
	}
}

// Client returns the TLS settings for a connection to a provider's server. Files are read anew each time, because they may have been renewed. t may
// be nil, and so is the result then.
func (t *ProviderTLS) Client() (*tls.Config, error) {
	if t == nil {
		return nil, nil
	}
	c := &tls.Config{InsecureSkipVerify: t.InsecureSkipVerify}
	if t.CA != "" {
		text, err := readPEM(t.CA)
		if err != nil {
			return nil, err
		}
		if c.RootCAs, err = authoritiesIn(text); err != nil {
			return nil, fmt.Errorf("%s %w", FileName(t.CA, "tls.ca"), err)
		}
	}
	if t.Cert == "" {
		return c, nil
	}
	chain, err := readPEM(t.Cert)
	if err != nil {
		return nil, err
	}
	key, err := readPEM(t.Key)
	if err != nil {
		return nil, err
	}
	own, err := ParseKeyPair(chain, key)
	if err != nil {
		return nil, fmt.Errorf("%s and %s are not a certificate and its key: %w", FileName(t.Cert, "tls.cert"), FileName(t.Key, "tls.key"), err)
	}
	c.Certificates = []tls.Certificate{*own}
	return c, nil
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
	if defaultRule == "" {
		return "Host(`" + provider.Normalized(name) + "`)", nil
	}
	return tree.Render("defaultRule", defaultRule, struct {
		Name, ContainerName string
		Labels              map[string]string
	}{name, container, labels})
}

// ProviderAuth is a user for basic authentication.
type ProviderAuth struct {
	Username string `yaml:"username" need:"true" secret:"no" doc:"User name for basic authentication."`
	Password string `yaml:"password" secret:"all" doc:"Password for basic authentication."`
}

// apiURL returns the URL of an HTTP API. address may be one already.
func apiURL(address, scheme string, t *ProviderTLS) string {
	switch {
	case strings.Contains(address, "://"):
		return address
	case scheme == "" && t != nil:
		scheme = "https"
	case scheme == "":
		scheme = "http"
	}
	return scheme + "://" + address
}

// checkAPI checks how an HTTP API is reached; address may be empty.
func checkAPI(c *checker, at, address string, t *ProviderTLS) {
	t.check(c, at)
	u, err := url.Parse(address)
	const form = "write only scheme, host and port, such as https://10.0.0.1:8501"
	switch {
	case address == "":
	case err != nil, u.Scheme == "unix" && u.Path == "", u.Scheme != "unix" && u.Hostname() == "", !slices.Contains([]string{"http", "https", "unix"}, u.Scheme):
		c.fail(at+".address", "not the address of an HTTP API", form)
	case u.User != nil, u.RawQuery != "", u.Scheme != "unix" && strings.Trim(u.Path, "/") != "":
		c.fail(at+".address", "has a user, path or query, which would not be sent", form)
	case u.Scheme == "http" && t != nil:
		c.fail(at+".tls", "is not used with http", "write https")
	}
}

// checkTags checks the options that all providers with tags have.
func checkTags(c *checker, at, constraints, defaultRule string) {
	if constraints != "" {
		if _, err := provider.ParseTagConstraint(constraints); err != nil {
			c.fail(at+".constraints", err.Error(), "write it like Tag(`web`) && !TagRegex(`^test`)")
		}
	}
	checkLabels(c, at, "", defaultRule)
}

// namespaceForm is what names of namespaces consist of. They become a part of the names of routers and services.
var namespaceForm = regexp.MustCompile(`^[A-Za-z0-9_-]{1,128}$`)

func checkNamespaces(c *checker, at string, names []string) {
	for i, name := range names {
		here := fmt.Sprintf("%s.namespaces[%d]", at, i)
		switch {
		case name == "*":
			c.fail(here, "a provider cannot read all namespaces at once", "list them")
		case !namespaceForm.MatchString(name):
			c.fail(here, fmt.Sprintf("%q is not the name of a namespace", abbreviated(name)), "")
		case slices.Contains(names[:i], name):
			c.fail(here, fmt.Sprintf("has %s twice", name), "")
		}
	}
}
