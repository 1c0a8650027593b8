package gateway

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/provider/kubernetes"
	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

type refreshCase struct {
	name, class    string
	routes, others string // kinds; routes change more often
	translate      func(*Cluster, Options) *Result
}

func refreshCases() []refreshCase {
	const (
		core      = "Service Service Service EndpointSlice EndpointSlice Secret OpaqueSecret "
		routes    = "HTTPRoute HTTPRoute HTTPRoute GRPCRoute GRPCRoute TLSRoute TCPRoute"
		gateways  = core + "GatewayClass Gateway ListenerSet ReferenceGrant ReferenceGrant BackendTLSPolicy ConfigMap Namespace"
		ingresses = core + "IngressClass DataMap Namespace"
		customs   = "IngressRoute IngressRoute IngressRouteTCP Middleware TraefikService ServersTransport TLSOption TLSStore"
	)
	asNginx := func(n NginxOptions) func(*Cluster, Options) *Result {
		n.Class, n.Controller, n.ClassByName = "nginx", nginxController, true
		return func(c *Cluster, o Options) *Result { return TranslateNginx(c, n, o) }
	}
	return []refreshCase{
		{"gateway", "", routes, gateways, Translate},
		{"addresses", "", routes, gateways, func(c *Cluster, o Options) *Result {
			o.Pool = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/30")}
			return Translate(c, o)
		}},
		{"ingress", "nginx", "Ingress", ingresses, func(c *Cluster, o Options) *Result { return TranslateIngresses(c, "nginx", o) }},
		{"traefik", "traefik", "Ingress", core, func(c *Cluster, o Options) *Result { return TranslateIngresses(c, "", o) }},
		{"nginx", "nginx", "Ingress", ingresses, asNginx(NginxOptions{SelectsNamespaces: true})},
		{"flags", "nginx", "Ingress", ingresses, asNginx(NginxOptions{
			ConfigMap: "a/nginx", TCPServices: "a/tcp", DefaultBackend: "a/u", DefaultCertificate: "a/k",
		})},
		{"custom", "", customs, core + "ConfigMap", func(c *Cluster, o Options) *Result {
			return TranslateCustoms(c, CustomOptions{CrossNamespace: true}, o)
		}},
	}
}

// After any sequence of changes, a refreshed result equals a complete translation.
func TestRefreshMatchesTranslation(t *testing.T) {
	pair, encode := parse(t, certificateManifest(t)).Secrets[0].Data, base64.StdEncoding.EncodeToString
	for _, tt := range refreshCases() {
		seeds := 2
		if weirtest.Soak() {
			seeds = 100
		} else if tt.name == "gateway" { // it has the most kinds
			seeds = 6
		}
		for seed := range random.Seeds(t, seeds) {
			t.Run(fmt.Sprint(tt.name, "/", seed), func(t *testing.T) {
				tt.check(t, &randomCluster{rand.New(rand.NewPCG(seed, 0)), t, map[string]string{
					"CLASS": tt.class, "CERT": encode(pair.Certificate), "PEM": strconv.Quote(string(pair.Certificate)),
					"PAIR": "tls.crt: " + encode(pair.Certificate) + ", tls.key: " + encode(pair.Key),
				}, make(map[string]kubernetes.Object)})
			})
		}
	}
}

func (tt refreshCase) check(t *testing.T, c *randomCluster) {
	const steps = 150
	o, busyPort := options(), uint16(1)
	o.Namespace, o.Host, o.Address = "a", "self", StatusAddress{Namespace: "a", Service: "weir"}
	o.ForIngresses.Entrypoints = []IngressEntrypoint{{"web", false, true}, {"secure", c.IntN(2) == 0, true}}
	o.Usable = func(a netip.AddrPort, _ bool) error { return map[uint16]error{busyPort: errors.New("busy")}[a.Port()] }
	routes, others := strings.Fields(tt.routes), strings.Fields(tt.others)
	for _, kind := range slices.Repeat(others, 3) {
		c.change(kind, false)
	}
	r, refreshed := tt.translate(c.snapshot(), o), 0
	for step := range steps {
		for range 1 + c.IntN(2) {
			switch n := c.IntN(20); {
			case n < 10:
				c.change(routes[c.IntN(len(routes))], c.IntN(3) == 0)
			case n < 17:
				c.change(others[c.IntN(len(others))], c.IntN(6) == 0)
			case n < 19 && len(r.Updates) > 0:
				c.writeStatus(r.Updates[c.IntN(len(r.Updates))])
			default:
				busyPort = []uint16{0, 80, 1, 1, 1, 1}[c.IntN(6)]
			}
		}
		o.Previous = r.Addresses
		cluster, last, items := c.snapshot(), r, slices.Clone(r.Items)
		want := tt.translate(cluster, o)
		if r = r.Refresh(cluster, o.Now); r == nil {
			r = want
			continue
		}
		refreshed++
		if want, got := content(want), content(r); !reflect.DeepEqual(want, got) {
			t.Fatalf("step %d (-translated +refreshed):\n%s", step, cmp.Diff(want, got))
		}
		if !reflect.DeepEqual(items, last.Items) {
			t.Fatalf("step %d has modified the previous result", step)
		}
	}
	if refreshed < steps/3 {
		t.Errorf("only %d of %d steps needed no complete translation", refreshed, steps)
	}
}

// content returns a result in comparable form. It includes some of the state, which must not grow over time.
func content(r *Result) []any {
	d := r.state.deps
	return []any{
		slices.Concat(r.Items), slices.Concat(r.Refused), slices.Concat(r.Updates), fmt.Sprint(r.Addresses), r.Secrets,
		d.definers, d.marks, len(d.units),
	}
}

// writeStatus replaces an object with a copy that has another status.
func (c *randomCluster) writeStatus(u Update) {
	for key, o := range c.objects {
		if o == u.Object {
			next := reflect.New(reflect.TypeOf(o).Elem())
			next.Elem().Set(reflect.ValueOf(o).Elem())
			next.Elem().FieldByName("Status").SetZero()
			c.decode(map[string]any{"status": u.Status}, next.Interface())
			c.objects[key] = next.Interface().(kubernetes.Object)
		}
	}
}

// Routes do not depend on each other just because they have a Service, wildcard, middleware or listener in common.
func TestRefreshTranslatesFewRoutes(t *testing.T) {
	const meta = "metadata: { namespace: shop, name: r# }\n"
	ingress := ingressManifest("r#", "", "ingressClassName: CLASS, tls: [ { hosts: [ '*.x' ], secretName: cert } ], "+
		"rules: [ { host: h#.x, http: { paths: [ { path: /, pathType: Prefix, "+to("web")+" } ] } } ]")
	fallback := ingressManifest("all", "", "ingressClassName: CLASS, defaultBackend: { service: { name: web } }")
	manifests := map[string][2]string{
		"gateway": {rules("all", "", "{ }"), "kind: HTTPRoute\n" + meta + "spec: { parentRefs: [ { name: edge } ], " +
			"hostnames: [ h#.x ], rules: [ { backendRefs: [ { name: web, port: 80 } ] } ] }\n---\n"},
		"custom": {"kind: Middleware\nmetadata: { namespace: shop, name: m }\nspec: { }\n---\n", "kind: IngressRoute\n" + meta +
			"spec: { routes: [ { match: 'Host(`h#.x`)', middlewares: [ { name: m } ], services: [ { name: web, port: 80 } ] } ] }\n---\n"},
		"ingress": {fallback, ingress}, "traefik": {fallback, ingress}, "flags": {fallback, ingress},
	}
	kinds := slices.Concat(NewKinds("").All(), NewIngressKinds("").All(), NewCustomKinds("").All())
	for _, tt := range refreshCases() {
		m, ok := manifests[tt.name]
		if !ok {
			continue
		}
		text := base + m[0]
		for i := range 10 {
			text += strings.ReplaceAll(m[1], "#", strconv.Itoa(i))
		}
		text = strings.ReplaceAll(text, "CLASS", tt.class)
		c, copies := parseKinds(t, text, kinds), parseKinds(t, text, kinds)
		r, most := tt.translate(c, options()), 0
		translate := r.state.translate
		r.state.translate = func(t *translator) {
			most = max(most, len(t.Routes)+len(t.Ingresses)+len(t.Customs))
			translate(t)
		}
		next := *c
		next.Gateways, next.Slices = copies.Gateways, nil
		next.Routes, next.Customs = withFirstOf(copies.Routes, c.Routes), withFirstOf(copies.Customs, c.Customs)
		next.Ingresses = withFirstOf(copies.Ingresses, c.Ingresses)
		if r = r.Refresh(&next, options().Now); r == nil || most == 0 || most > 2 {
			t.Errorf("%s: translated %d objects, want 1 or 2; complete translation: %t", tt.name, most, r == nil)
		}
	}
}

func withFirstOf[T any](other, list []T) []T {
	n := min(1, len(list))
	return slices.Concat(other[:n], list[n:])
}

// The limit on the rules of a namespace depends on all its Ingresses.
func TestRefreshNearRuleLimit(t *testing.T) {
	c := parseKinds(t, ingressManifest("i", nginx+"enable-cors: 'true'", "rules: [ { host: a.x } ]"), NewIngressKinds("").All())
	for used, complete := range map[int]bool{0: false, maxRuleBytes: true} {
		r := TranslateIngresses(new(Cluster), "", options())
		r.state.ruleBytes["shop"] = used
		if got := r.Refresh(c, options().Now) == nil; got != complete {
			t.Errorf("with %d bytes in use, a complete translation is needed: %t", used, got)
		}
	}
}
