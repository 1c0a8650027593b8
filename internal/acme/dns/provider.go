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

// environment looks up the variables that configure a DNS provider. They have the same names as in Traefik.
type environment func(name string) string

// get returns a variable, or the content of the file that NAME_FILE names.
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

// require returns variables that must be set.
func (env environment) require(names ...string) (values []string, err error) {
	values, err = env.getAll(names...)
	if i := slices.Index(values, ""); err == nil && i >= 0 {
		err = fmt.Errorf("the environment variable %s is missing", names[i])
	}
	return values, err
}

// seconds returns a variable with a number of seconds, or a default.
func (env environment) seconds(name string, fallback time.Duration) time.Duration {
	if d, err := time.ParseDuration(env(name) + "s"); err == nil && d > 0 {
		return d
	}
	return fallback
}

// factory makes a provider.
type factory struct {
	prefix string // of its variables; empty = lego reads them
	open   func(env environment, c *dnsClient) (txtProvider, error)
}

// factories are the providers by their names in Traefik.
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

// Providers returns the names of the DNS providers.
func Providers() []string { return slices.Sorted(maps.Keys(factories())) }

// legoProvider makes the record from the domain itself, and reads its variables from the environment.
type legoProvider struct{ challenge.Provider }

func (p legoProvider) add(ctx context.Context, r txtRecord) error {
	return p.Present(ctx, r.domain, r.token, r.keyAuth)
}

func (p legoProvider) remove(ctx context.Context, r txtRecord) error {
	return p.CleanUp(ctx, r.domain, r.token, r.keyAuth)
}

// timeout returns how long records may take until they are visible.
func (p legoProvider) timeout() time.Duration {
	if t, ok := p.Provider.(challenge.ProviderTimeout); ok {
		timeout, _ := t.Timeout()
		return max(timeout, propagationTimeout)
	}
	return propagationTimeout
}

// openLego returns a function that opens a provider of lego's. They look for zones at the DNS servers of the last one that was opened:
// the library has one client for the process.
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
