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
		if at := fmt.Sprintf("providers.precedence[%d]", i); !slices.Contains(providerOrder, precedenceName(name)) {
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
		if f.typ.Kind() != reflect.Pointer || name != own && !strings.HasPrefix(name, own+"-") {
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

// ConsulCatalogProvider finds the services in Consul's catalog and reads their tags. The keys are those of Traefik.
type ConsulCatalogProvider struct {
	Endpoint          ConsulEndpoint `yaml:"endpoint" doc:"Connection settings for the Consul agent."`
	Prefix            string         `yaml:"prefix" need:"true" secret:"no" doc:"Prefix of the tags that weir reads."`
	Watch             bool           `yaml:"watch" doc:"Watches for changes, so that they take effect without waiting for the next refresh."`
	RefreshInterval   Duration       `yaml:"refreshInterval" min:"100ms" doc:"Time between full refreshes of the service list. With watch, the interval is one minute."`
	ExposedByDefault  bool           `yaml:"exposedByDefault" doc:"Also uses services that do not have the tag traefik.enable=true."`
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

// NomadProvider finds the services that are registered in Nomad and reads their tags. The keys are those of Traefik.
type NomadProvider struct {
	Endpoint           NomadEndpoint `yaml:"endpoint" doc:"Connection settings for the Nomad agent."`
	Prefix             string        `yaml:"prefix" need:"true" secret:"no" doc:"Prefix of the tags that weir reads."`
	Watch              bool          `yaml:"watch" doc:"Watches for changes, so that they take effect without waiting for the next refresh."`
	RefreshInterval    Duration      `yaml:"refreshInterval" min:"100ms" doc:"Time between full refreshes of the service list. With watch, the interval is one minute."`
	ThrottleDuration   Duration      `yaml:"throttleDuration" min:"0" doc:"Minimum time between full refreshes of the service list."`
	ExposedByDefault   bool          `yaml:"exposedByDefault" doc:"Also uses services that do not have the tag traefik.enable=true."`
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
