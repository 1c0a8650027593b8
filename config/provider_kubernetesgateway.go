package config

import "net/netip"

// KubernetesGatewayProvider serves the routes of the Kubernetes Gateway API. The keys are those of Traefik.
type KubernetesGatewayProvider struct {
	Endpoint                string                   `yaml:"endpoint" secret:"url" doc:"URL of the API server; default: that of the cluster weir runs in, or of the file that KUBECONFIG names."`
	Token                   string                   `yaml:"token" secret:"all" doc:"Token for the API server, or the path of a file that has it; default: that of the pod's service account."`
	CertAuthFilePath        string                   `yaml:"certAuthFilePath" secret:"no" doc:"PEM file with the CA of the API server; default: that of the service account."`
	Namespaces              []string                 `yaml:"namespaces" secret:"no" doc:"Namespaces whose objects are used; default: all."`
	LabelSelector           string                   `yaml:"labelSelector" secret:"no" doc:"Labels that a GatewayClass must have, such as tier=edge."`
	StatusAddress           *KubernetesStatusAddress `yaml:"statusAddress" doc:"Where clients reach weir: the addresses in the status of gateways."`
	Addresses               []netip.Prefix           `yaml:"addresses" doc:"Addresses or networks of this machine for gateways. Each gateway gets an address of its own, and weir listens there on the ports of its listeners. Default: gateways share the entrypoints of the files."`
	CrossProviderNamespaces []string                 `yaml:"crossProviderNamespaces" secret:"no" doc:"Namespaces whose routes may use middlewares of the files by ExtensionRef; an empty list means none. Default: all."`
	ThrottleDuration        Duration                 `yaml:"throttleDuration" doc:"No effect: see providersThrottleDuration."`
	ExperimentalChannel     bool                     `yaml:"experimentalChannel" doc:"No effect: all kinds of routes that the cluster has are used."`
	NativeLBByDefault       bool                     `yaml:"nativeLBByDefault" doc:"No effect: weir balances the pods of a service itself."`
}

// KubernetesStatusAddress says where clients reach weir.
type KubernetesStatusAddress struct {
	IP       string             `yaml:"ip" secret:"no" doc:"An IP address."`
	Hostname string             `yaml:"hostname" secret:"no" doc:"A host name."`
	Service  *KubernetesService `yaml:"service" doc:"The service in front of weir. Listeners then have its ports, and it leads to the entrypoints."`
}

// API returns how to reach the API server.
func (p *KubernetesGatewayProvider) API() KubernetesAPI {
	return KubernetesAPI{p.Endpoint, p.Token, p.CertAuthFilePath, p.Namespaces}
}

func (p *KubernetesGatewayProvider) check(c *checker, at string) { p.API().check(c, at) }
