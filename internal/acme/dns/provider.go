package dns

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/go-acme/lego/v5/challenge"
	legodns "github.com/go-acme/lego/v5/challenge/dns01"
	"github.com/go-acme/lego/v5/providers/dns/cloudflare"
	"github.com/go-acme/lego/v5/providers/dns/digitalocean"
	"github.com/go-acme/lego/v5/providers/dns/gandiv5"
	"github.com/go-acme/lego/v5/providers/dns/hetzner"

	"github.com/weirlb/weir/internal/file/textfile"
)

// environment looks up the variables that configure a DNS provider.
type environment func(name string) string

// get returns the value of a variable, or else the content of the file named by NAME_FILE.
func (env environment) get(name string) (string, error) {
	if value := env(name); value != "" {
		return value, nil
	}
	file := env(name + "_FILE")
	if file == "" {
		return "", nil
	}
	text, err := textfile.Read(file, textfile.MaxSize)
	if err != nil {
		return "", fmt.Errorf("%s_FILE: %w", name, err)
	}
	return strings.TrimSpace(string(text)), nil
}

// getAll calls get for each name.
func (env environment) getAll(names ...string) (values []string, err error) {
	values = make([]string, len(names))
	for i := 0; i < len(names) && err == nil; i++ {
		values[i], err = env.get(names[i])
	}
	return values, err
}

// require is like getAll, but fails if a variable is not set.
func (env environment) require(names ...string) (values []string, err error) {
	values, err = env.getAll(names...)
	if i := slices.Index(values, ""); err == nil && i >= 0 {
		err = fmt.Errorf("the environment variable %s is missing", names[i])
	}
	return values, err
}

// seconds parses a variable as a positive number of seconds, or returns the fallback.
func (env environment) seconds(name string, fallback time.Duration) time.Duration {
	if d, err := time.ParseDuration(env(name) + "s"); err == nil && d > 0 {
		return d
	}
	return fallback
}

// factory creates a provider.
type factory struct {
	prefix string // prefix of the provider's variables; empty if lego reads them
	open   func(env environment, c *dnsClient) (txtProvider, error)
}

// factories returns the providers by name.
func factories() map[string]factory {
	all := map[string]factory{
		"acme-dns":     {"ACME_DNS", openACMEDNS},
		"azuredns":     {"AZURE", openAzure},
		"azure":        {"AZURE", openAzure}, // the former name of azuredns
		"cloudflare":   openLego(cloudflare.NewDNSProvider),
		"digitalocean": openLego(digitalocean.NewDNSProvider),
		"exec":         {"EXEC", openExec},
		"gandiv5":      openLego(gandiv5.NewDNSProvider),
		"gcloud":       {"GCE", openGoogle},
		"hetzner":      openLego(hetzner.NewDNSProvider),
		"httpreq":      {"HTTPREQ", openHTTPReq},
		"ovh":          {"OVH", openOVH},
		"rfc2136":      {"RFC2136", openRFC2136},
		"route53":      {"AWS", openRoute53},
	}
	maps.Copy(all, moreProviders)
	return all
}

// Providers returns the names of the DNS providers, sorted.
func Providers() []string { return slices.Sorted(maps.Keys(factories())) }

// legoProvider adapts a lego provider, which derives the record from the domain and reads the environment itself.
type legoProvider struct{ challenge.Provider }

func (p legoProvider) add(ctx context.Context, r txtRecord) error {
	return p.Present(ctx, r.domain, r.token, r.keyAuth)
}

func (p legoProvider) remove(ctx context.Context, r txtRecord) error {
	return p.CleanUp(ctx, r.domain, r.token, r.keyAuth)
}

// timeout returns how long records may take to propagate.
func (p legoProvider) timeout() time.Duration {
	if t, ok := p.Provider.(challenge.ProviderTimeout); ok {
		timeout, _ := t.Timeout()
		return max(timeout, propagationTimeout)
	}
	return propagationTimeout
}

// openLego returns the factory for a lego provider. lego has one DNS client per process, so all lego providers find
// zones through the resolvers of the provider that was opened last.
func openLego[P challenge.Provider](open func() (P, error)) factory {
	return factory{open: func(_ environment, c *dnsClient) (txtProvider, error) {
		p, err := open()
		if err != nil {
			return nil, err
		}
		legodns.SetDefaultClient(legodns.NewClient(&legodns.Options{RecursiveNameservers: c.servers}))
		return legoProvider{p}, nil
	}}
}
