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
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/gateway"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// kubernetesProvider is the common part of the Gateway API, Ingress and CRD providers.
type kubernetesProvider struct {
	name      string // see providerPlan.name
	config    any    // see providerPlan.config
	api       config.KubernetesAPI
	kinds     func() *gateway.Kinds
	lease     string // elects the weir instance that writes statuses; empty if the provider writes none
	options   gateway.Options
	service   *config.KubernetesService // the Service in front of weir; nil if unknown
	translate func(*gateway.Cluster, gateway.Options) *gateway.Result

	afterSnapshot func(repeat func()) // called after a snapshot is translated; may be nil
}

func (k *kubernetesProvider) plan() providerPlan {
	return kubernetesPlan(k.name, k.config, k.api, k.watch)
}

// kubernetesPlan returns the plan of a provider that reads from an API server.
func kubernetesPlan(name string, settings any, server config.KubernetesAPI,
	watch func(context.Context, *kubernetes.Config, emitFunc)) providerPlan {
	p := providerPlan{name: name, endpoint: server.Endpoint, exact: true, config: settings}
	if api, err := kubernetesConfig(server); err != nil {
		p.watch = func(_ context.Context, emit emitFunc) { emit(nil, nil, err) }
	} else {
		p.endpoint, p.watch = api.Server, func(ctx context.Context, emit emitFunc) { watch(ctx, api, emit) }
	}
	return p
}

// kubernetesConfig finds the API server: in the pod's environment, in the settings, or through KUBECONFIG.
func kubernetesConfig(api config.KubernetesAPI) (*kubernetes.Config, error) {
	if c, ok := kubernetes.InCluster(); ok {
		return c.Override(api.Endpoint, api.Token, api.CertAuthFilePath), nil
	}
	if api.Endpoint != "" {
		return new(kubernetes.Config).Override(api.Endpoint, api.Token, api.CertAuthFilePath), nil
	}
	if file := os.Getenv("KUBECONFIG"); file != "" {
		return kubernetes.FromFile(file)
	}
	return nil, errors.New("weir does not run in a pod: set endpoint, or KUBECONFIG in its environment")
}

// watch translates the objects of a Kubernetes cluster and writes their statuses, until ctx ends.
func (k *kubernetesProvider) watch(ctx context.Context, api *kubernetes.Config, emit emitFunc) {
	client := kubernetes.New(api)
	statuses := kubernetes.NewStatusWriter(client, k.lease)
	var writer sync.WaitGroup
	defer writer.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the writer after a panic
	if k.lease != "" {
		writer.Go(panics.Guard(ctx, func() { statuses.Run(ctx) }))
	}

	kinds, options := k.kinds(), k.options
	options.Host, _ = os.Hostname() // a pod's host name is the pod's name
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
		if k.afterSnapshot != nil {
			defer k.afterSnapshot(s.Repeat)
		}
		// Only a translation shows which Secrets are used. It is repeated if some of them had to be fetched.
		for again := true; again; again = s.Retain(ctx, r.Secrets) {
			cluster := kinds.Cluster(s)
			options.Now = time.Now()
			if r = r.Refresh(cluster, options.Now); r == nil {
				r = k.translate(cluster, options)
			}
			options.Previous = r.Addresses
		}
		const from = "the API server"
		refused := slices.Clone(r.Refused)
		for _, denied := range s.Denied {
			refused = append(refused, provider.Refusal{Path: "providers", From: from, Reason: denied.Error()})
		}
		if err := statuses.Err(); err != nil {
			refused = append(refused, provider.Refusal{Path: "status", From: from, Reason: err.Error()})
		}
		emit(r.Items, refused, s.Err)
		statuses.Set(kinds.Statuses(s, r.Updates))
	})
}

func kubernetesIngressPlan(cfg *config.Config) providerPlan {
	c := cfg.Providers.KubernetesIngress
	k := kubernetesProvider{
		name: gateway.IngressProvider, api: c.API(), lease: "weir-ingress",
		options: gateway.Options{ExternalNames: c.AllowExternalNameServices, CrossProvider: c.CrossProviderNamespaces},
		kinds:   func() *gateway.Kinds { return gateway.NewIngressKinds(c.LabelSelector) },
		translate: func(cluster *gateway.Cluster, o gateway.Options) *gateway.Result {
			return gateway.TranslateIngresses(cluster, c.IngressClass, o)
		},
	}
	ingress := &k.options.ForIngresses
	ingress.StrictPrefix = c.StrictPrefixMatching
	ingress.IgnoreClasses = c.DisableIngressClassLookup || c.DisableClusterScopeResources
	k.config = struct {
		*config.KubernetesIngressProvider
		Settings ingressSettings `json:"-"` // saved results of earlier releases stay valid
	}{c, addIngressOptions(&k.options, cfg, c.EntryPoints)}
	if e := c.IngressEndpoint; e != nil {
		k.options.Address = gateway.StatusAddress{IP: e.IP, Hostname: e.Hostname}
		if namespace, name, ok := strings.Cut(e.PublishedService, "/"); ok {
			k.service = &config.KubernetesService{Name: name, Namespace: namespace}
		}
	}
	return k.plan()
}

func kubernetesCRDPlan(c *config.KubernetesCRDProvider) providerPlan {
	k := kubernetesProvider{
		name: gateway.CustomProvider, config: c, api: c.API(),
		options: gateway.Options{ExternalNames: c.AllowExternalNameServices, CrossProvider: c.CrossProviderNamespaces},
		kinds:   func() *gateway.Kinds { return gateway.NewCustomKinds(c.LabelSelector) },
		translate: func(cluster *gateway.Cluster, o gateway.Options) *gateway.Result {
			return gateway.TranslateCustoms(cluster, gateway.CustomOptions{
				Class: c.IngressClass, CrossNamespace: c.AllowCrossNamespace, TLSNamespace: c.DefaultTLSNamespace,
				SafeNaming: c.SafeNaming,
			}, o)
		},
	}
	return k.plan()
}
