//go:build system

package server

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// keyByKey returns a function that switches the route as a writer without transactions does: it adds the new service,
// points the router at it, and deletes the old service.
func keyByKey(pods map[string]string, set func(key, value string), remove func(key string)) func(string) {
	server := func(service string) string { return "traefik/http/services/" + service + "/loadBalancer/servers/0/url" }
	var previous string
	set("traefik/http/routers/site/rule", "PathPrefix(`/`)")
	return func(service string) {
		set(server(service), "http://"+pods[service])
		set("traefik/http/routers/site/service", service)
		if previous != "" {
			remove(server(previous))
		}
		previous = service
	}
}

// ecsSwitcher simulates a cluster with one task. The task and its definition have the name of the service.
func ecsSwitcher(t testing.TB, pods map[string]string) (string, func(string)) {
	var running atomic.Value
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in struct {
			Tasks          [1]string
			TaskDefinition string
		}
		_ = json.NewDecoder(r.Body).Decode(&in)
		switch _, action, _ := strings.Cut(r.Header.Get("X-Amz-Target"), "."); action {
		case "ListTasks":
			fmt.Fprintf(w, `{"taskArns":[%q]}`, running.Load())
		case "DescribeTasks":
			fmt.Fprintf(w, `{"tasks":[{"taskArn":%q,"taskDefinitionArn":%[1]q,"group":%[1]q,"lastStatus":"RUNNING",
				"containers":[{"name":"web","networkInterfaces":[{"privateIpv4Address":"127.0.0.1"}]}]}]}`, in.Tasks[0])
		case "DescribeTaskDefinition":
			fmt.Fprintf(w, `{"taskDefinition":{"networkMode":"awsvpc","containerDefinitions":[{"name":"web",
				"dockerLabels":{"traefik.http.routers.site.rule":%q},"portMappings":[{"containerPort":%d}]}]}}`,
				"PathPrefix(`/`)", portOf(pods[in.TaskDefinition]))
		}
	}))
	t.Cleanup(api.Close)
	os.Setenv("AWS_ENDPOINT_URL_ECS", api.URL) // a parallel test cannot call t.Setenv
	t.Cleanup(func() { os.Unsetenv("AWS_ENDPOINT_URL_ECS") })
	const text = "providers: { ecs: { region: eu-west-1, accessKeyID: a, secretAccessKey: b, refreshSeconds: 1 } }\n"
	return text + webOnly, func(service string) { running.Store(service) }
}

func TestRouteSwitchOnECS(t *testing.T) {
	if weirtest.Isolated(t) {
		left := 2
		switchUnderLoad(t, ecsSwitcher, func() bool { left--; return left >= 0 })
	}
}

// These switchers extend BenchmarkRouteSwitch. Most of them need real servers. The one for ECS exists only in an empty
// network namespace, where the SDK cannot reach AWS.
func init() {
	if weirtest.OnlyLoopback() {
		switchers["ecs"] = ecsSwitcher
	}
	switchers["etcd"] = func(t testing.TB, pods map[string]string) (string, func(string)) {
		s := weirtest.Etcd(t, weirtest.EtcdOptions{})
		return fmt.Sprintf("providers: { etcd: { endpoints: [ %q ] } }\n", s.Addr) + webOnly,
			keyByKey(pods, func(key, value string) { s.Ctl("put", key, value) }, func(key string) { s.Ctl("del", key) })
	}
	switchers["redis"] = func(t testing.TB, pods map[string]string) (string, func(string)) {
		s := weirtest.Redis(t, weirtest.RedisOptions{Args: []string{"--notify-keyspace-events", "K$gxe"}})
		_, port, _ := strings.Cut(s.Addr, ":")
		return fmt.Sprintf("providers: { redis: { endpoints: [ %q ] } }\n", s.Addr) + webOnly, keyByKey(pods,
			func(key, value string) { weirtest.Run(t, "redis-cli", "-p", port, "SET", key, value) },
			func(key string) { weirtest.Run(t, "redis-cli", "-p", port, "DEL", key) })
	}
	switchers["zookeeper"] = func(t testing.TB, pods map[string]string) (string, func(string)) {
		s := weirtest.ZooKeeper(t)
		c := s.Client("writer:word")
		return fmt.Sprintf("providers: { zooKeeper: { endpoints: [ %q ] } }\n", s.Addr) + webOnly,
			keyByKey(pods, func(key, value string) { c.Set("/"+key, value) }, func(key string) { c.Delete("/" + key) })
	}
	switchers["consul"] = func(t testing.TB, pods map[string]string) (string, func(string)) {
		s := weirtest.Consul(t, "")
		return fmt.Sprintf("providers: { consul: { endpoints: [ %q ] } }\n", s.URL) + webOnly, keyByKey(pods, s.Set, s.Delete)
	}
	switchers["swarm"] = func(t testing.TB, pods map[string]string) (string, func(string)) {
		d := weirtest.StartDockerAPI(t)
		for name := range pods {
			d.AddSwarmService(name, "127.0.0.1", nil)
		}
		enable := func(service string, on bool) {
			d.Update(func(s *weirtest.DockerState) {
				for i := range s.Services {
					if s.Services[i].ID == service {
						s.Services[i].Spec.Labels = map[string]string{
							"traefik.enable":                 fmt.Sprint(on),
							"traefik.http.routers.site.rule": "PathPrefix(`/`)",
							"traefik.http.services." + service + ".loadbalancer.server.port": fmt.Sprint(portOf(pods[service])),
						}
					}
				}
			})
			d.SendServiceUpdate(service)
		}
		return fmt.Sprintf("providers: { swarm: { endpoint: %q, exposedByDefault: false } }\n", d.Endpoint) + webOnly, func(service string) {
			enable(service, true)
			for name := range pods {
				if name != service {
					enable(name, false)
				}
			}
		}
	}
}
