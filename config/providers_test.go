package config

import (
	"strings"
	"testing"
)

func TestConsulCatalogProviderIsChecked(t *testing.T) {
	for value, want := range map[string]string{
		`consulCatalog: { endpoint: { address: "ftp://a" } }`:                  "providers.consulCatalog.endpoint.address: not the address",
		`consulCatalog: { endpoint: { address: "http://a:b@c" } }`:             "providers.consulCatalog.endpoint.address: has a user",
		`consulCatalog: { endpoint: { address: "http://c", tls: { ca: a } } }`: "providers.consulCatalog.endpoint.tls: is not used",
		`consulCatalog: { constraints: "Label(` + "`a`, `b`" + `)" }`:          "providers.consulCatalog.constraints: only the functions Tag and TagRegex",
		`consulCatalog: { strictChecks: [ passing, good ] }`:                   `providers.consulCatalog.strictChecks[1]: "good"`,
		`consulCatalog: { stale: true, requireConsistent: true }`:              "providers.consulCatalog.requireConsistent: excludes",
		`consulCatalog: { namespaces: [ a, b, a ] }`:                           "providers.consulCatalog.namespaces[2]: has a twice",
		`consulCatalog: { prefix: "" }`:                                        "providers.consulCatalog.prefix: ",
	} {
		_, err := Parse("x.yaml", []byte("defaults: weir\nproviders: { "+value+" }"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %s", value, err, want)
		}
	}
}

func TestConsulCatalogProviderTakesTraefiksKeys(t *testing.T) {
	cfg := mustParse(t, "x.yaml", `
entryPoints: { web: { address: ":80" } }
providers:
  consulCatalog:
    endpoint: { address: "10.0.0.1:8501", scheme: https, datacenter: dc1, token: x, endpointWaitTime: 15s, httpAuth: { username: a, password: b } }
    prefix: lb
    refreshInterval: 30s
    watch: true
    connectAware: true
    connectByDefault: true
    serviceName: weir
`)
	if got := cfg.Providers.ConsulCatalog.Endpoint.URL(); got != "https://10.0.0.1:8501" {
		t.Errorf("address: %s", got)
	}
	var warned []string
	for _, w := range cfg.Warnings() {
		warned = append(warned, w.Path)
	}
	if got := strings.Join(warned, " "); got != "providers.consulCatalog.connectAware providers.consulCatalog.connectByDefault" {
		t.Errorf("warnings: %s", got)
	}
}

func TestNomadProviderIsChecked(t *testing.T) {
	for value, want := range map[string]string{
		`nomad: { namespaces: [ "*" ] }`:                        "providers.nomad.namespaces[0]: a provider cannot read all",
		`nomad: { endpoint: { address: "http://a/v1" } }`:       "providers.nomad.endpoint.address: has a user, path",
		`nomad: { defaultRule: "{{` + "`{{`" + `}} .Nmae }}" }`: "providers.nomad.defaultRule: ",
	} {
		_, err := Parse("x.yaml", []byte("providers: { "+value+" }"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %s", value, err, want)
		}
	}
}

func TestNomadProviderTakesTraefiksKeys(t *testing.T) {
	cfg := mustParse(t, "x.yaml", `
providers:
  nomad:
    endpoint: { address: "10.0.0.1:4646", region: eu, token: x, endpointWaitTime: 15, tls: { insecureSkipVerify: true } }
    throttleDuration: 2s
    allowEmptyServices: true
`)
	if got := cfg.Providers.Nomad.Endpoint.URL(); got != "https://10.0.0.1:4646" {
		t.Errorf("address: %s", got)
	}
}
