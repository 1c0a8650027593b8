package providers

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/gateway"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// kubernetesSource is what the providers of a Kubernetes cluster have in common.
type kubernetesSource struct {
	name      string // after the @ of its objects
	config    any
	api       config.KubernetesAPI
	kinds     func() *gateway.Kinds
	lease     string // of those who write the status; empty = there is none
	options   gateway.Options
	service   *config.KubernetesService // in front of weir; nil = unknown
	translate func(*gateway.Cluster, gateway.Options) *gateway.Result
}

func (k *kubernetesSource) plan() providerPlan {
	api, err := kubernetesConfig(k.api)
	endpoint := k.api.Endpoint
	if err == nil {
		endpoint = api.Server
	}
	return providerPlan{
		name: k.name, endpoint: endpoint, exact: true, config: k.config,
		watch: func(ctx context.Context, emit func([]provider.Item, []provider.Refusal, error)) {
			if err != nil {
				emit(nil, nil, err)
				<-ctx.Done()
				return
			}
			k.watch(ctx, api, emit)
		},
	}
}

// kubernetesConfig finds the API server: that of the cluster weir runs in, unless the settings or the environment name another one.
func kubernetesConfig(p config.KubernetesAPI) (*kubernetes.Config, error) {
	if c, ok := kubernetes.InCluster(); ok {
		return c.Override(p.Endpoint, p.Token, p.CertAuthFilePath), nil
	}
	if p.Endpoint != "" {
		return new(kubernetes.Config).Override(p.Endpoint, p.Token, p.CertAuthFilePath), nil
	}
	if file := os.Getenv("KUBECONFIG"); file != "" {
		return kubernetes.FromFile(file)
	}
	return nil, errors.New("weir does not run in a pod: set endpoint, or KUBECONFIG in its environment")
}

// watch follows a cluster until the context ends. One weir of all that serve the cluster writes the statuses.
func (k *kubernetesSource) watch(ctx context.Context, api *kubernetes.Config, emit func([]provider.Item, []provider.Refusal, error)) {
	client := kubernetes.New(api)
	statuses := kubernetes.NewStatusWriter(client, k.lease)
	var all sync.WaitGroup
	defer all.Wait()
	if k.lease != "" {
		all.Go(func() { statuses.Run(ctx) })
	}

	kinds, options := k.kinds(), k.options
	options.Host, _ = os.Hostname() // that of a pod is its name
	options.Namespace = api.Namespace
	if k.service != nil {
		options.Address.Service, options.Address.Namespace = k.service.Name, cmp.Or(k.service.Namespace, api.Namespace)
	}
	var r *gateway.Result
	client.Watch(ctx, kinds.All(), k.api.Namespaces, func(s *kubernetes.Snapshot) {
		if !s.Complete {
			if s.Err != nil {
				emit(nil, nil, s.Err)
			}
			return
		}
		cluster := kinds.Cluster(s)
		if r = r.Refresh(cluster); r == nil {
			options.Now = time.Now()
			r = k.translate(cluster, options)
			options.Previous = r.Addresses
		}
		refused := slices.Clone(r.Refused)
		for _, denied := range s.Denied {
			refused = append(refused, provider.Refusal{Path: "providers", From: "the API server", Reason: denied.Error()})
		}
		if err := statuses.Err(); err != nil {
			refused = append(refused, provider.Refusal{Path: "status", From: "the API server", Reason: err.Error()})
		}
		emit(r.Items, refused, s.Err)
		statuses.Set(kinds.Statuses(s, r.Updates))
	})
}

func kubernetesIngressPlan(p *config.KubernetesIngressProvider) providerPlan {
	k := kubernetesSource{
		name: gateway.IngressProvider, config: p, api: p.API(), lease: "weir-ingress",
		kinds: func() *gateway.Kinds { return gateway.NewIngressKinds(p.LabelSelector) },
		translate: func(c *gateway.Cluster, o gateway.Options) *gateway.Result {
			return gateway.TranslateIngresses(c, p.IngressClass, o)
		},
	}
	k.options.ExternalNames, k.options.CrossProvider = p.AllowExternalNameServices, p.CrossProviderNamespaces
	own := &k.options.ForIngresses
	own.StrictPrefix, own.IgnoreClasses = p.StrictPrefixMatching, p.DisableIngressClassLookup || p.DisableClusterScopeResources
	for _, e := range p.EntryPoints {
		own.Entrypoints = append(own.Entrypoints, gateway.IngressEntrypoint(e))
	}
	if e := p.IngressEndpoint; e != nil {
		k.options.Address = gateway.StatusAddress{IP: e.IP, Hostname: e.Hostname}
		if namespace, name, ok := strings.Cut(e.PublishedService, "/"); ok {
			k.service = &config.KubernetesService{Name: name, Namespace: namespace}
		}
	}
	return k.plan()
}

func kubernetesCRDPlan(p *config.KubernetesCRDProvider) providerPlan {
	k := kubernetesSource{
		name: gateway.CustomProvider, config: p, api: p.API(), options: gateway.Options{ExternalNames: p.AllowExternalNameServices, CrossProvider: p.CrossProviderNamespaces},
		kinds: func() *gateway.Kinds { return gateway.NewCustomKinds(p.LabelSelector) },
		translate: func(c *gateway.Cluster, o gateway.Options) *gateway.Result {
			own := gateway.CustomOptions{Class: p.IngressClass, CrossNamespace: p.AllowCrossNamespace, TLSNamespace: p.DefaultTLSNamespace, SafeNaming: p.SafeNaming}
			return gateway.TranslateCustoms(c, own, o)
		},
	}
	return k.plan()
}
