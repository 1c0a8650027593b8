package provider

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/objectid"
)

// routes describes what Join makes of each HTTP router, with references resolved: its rule, the settings of its middlewares, and the last
// bytes of the addresses of its servers. Routers are sorted by rule, then by precedence.
func routes(objects []Object) (all []string) {
	items, _ := Join(objects, options())
	find := func(kind, name string) map[string]any {
		i := slices.IndexFunc(items, func(i Item) bool { return i.Path == "http."+kind+"."+name })
		if i < 0 {
			return nil
		}
		m, _ := items[i].Value.(map[string]any)
		return m
	}
	var middlewares, servers func(names string) []string
	middlewares = func(names string) (all []string) {
		for name := range strings.SplitSeq(names, ",") {
			if chain, ok := find("middlewares", name)["chain"].(map[string]any); ok {
				all = append(all, middlewares(fmt.Sprint(chain["middlewares"]))...)
			} else if m := find("middlewares", name); m != nil {
				all = append(all, flat("", m)[0][1:])
			}
		}
		return all
	}
	servers = func(name string) (all []string) {
		for _, line := range flat("", find("services", name)) {
			if _, address, ok := strings.Cut(line, "url=http://10.0.0."); ok {
				all = append(all, strings.TrimSuffix(address, ":80"))
			} else if _, other, ok := strings.Cut(line, ".name="); ok {
				all = append(all, servers(other)...)
			}
		}
		return all
	}
	for _, i := range items {
		r, _ := i.Value.(map[string]any)
		if objectid.Parse(i.Path).Kind == "routers" {
			rule := fmt.Sprint(r["rule"])
			if r["priority"] != nil {
				rule += "(shadowed)"
			}
			all = append(all, fmt.Sprint(rule, " ", middlewares(fmt.Sprint(r["middlewares"])), " ", servers(fmt.Sprint(r["service"]))))
		}
	}
	slices.Sort(all)
	return all
}

func TestSameNames(t *testing.T) {
	const (
		web  = "http.services.web.loadbalancer.server.port=80;"
		auth = "http.middlewares.auth.basicauth.users="
	)
	router := func(name, rule, middlewares string) string {
		labels := "http.routers." + name + ".rule=" + rule + ";"
		if middlewares != "" {
			labels += "http.routers." + name + ".middlewares=" + middlewares + ";"
		}
		return labels
	}
	in := func(project string, o Object) Object {
		o.Labels[ComposeProject] = project
		return o
	}
	replica := func(n int, labels string) Object {
		o := container(n, labels)
		o.Base = "app"
		return o
	}
	for _, tt := range []struct {
		name    string
		objects []Object
		want    []string
	}{
		{"each container uses its own middleware, and others use the oldest", []Object{
			container(1, router("a", "bank", "auth")+auth+"alice"), container(2, router("b", "blog", "auth")+auth+"bob"), container(3, router("c", "wiki", "auth")),
		}, []string{"bank [basicauth.users=alice] [1]", "blog [basicauth.users=bob] [2]", "wiki [basicauth.users=alice] [3]"}},
		{"a container uses the middleware of its project", []Object{
			in("blog", container(1, router("b", "blog", "auth")+auth+"bob")), in("bank", container(2, router("a", "bank", "auth")+auth+"alice")),
			in("bank", container(3, router("c", "vault", "auth"))),
		}, []string{"bank [basicauth.users=alice] [2]", "blog [basicauth.users=bob] [1]", "vault [basicauth.users=alice] [3]"}},
		{"equal chains of different middlewares", []Object{
			container(1, router("a", "bank", "all")+"http.middlewares.all.chain.middlewares=auth;"+auth+"alice"),
			container(2, router("b", "blog", "all")+"http.middlewares.all.chain.middlewares=auth;"+auth+"bob"),
		}, []string{"bank [basicauth.users=alice] [1]", "blog [basicauth.users=bob] [2]"}},
		{"two routers with one name", []Object{container(1, router("a", "bank", "auth")+auth+"alice"), container(2, router("a", "blog", ""))},
			[]string{"bank [basicauth.users=alice] [1]", "blog [] [2]"}},
		{"a newer copy of a router does not replace it", []Object{container(1, router("a", "bank", "auth")+auth+"alice"), container(2, router("a", "bank", ""))},
			[]string{"bank [basicauth.users=alice] [1]", "bank(shadowed) [] [2]"}},
		{"an open router does not lead to the servers of a protected one", []Object{
			container(1, router("a", "bank", "auth")+web+auth+"alice"), container(2, router("b", "blog", "")+web), container(3, router("b", "blog", "")+web),
		}, []string{"bank [basicauth.users=alice] [1]", "blog [] [2 3]"}},
		{"other containers use the oldest pool", []Object{
			container(1, router("a", "bank", "auth")+web+auth+"alice"), container(2, router("b", "blog", "")+web),
			container(3, router("c", "wiki", "")+"http.routers.c.service=web"),
		}, []string{"bank [basicauth.users=alice] [1]", "blog [] [2]", "wiki [] [1]"}},
		{"open routers share a pool, as in Traefik", []Object{container(1, router("a", "bank", "")+web), container(2, router("b", "blog", "")+web)},
			[]string{"bank [] [1 2]", "blog [] [1 2]"}},
		{"blue and green share a pool", []Object{
			in("blue", container(1, router("a", "bank", "auth")+web+auth+"alice")), in("green", container(2, router("a", "bank", "auth")+web+auth+"alice")),
		}, []string{"bank [basicauth.users=alice] [1 2]"}},
		{"an older open router does not lead to a protected copy", []Object{
			container(1, router("a", "bank", "")+web), container(2, router("a", "bank", "auth")+web+auth+"alice"),
		}, []string{"bank [] [1]", "bank(shadowed) [basicauth.users=alice] [2]"}},
		{"nor to a copy with another name and a misspelled key", []Object{
			container(1, router("a", "bank", "")+web), container(2, router("b", "bank", "")+web+"http.routers.b.middelwares=auth"),
		}, []string{"bank [] [1]", "bank(shadowed) [] [2]"}},
		{"nor to another site with a misspelled key", []Object{
			container(1, router("a", "blog", "")+web), container(2, router("b", "bank", "")+web+"http.routers.b.mw=auth"),
		}, []string{"bank [] [2]", "blog [] [1]"}},
		{"blue and green have different users", []Object{
			container(1, router("a", "bank", "auth")+web+auth+"alice"), container(2, router("a", "bank", "auth")+web+auth+"bob"),
		}, []string{"bank [basicauth.users=alice] [1]", "bank(shadowed) [basicauth.users=bob] [2]"}},
		{"only one replica defines the middleware", []Object{
			container(1, router("a", "bank", "auth")+web+auth+"alice"), container(2, router("a", "bank", "auth")+web),
		}, []string{"bank [basicauth.users=alice] [1 2]"}},
		{"a rolling update begins to add a login", []Object{
			replica(1, router("a", "bank", "")+web), replica(2, router("a", "bank", "")+web), replica(3, router("a", "bank", "auth")+web+auth+"alice"),
		}, []string{"bank [] [1 2]"}},
		{"a rolling update adds a login and changes the rule", []Object{
			replica(1, router("a", "bank", "")+web), replica(2, router("a", "vault", "auth")+web+auth+"alice"),
		}, []string{"bank [] [1]", "vault [basicauth.users=alice] [2]"}},
		{"an unchanged router follows most replicas", []Object{
			replica(1, router("b", "blog", "")+router("a", "bank", "")+web),
			replica(2, router("b", "blog", "")+router("a", "bank", "auth")+web+auth+"alice"),
			replica(3, router("b", "blog", "")+router("a", "bank", "auth")+web+auth+"alice"),
		}, []string{"bank [basicauth.users=alice] [2 3]", "blog [] [2 3]"}},
		{"a rolling update has just begun", []Object{
			replica(1, router("a", "bank", "auth")+web+auth+"alice"), replica(2, router("a", "bank", "auth")+web+auth+"alice"),
			replica(3, router("a", "bank", "auth")+web+auth+"carol"),
		}, []string{"bank [basicauth.users=alice] [1 2]"}},
		{"a rolling update is half done", []Object{
			replica(2, router("a", "bank", "auth")+web+auth+"alice"), replica(3, router("a", "bank", "auth")+web+auth+"carol"),
		}, []string{"bank [basicauth.users=carol] [3]"}},
		{"a rolling update changes a middleware that restricts nothing", []Object{
			replica(1, router("a", "bank", "m")+web+"http.middlewares.m.retry.attempts=2"),
			replica(2, router("a", "bank", "m")+web+"http.middlewares.m.retry.attempts=3"),
		}, []string{"bank [retry.attempts=3] [1 2]"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for range 2 {
				if diff := cmp.Diff(tt.want, routes(tt.objects)); diff != "" {
					t.Errorf("(-want +got):\n%s", diff)
				}
				slices.Reverse(tt.objects)
			}
		})
	}
}

// In a rolling update, a mistake in a new router brings back the old one only if the new one restricts nothing.
func TestAlternativesOfRouters(t *testing.T) {
	for labels, want := range map[string]bool{"http.routers.a.service=typo": true, "http.routers.a.middlewares=typo": false} {
		old, updated := container(1, "http.routers.a.rule=x"), container(2, "http.routers.a.rule=x;"+labels)
		updated.Base = old.Base
		items, _ := Join([]Object{old, updated}, options())
		if items[0].From != updated.Name || (items[0].Else != nil) != want {
			t.Errorf("%s: the router is %+v", labels, items[0])
		}
	}
}

// Labels outside the known sections are common in old Compose files, and matter only if something may restrict access.
func TestStrayLabels(t *testing.T) {
	const site = "http.routers.a.rule=x; http.routers.a.middlewares=login@file;"
	for _, tt := range []struct {
		labels, foreign string
		blocked         bool
	}{
		{labels: site + "frontend.headers.customFrameOptionsValue=SAMEORIGIN"},
		{labels: site + "frontend.rule=Host:x; port=80; backend=a"},
		{labels: "http.routers.a.rule=x; htp.routers.a.priority=2"},
		{labels: site, foreign: "xtraefik.http.routers.a.middlewares"},
		{labels: site, foreign: "org.opencontainers.image.authors"},
		{labels: site + "htp.routers.a.priority=2", blocked: true},
		{labels: site + "frontend.whiteList.sourceRange=10.0.0.0/8", blocked: true},
		{labels: site + "tls.options.default.clientAuth.caFiles=ca.pem", blocked: true},
		{labels: site, foreign: " traefik.http.routers.a.tls.options", blocked: true},
	} {
		o := container(1, tt.labels)
		o.Labels[tt.foreign] = "y"
		items, _ := Join([]Object{o}, options())
		router, _ := items[0].Value.(map[string]any)
		blocked := false
		for key := range router {
			blocked = blocked || strings.Contains(key, "traefik.")
		}
		if blocked != tt.blocked {
			t.Errorf("%s %s: the router is %v", tt.labels, tt.foreign, router)
		}
	}
}

func TestPausedContainerIsLastResort(t *testing.T) {
	const labels = "http.routers.a.rule=x; http.services.a.loadbalancer.server.port=80"
	paused, other := container(1, labels), container(2, labels)
	paused.Ready, paused.Waiting = false, Paused
	for ready, want := range map[bool]string{true: "x [] [2]", false: "x [] [1]"} {
		other.Ready = ready
		if got := routes([]Object{paused, other})[0]; got != want {
			t.Errorf("the other container is ready: %t: got %s, want %s", ready, got, want)
		}
	}
}

func TestPausedContainerKeepsStickyClients(t *testing.T) {
	const labels = "http.routers.a.rule=x; http.services.a.loadbalancer.server.port=80; " +
		"http.services.a.loadbalancer.sticky.cookie=true"
	paused := container(1, labels)
	paused.Ready, paused.Waiting = false, Paused
	objects := []Object{paused, container(2, labels)}
	items, _ := Join(objects, options())
	if got := routes(objects)[0]; got != "x [] [1 2]" || strings.Count(fmt.Sprint(items), "weight:0") != 1 {
		t.Errorf("got %s and %v, want both servers, one of them with weight 0", got, items)
	}
}

func TestUnreadyContainerYields(t *testing.T) {
	const login = "; http.routers.b.middlewares=login@file"
	for _, tt := range []struct {
		name, labels string
		ready        bool
		want         string
	}{
		{"ready", "", true, "200"},
		{"starting", "", false, "98"},
		{"starting with a login", login, false, "200"},
	} {
		old := container(1, "http.routers.a.rule=x; http.routers.a.priority=100")
		next := container(2, "http.routers.b.rule=x; http.routers.b.priority=200"+tt.labels)
		next.Ready = tt.ready
		items, _ := Join([]Object{old, next}, options())
		i, _ := Find(items, "http.routers.b@docker")
		if got := items[i].Value.(map[string]any)["priority"]; got != tt.want {
			t.Errorf("%s: priority %v, want %s", tt.name, got, tt.want)
		}
	}
}
