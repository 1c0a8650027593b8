package providers

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

func TestReloadBudget(t *testing.T) {
	began := time.Now()
	var b reloadBudget
	var got []string
	for now := began; now.Before(began.Add(10 * time.Second)); now = now.Add(100 * time.Millisecond) {
		if !now.Before(b.next(2 * time.Second)) {
			b.begin(now, 2*time.Second)
			got = append(got, now.Sub(began).String())
		}
	}
	if want := "0s 200ms 400ms 600ms 2s 4s 6s 8s"; strings.Join(got, " ") != want {
		t.Errorf("reloads at %s, want %s", got, want)
	}
}

// Without providersThrottleDuration, only the cost of reloads delays the next one.
func TestReloadBudgetByCost(t *testing.T) {
	run := func(cost, pause time.Duration) (busy, longestWait time.Duration) {
		var b reloadBudget
		began := time.Now()
		for now := began; now.Before(began.Add(time.Minute)); now = now.Add(pause) {
			wait := max(b.next(0).Sub(now), 0)
			b.begin(now.Add(wait), 0)
			now = now.Add(wait + cost)
			b.end(now)
			busy, longestWait = busy+cost, max(longestWait, wait)
		}
		return busy, longestWait
	}
	if _, wait := run(5*time.Millisecond, 10*time.Millisecond); wait > 0 {
		t.Errorf("cheap reloads wait for %s", wait)
	}
	if busy, wait := run(3*time.Second, 0); busy > 33*time.Second || wait > 3*time.Second {
		t.Errorf("expensive reloads take %s of a minute, and wait for %s", busy, wait)
	}
}

// TestAnswersThatHaveNotChanged checks that equal answers are recognised, and that only what has changed is converted.
func TestAnswersThatHaveNotChanged(t *testing.T) {
	items := func(port int) (all []provider.Item) {
		for i := range 3 {
			url := "http://10.0.0.1:80"
			if i == 1 {
				url = fmt.Sprintf("http://10.0.0.1:%d", port)
			}
			all = append(all, provider.Item{Path: fmt.Sprintf("http.services.s%d@docker", i), From: "container c", Value: map[string]any{
				"loadBalancer": map[string]any{"scheme": "http", "servers": []any{map[string]any{"url": url}}},
			}})
		}
		return all
	}
	first := newObjectSet("docker", items(80), nil, nil)
	if newObjectSet("docker", items(80), nil, first) != first {
		t.Error("an equal answer counts as another one")
	}
	second := newObjectSet("docker", items(81), nil, first)
	if second == first || !sameObjects(first.objects, second.objects) {
		t.Error("another port has changed more than the servers")
	}
	if second.objects[0] != first.objects[0] || second.objects[2] != first.objects[2] {
		t.Error("objects that have not changed are converted again")
	}
}

// TestServersOfProviders checks which servers go past the configuration.
func TestServersOfProviders(t *testing.T) {
	type options = map[string]any
	service := func(name string, balancer options) provider.Item {
		return provider.Item{Path: name + "@etcd", From: "key " + name, Value: options{"loadBalancer": balancer}}
	}
	router := func(protocol, name string) provider.Item {
		value := options{"service": name + "@etcd", "entryPoints": protocol}
		if protocol == "http" {
			value["rule"] = "Host(`" + name + "`)"
		} else {
			value["rule"] = "HostSNI(`*`)"
		}
		return provider.Item{Path: protocol + ".routers." + name + "@etcd", From: "key", Value: value}
	}
	cfg := parttest.Parse(t, `
entryPoints: { http: { address: ":80" }, tcp: { address: ":5432" } }
providers: { docker: {} }
`)
	p, servers, refused := compileProvidedItems(t, cfg, "etcd", []provider.Item{
		router("http", "weighted"), router("http", "named"), router("http", "wrong"), router("http", "mixed"), router("tcp", "db"),
		service("http.services.weighted", options{"Servers": []any{
			options{"URL": "https://10.0.0.2:443/base/", "weight": "3", "preservePath": "true"}, options{"url": "https://10.0.0.1"}, options{"url": "https://10.0.0.1:443"},
		}}),
		service("http.services.named", options{"servers": []any{options{"url": "http://web.internal:81"}, options{"url": "http://10.0.0.3:81"}}}),
		service("http.services.wrong", options{"servers": []any{options{"url": "http://10.0.0.4:81", "weight": "heavy"}}}),
		service("http.services.mixed", options{"servers": []any{options{"url": "http://10.0.0.5:81"}, options{"url": "https://10.0.0.6:81"}}}),
		service("tcp.services.db", options{"servers": []any{options{"address": "10.0.0.7:5432", "priority": "1"}}}),
	}, nil)
	want := []string{"db@etcd 10.0.0.7:5432", "named@etcd 10.0.0.3:81", "weighted@etcd 10.0.0.1:443", "weighted@etcd 10.0.0.2:443"}
	if diff := cmp.Diff(want, servers); diff != "" {
		t.Errorf("servers (-want +got):\n%s", diff)
	}
	if n := len(p.HTTP.Services["named@etcd"].Pool.Sources); n != 2 {
		t.Errorf("the service with a host name has %d sources, want DNS and the provider", n)
	}
	var reasons []string
	for _, r := range refused {
		reasons = append(reasons, r.Path+": "+r.Message)
	}
	text := strings.Join(reasons, "\n")
	for _, want := range []string{"http.services.wrong@etcd.loadBalancer.servers[0].weight: ", "http.services.mixed@etcd.loadBalancer.s", "http.routers.wrong@etcd"} {
		if !strings.Contains(text, want) {
			t.Errorf("%s is not refused, only\n%s", want, text)
		}
	}
	content := newObjectSet("etcd", []provider.Item{service("http.services.a", options{"servers": []any{
		options{"url": "http://10.0.0.2:80/base/", "weight": "3", "preservePath": "true", "maxConnections": "7"},
	}})}, nil, nil)
	got, known := content.servers(plan.ProvidedService{Provider: "etcd", Service: "http.services.a@etcd", Scheme: "http"})
	server := upstream.Endpoint{Addr: netip.MustParseAddrPort("10.0.0.2:80"), Weight: 3, MaxConnections: 7, Path: "/base"}
	if !known || len(got) != 1 || got[0] != server {
		t.Errorf("got %+v, %t", got, known)
	}
	if _, known := content.servers(plan.ProvidedService{Provider: "etcd", Service: "http.services.a@etcd", Scheme: "https"}); known {
		t.Error("servers for HTTP are given to a service for HTTPS")
	}
}
