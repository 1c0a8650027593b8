package ingress

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/internal/provider/ingressnginx"
	"github.com/weirlb/weir/internal/provider/ingressnginx/snippet"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// site is a host with its Ingresses. testdata/sites.yaml describes the fields.
type site struct {
	ingress  `yaml:",inline"`
	More     []ingress
	Server   string
	WeirOnly string `yaml:"weirOnly"`
	Full     bool
	Checks   string
}

type ingress struct {
	Namespace   string
	Annotations map[string]string
	Paths       []string
	TLS         bool
	Location    string
}

func (s site) ingresses() []ingress { return append([]ingress{s.ingress}, s.More...) }

// paths returns the paths, each with its Service.
func (i ingress) paths() (all [][]string) {
	for _, p := range i.Paths {
		all = append(all, append(strings.Fields(p), "main"))
	}
	if all == nil {
		return [][]string{{"/", "main"}}
	}
	return all
}

// readSites returns the sites by host.
func readSites(t *testing.T) map[string]site {
	f, err := os.Open("testdata/sites.yaml")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var byName map[string]site
	d := yaml.NewDecoder(f)
	d.KnownFields(true)
	if err := d.Decode(&byName); err != nil {
		t.Fatal(err)
	}
	sites := make(map[string]site)
	for name, s := range byName {
		sites[name+".shop.test"] = s
	}
	return sites
}

func (w *world) publish(host string, all ...ingress) {
	for n, i := range all {
		annotations, paths := object{}, []object{}
		for name, value := range i.Annotations {
			annotations[ingressnginx.Prefix+name] = value
		}
		for _, p := range i.paths() {
			backend := object{"service": object{"name": p[1], "port": object{"number": 80}}}
			paths = append(paths, object{"path": p[0], "pathType": "ImplementationSpecific", "backend": backend})
		}
		spec := object{"ingressClassName": "nginx", "rules": []object{{"host": host, "http": object{"paths": paths}}}}
		if i.TLS {
			spec["tls"] = []object{{"hosts": []string{host}, "secretName": "site"}}
		}
		key := fmt.Sprint(cmp.Or(i.Namespace, "shop"), "/", host, n)
		w.apply("networking.k8s.io/v1", "Ingress", key, object{"annotations": annotations}, object{"spec": spec})
	}
}

// withProviders runs a test for each Ingress provider, with all sites.
func withProviders(t *testing.T, test func(t *testing.T, w *world, full bool)) {
	for name, options := range map[string]string{
		"kubernetesIngress":      "ingressClass: nginx, allowExternalNameServices: true",
		"kubernetesIngressNGINX": "allowSnippetAnnotations: true",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			for host, s := range readSites(t) {
				w.publish(host, s.ingresses()...)
			}
			w.start("providers: {" + name + ": {endpoint: %API, " + options + "}}")
			w.await("defaults.shop.test", "/", "200")
			test(t, w, name != "kubernetesIngress")
		})
	}
}

func TestSites(t *testing.T) {
	withProviders(t, func(t *testing.T, w *world, full bool) {
		for host, s := range readSites(t) {
			if full || !s.Full {
				t.Run(host, func(t *testing.T) { w.check(t, host, s.Checks) })
			}
		}
		weirtest.Eventually(t, time.Minute, func() bool { return w.mirrored.Load() > 0 }, "the mirror gets a request")
		w.checkLogin(t, "oauth2-proxy.shop.test")
		w.checkLogin(t, "authelia.shop.test")
		w.checkHashing(t, "hash.shop.test", "/?user=%d")
		w.checkSessions(t, "affinity.shop.test")
	})
}

// checkLogin follows the redirects to the login page and back, as a browser does.
func (w *world) checkLogin(t *testing.T, host string) {
	jar, _ := cookiejar.New(nil)
	const target = "/a%20b?c=d&e=f%26g"
	got := describe((&http.Client{Transport: w.transport(), Jar: jar, Timeout: time.Minute}).Get("https://" + host + target))
	if find(got, "main "+target) == "" || find(got, ">Remote-User: ann") == "" {
		t.Errorf("the login at %s ends with %q", host, got)
	}
}

func podOf(lines []string) string {
	name, _, _ := strings.Cut(find(lines, "main *")+find(lines, "other *"), " ")
	return name
}

// checkHashing checks that each key keeps its pod, and that the keys reach both pods.
func (w *world) checkHashing(t *testing.T, host, format string) {
	pods := make(map[string]bool)
	for key := range 40 {
		first, second := podOf(w.send(host, fmt.Sprintf(format, key))), podOf(w.send(host, fmt.Sprintf(format, key)))
		pods[first] = true
		if first != second {
			t.Errorf("%s: key %d reaches %q and %q", format, key, first, second)
		}
	}
	if !pods["main"] || !pods["other"] {
		t.Errorf("%s: the keys reach %v", format, pods)
	}
}

// checkSessions checks that the cookies of a response keep a client on its pod. It returns the check.
func (w *world) checkSessions(t *testing.T, host string) string {
	first, request := w.send(host, "/"), "/ | Cookie: a=b"
	for _, line := range first {
		if cookie, ok := strings.CutPrefix(line, "Set-Cookie: "); ok {
			request += "; " + strings.Split(cookie, ";")[0]
		}
	}
	checks := strings.Repeat(request+" => "+podOf(first)+" / | !Set-Cookie: *\n", 8)
	w.check(t, host, checks)
	return checks
}

// TestEveryTranslationHasASite keeps "translated" in the report of weir migrate ingress tied to a test.
func TestEveryTranslationHasASite(t *testing.T) {
	used, words := make(map[string]bool), ""
	for _, s := range readSites(t) {
		for _, i := range s.ingresses() {
			for name, value := range i.Annotations {
				used[name], words = true, words+" "+value
			}
		}
	}
	for _, a := range ingressnginx.Annotations {
		for name := range strings.FieldsSeq(a.Names) {
			if a.Effect == ingressnginx.Translated && !used[name] {
				t.Errorf("no site has the annotation %s", name)
			}
		}
	}
	for _, name := range snippet.Directives() {
		if !regexp.MustCompile(`\s` + name + `[ ;]`).MatchString(words) {
			t.Errorf("no site has the directive %s", name)
		}
	}
}
