package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// providerOrder is the default of providers.precedence, that of Traefik. It has providers that weir lacks, because files may name them.
var providerOrder = []string{
	"kubernetesgateway", "kubernetescrd", "kubernetes", "kubernetesingressnginx", "swarm", "docker", "file", "redis", "knative",
	"consul", "consulcatalog", "nomad", "etcd", "ecs", "http", "zookeeper", "rest",
}

// Rank returns the place of a router's provider in the order of precedence. Of routers with equal priorities, that with the lowest rank is tried first.
func (p *Providers) Rank(router string) int {
	if p == nil {
		return 0
	}
	_, provider, found := strings.Cut(router, "@")
	if !found || provider == "weir" || provider == "internal" {
		provider = "file"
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

// precedenceName returns the name of a provider in providerOrder. That of the ingresses has another one in weir.
func precedenceName(provider string) string {
	if provider = strings.ToLower(provider); provider == "kubernetesingress" {
		return "kubernetes"
	}
	return provider
}

func (p *Providers) checkPrecedence(c *checker) {
	for i, name := range p.Precedence {
		if at := fmt.Sprintf("providers.precedence[%d]", i); !slices.Contains(providerOrder, precedenceName(name)) {
			c.fail(at, fmt.Sprintf("%q is not the name of a provider", abbreviated(name)), "there are "+strings.Join(providerOrder, ", "))
		}
	}
}

// isProvider reports whether a key of the section providers is one, and not a setting for all.
func (f *field) isProvider() bool { return f.typ.Kind() == reflect.Pointer }
