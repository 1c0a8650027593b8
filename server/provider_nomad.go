package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"os"
	"strconv"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/longpoll"
	"github.com/weirlb/weir/internal/provider/nomad"
)

func nomadPlans(p *config.NomadProvider) []providerPlan {
	labels := provider.Options{
		HiddenByDefault: !p.ExposedByDefault,
		DefaultRule:     func(o provider.Object) (string, error) { return p.RuleOf(o.Base, o.Name, o.Labels) },
	}
	return byNamespace("nomad", p.Namespaces, func(name, namespace string) providerPlan {
		options := nomadOptions(p, namespace)
		return objectsPlan(name, options.API.Address, p, labels, func(ctx context.Context, emit func([]provider.Object, error)) {
			nomad.Follow(ctx, options, emit)
		})
	})
}

// nomadOptions returns the options. What the configuration does not name comes from the environment variables of Nomad's own programs.
func nomadOptions(p *config.NomadProvider, namespace string) nomad.Options {
	e := &p.Endpoint
	return nomad.Options{
		API: longpoll.Options{
			Address: cmp.Or(e.URL(), os.Getenv("NOMAD_ADDR"), "http://127.0.0.1:4646"), TLS: nomadTLS(e.TLS), Wait: time.Duration(e.WaitTime),
		},
		Token:  cmp.Or(e.Token, os.Getenv("NOMAD_TOKEN")),
		Region: cmp.Or(e.Region, os.Getenv("NOMAD_REGION")), Namespace: cmp.Or(namespace, os.Getenv("NOMAD_NAMESPACE")), Stale: p.Stale,
		Tags:  tagsOf("nomad", p.Prefix, p.Constraints, p.ExposedByDefault),
		Every: refreshInterval(p.Watch, p.RefreshInterval), Gap: time.Duration(p.ThrottleDuration), Watch: p.Watch,
	}
}

func nomadTLS(t *config.ProviderTLS) func() (*tls.Config, error) {
	if t != nil {
		return t.Client
	}
	insecure, _ := strconv.ParseBool(os.Getenv("NOMAD_SKIP_VERIFY"))
	t = &config.ProviderTLS{
		CA: os.Getenv("NOMAD_CACERT"), Cert: os.Getenv("NOMAD_CLIENT_CERT"), Key: os.Getenv("NOMAD_CLIENT_KEY"), InsecureSkipVerify: insecure,
	}
	return func() (*tls.Config, error) {
		c, err := t.Client()
		if c != nil {
			c.ServerName = os.Getenv("NOMAD_TLS_SERVER_NAME")
		}
		return c, err
	}
}
