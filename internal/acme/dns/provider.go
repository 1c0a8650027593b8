package dns

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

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

// need returns variables that must be set.
func (env environment) need(names ...string) (values []string, err error) {
	for _, name := range names {
		value, err := env.get(name)
		if err != nil {
			return nil, err
		}
		if value == "" {
			return nil, fmt.Errorf("the environment variable %s is missing", name)
		}
		values = append(values, value)
	}
	return values, nil
}

// seconds returns a variable with a number of seconds, or a default.
func (env environment) seconds(name string, otherwise time.Duration) time.Duration {
	if d, err := time.ParseDuration(env(name) + "s"); err == nil && d > 0 {
		return d
	}
	return otherwise
}

// dnsProvider makes a provider.
type dnsProvider struct {
	prefix string // of its variables; empty = lego reads them
	open   func(env environment, c *dnsClient) (txtProvider, error)
}

// dnsProviders are the providers by their names in Traefik.
func dnsProviders() map[string]dnsProvider {
	all := legoProviders()
	all["acme-dns"] = dnsProvider{"ACME_DNS", openACMEDNS}
	all["azuredns"] = dnsProvider{"AZURE", openAzure}
	all["azure"] = all["azuredns"] // its former name
	all["exec"] = dnsProvider{"EXEC", openExec}
	all["gcloud"] = dnsProvider{"GCE", openGoogle}
	all["httpreq"] = dnsProvider{"HTTPREQ", openHTTPReq}
	all["ovh"] = dnsProvider{"OVH", openOVH}
	all["rfc2136"] = dnsProvider{"RFC2136", openRFC2136}
	all["route53"] = dnsProvider{"AWS", openRoute53}
	return all
}

// Providers returns the names of the DNS providers.
func Providers() []string { return slices.Sorted(maps.Keys(dnsProviders())) }
