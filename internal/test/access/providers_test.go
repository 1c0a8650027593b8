package access_test

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// provider encodes sites for one provider.
type provider struct {
	name      string
	faults    []fault
	guards    []guard // nil = all
	plaintext bool    // its sites never use TLS
	// publish makes the sites available, and returns the provider's entry in the section providers. dir is the directory of providers.file.
	publish func(t *testing.T, p *proxy, sites []*site, dir string) string
}

func without(faults []fault, drop func(fault) bool) []fault {
	return slices.DeleteFunc(slices.Clone(faults), drop)
}

var (
	documentFaults = without(labelFaults, func(f fault) bool { return f.labels })
	// Tags with another prefix belong to another proxy.
	tagFaults = without(labelFaults, func(f fault) bool { return f.name == "misspelled prefix" })
)

var (
	fileProvider = provider{
		name: "file", faults: without(documentFaults, func(f fault) bool { return f.provider }),
		publish: func(t *testing.T, p *proxy, sites []*site, dir string) string {
			writeFile(t, filepath.Join(dir, "sites.yaml"), p.document(t, sites))
			return ""
		},
	}
	httpProvider = provider{name: "http", faults: documentFaults, publish: func(t *testing.T, p *proxy, sites []*site, _ string) string {
		document := p.document(t, sites)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, document) }))
		t.Cleanup(server.Close)
		return fmt.Sprintf("http: { endpoint: %q, pollInterval: 500ms }", server.URL)
	}}
	dockerProvider = provider{name: "docker", faults: labelFaults, publish: func(t *testing.T, p *proxy, sites []*site, _ string) string {
		daemon := weirtest.StartDockerAPI(t)
		for i, w := range p.workloads(sites) {
			c := weirtest.DockerContainer(w.name, "127.0.0.1", w.labels)
			c.Created += int64(i)
			daemon.Run(c)
			daemon.AllowInspection(c) // for Traefik
		}
		return fmt.Sprintf("docker: { endpoint: %q }", daemon.Endpoint)
	}}
)

// providers are those that need no installed server.
var providers = []provider{
	fileProvider, httpProvider, dockerProvider,
	{name: "swarm", faults: labelFaults, publish: func(t *testing.T, p *proxy, sites []*site, _ string) string {
		daemon := weirtest.StartDockerAPI(t)
		for _, w := range p.workloads(sites) {
			daemon.AddSwarmService(w.name, "127.0.0.1", w.labels)
		}
		return fmt.Sprintf("swarm: { endpoint: %q }", daemon.Endpoint)
	}},
	{name: "consulCatalog", faults: tagFaults, publish: func(t *testing.T, p *proxy, sites []*site, _ string) string {
		var all []weirtest.ConsulInstance
		for _, w := range p.workloads(sites) {
			all = append(all, weirtest.ConsulInstance{Node: "node", NodeAddress: "127.0.0.1", ID: w.name, Service: w.name, Port: w.port, Tags: w.tags()})
		}
		agent := weirtest.StartConsul(t)
		agent.Set(all...)
		return fmt.Sprintf("consulCatalog: { endpoint: { address: %q }, exposedByDefault: false }", "http://"+agent.Address)
	}},
	{name: "nomad", faults: tagFaults, publish: func(t *testing.T, p *proxy, sites []*site, _ string) string {
		var all []weirtest.NomadService
		for _, w := range p.workloads(sites) {
			all = append(all, weirtest.NomadService{ID: w.name, Service: w.name, Address: "127.0.0.1", Port: w.port, Tags: w.tags()})
		}
		agent := weirtest.StartNomad(t)
		agent.Set(all...)
		return fmt.Sprintf("nomad: { endpoint: { address: %q } }", "http://"+agent.Address)
	}},
	{name: "consul", faults: documentFaults, publish: func(t *testing.T, p *proxy, sites []*site, _ string) string {
		agent := weirtest.Consul(t, "")
		agent.Restore(1, p.keys(sites))
		return fmt.Sprintf("consul: { endpoints: [ %q ] }", agent.URL)
	}},
	{name: "kubernetesCRD", faults: customFaults, publish: func(t *testing.T, p *proxy, sites []*site, _ string) string {
		return fmt.Sprintf("kubernetesCRD: { endpoint: %q }", startKubernetes(t, "", sites, p.customObjectsOf))
	}},
	{name: "kubernetesIngress", faults: ingressFaults, guards: byMiddleware, publish: func(t *testing.T, p *proxy, sites []*site, _ string) string {
		return fmt.Sprintf("kubernetesIngress: { endpoint: %q, ingressClass: weir }", startKubernetes(t, "", sites, p.ingressesOf))
	}},
	{name: "kubernetesGateway", faults: gatewayFaults, guards: byMiddleware, plaintext: true, publish: func(t *testing.T, p *proxy, sites []*site, _ string) string {
		_, port, _ := net.SplitHostPort(p.web)
		gateway := "{ apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: { name: weir }, spec: { controllerName: github.com/weirlb/weir } }\n---\n" +
			manifest("gateway.networking.k8s.io/v1", "Gateway", "edge", "edge", "",
				"spec: { gatewayClassName: weir, listeners: [ { name: web, protocol: HTTP, port: "+port+", allowedRoutes: { namespaces: { from: All } } } ] }")
		return fmt.Sprintf("kubernetesGateway: { endpoint: %q }", startKubernetes(t, gateway, sites, p.httpRoutesOf))
	}},
}

// configure publishes the sites, and returns the configuration that a proxy starts with.
func (pr *provider) configure(t *testing.T, p *proxy, sites []*site) string {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "common.yaml"), fmt.Sprintf(`
http:
  routers: { status: { rule: "Host(%s)", service: noop@internal } }
  middlewares:
    login: { basicAuth: { users: [ %q ] } }
    allow-list: { ipAllowList: { sourceRange: [ %s ] } }
tls: { options: { mutual: { clientAuth: { caFiles: [ %q ], clientAuthType: RequireAndVerifyClientCert } } } }
`, "`status.test`", userLine("alice"), allowedClient, p.ca))
	section := pr.publish(t, p, sites, dir)
	return p.entryPoints() + fmt.Sprintf("providers:\n  providersThrottleDuration: 10ms\n  file: { directory: %q }\n  %s\n", dir, section)
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func startKubernetes(t *testing.T, common string, sites []*site, encode func(*site) *objects) (url string) {
	api := weirtest.StartKubernetes(t)
	api.Apply(common)
	for _, s := range sites {
		api.Apply(encode(s).String())
	}
	return api.URL
}

// workloads returns the workloads of all sites, the oldest first.
func (w *world) workloads(sites []*site) (all []workload) {
	for _, s := range sites {
		all = append(all, w.labelsOf(s).workloads()...)
	}
	return all
}

func (w *workload) tags() []string {
	tags := []string{"traefik.enable=true"}
	for name, value := range w.labels {
		tags = append(tags, name+"="+value)
	}
	return tags
}

// keys encodes sites for a key-value store.
func (w *world) keys(sites []*site) map[string]string {
	keys := make(map[string]string)
	for _, workload := range w.workloads(sites) {
		for name, value := range workload.labels {
			if service, ok := strings.CutSuffix(name, ".server.port"); ok {
				name, value = service+".servers.0.url", "http://127.0.0.1:"+value
			}
			keys[strings.ReplaceAll(name, ".", "/")] = value
		}
	}
	return keys
}

// document encodes sites as JSON, which is also YAML.
func (w *world) document(t *testing.T, sites []*site) string {
	type object = map[string]any
	root := object{}
	for key, text := range w.keys(sites) {
		var value any = text
		key, isServer := strings.CutSuffix(key, "/0/url")
		parts := strings.Split(key, "/")[1:]
		switch last := parts[len(parts)-1]; {
		case isServer:
			value = []object{{"url": text}}
		case last == "tls" && text == "true":
			value = object{}
		case slices.Contains([]string{"entrypoints", "middlewares", "parentrefs", "users", "sourcerange"}, last):
			value = strings.Split(text, ",")
		}
		parent := root
		for _, part := range parts[:len(parts)-1] {
			if parent[part] == nil {
				parent[part] = object{}
			}
			parent = parent[part].(object)
		}
		parent[parts[len(parts)-1]] = value
	}
	text, err := json.Marshal(root)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
