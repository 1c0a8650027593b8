//go:build system

package server

import (
	"fmt"
	"strings"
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

// These switchers extend BenchmarkRouteSwitch. Most of them need real servers.
func init() {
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
		return fmt.Sprintf("providers: { swarm: { endpoint: %q, exposedByDefault: false } }\n", d.Endpoint) + webOnly, func(service string) {
			d.Update(func(s *weirtest.DockerState) {
				for i := range s.Services {
					s.Services[i].Spec.Labels = map[string]string{
						"traefik.enable":                 fmt.Sprint(s.Services[i].ID == service),
						"traefik.http.routers.site.rule": "PathPrefix(`/`)",
						"traefik.http.services." + service + ".loadbalancer.server.port": fmt.Sprint(portOf(pods[service])),
					}
				}
			})
			d.SendServiceUpdate()
		}
	}
}
