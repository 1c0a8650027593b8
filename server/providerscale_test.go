package server

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// Templates of Kubernetes objects. # stands for the number of a service, and VERSION for the number of its changes.
const (
	routeHost = "h#-vVERSION.example.com"
	routeMeta = `{"metadata":{"namespace":"shop","name":"s#","resourceVersion":"1VERSION",
		"labels":{"kubernetes.io/service-name":"s#"}},`
	ingressRules = `"rules":[{"host":"` + routeHost + `","http":{"paths":[{"path":"/","pathType":"Prefix",
		"backend":{"service":{"name":"s#","port":{"number":80}}}}]}}]}}`
	plainIngress  = routeMeta + `"spec":{"ingressClassName":"weir",` + ingressRules
	secureIngress = routeMeta + `"spec":{"ingressClassName":"weir",
		"tls":[{"hosts":["` + routeHost + `"],"secretName":"all"}],` + ingressRules
)

func ingressRoute(matcher, settings string) string {
	return routeMeta + `"spec":{` + settings + `"routes":[{"match":"` + matcher + "(`" + routeHost + "`)" + `",
		"services":[{"name":"s#","port":80}]}]}}`
}

func fillTemplate(template string, service, version int) string {
	return strings.ReplaceAll(strings.ReplaceAll(template, "#", strconv.Itoa(service)), "VERSION", strconv.Itoa(version))
}

// serveRoutes simulates a Kubernetes API with n objects for each template that has a #. The watch of one resource gets
// the objects from changes.
func serveRoutes(b testing.TB, n int, templates map[string]string, watched string, changes chan string) (url string) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		resource := path.Base(r.URL.Path)
		switch template := templates[resource]; {
		case strings.Contains(r.URL.Path, "/leases"):
			io.WriteString(w, `{"metadata":{"resourceVersion":"1"},
				"spec":{"holderIdentity":"other","leaseDurationSeconds":3600}}`)
			return
		case !r.URL.Query().Has("watch"):
			io.WriteString(w, `{"metadata":{"resourceVersion":"1"},"items":[`+fillTemplate(template, 0, 0))
			for i := 1; i < n && strings.Contains(template, "#"); i++ {
				io.WriteString(w, ","+fillTemplate(template, i, 0))
			}
			io.WriteString(w, "]}")
			return
		}
		for events := map[string]chan string{watched: changes}[resource]; ; {
			w.(http.Flusher).Flush()
			select {
			case object := <-events:
				fmt.Fprintf(w, `{"type":"MODIFIED","object":%s}`+"\n", object)
			case <-r.Context().Done():
				return
			}
		}
	}))
	b.Cleanup(s.Close)
	return s.URL
}

// routeTargets returns the templates of the objects that routes refer to.
func routeTargets(b testing.TB) map[string]string {
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	b.Cleanup(app.Close)
	return map[string]string{
		"ingressclasses": `{"metadata":{"name":"weir"},"spec":{"controller":"github.com/weirlb/weir"}}`,
		"services":       routeMeta + `"spec":{"ports":[{"port":80}]}}`,
		"endpointslices": routeMeta + fmt.Sprintf(`"addressType":"IPv4","ports":[{"port":%d}],
			"endpoints":[{"addresses":["127.0.0.1"]}]}`, app.Listener.Addr().(*net.TCPAddr).Port),
		"secrets": secretFor(b, "all", "*.example.com"),
	}
}

// secretFor returns a Secret with a self-signed certificate.
func secretFor(b testing.TB, name, host string) string {
	public, key, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: []string{host}, NotAfter: time.Now().AddDate(1, 0, 0)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	if err != nil {
		b.Fatal(err)
	}
	private, _ := x509.MarshalPKCS8PrivateKey(key)
	encode := func(kind string, der []byte) string {
		return base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	return fmt.Sprintf(`{"metadata":{"namespace":"shop","name":%q},"type":"kubernetes.io/tls",
		"data":{"tls.crt":%q,"tls.key":%q}}`, name, encode("CERTIFICATE", cert), encode("PRIVATE KEY", private))
}

// secretsForAll returns a Secret for each of n services. Only the first service changes its host.
func secretsForAll(b *testing.B, n int) string {
	all := []string{secretFor(b, "s0", "*.example.com")}
	for i := 1; i < n; i++ {
		all = append(all, secretFor(b, fmt.Sprint("s", i), fillTemplate(routeHost, i, 0)))
	}
	return strings.Join(all, ",")
}

// BenchmarkRouteEvent measures the time from the event for a route with a changed host until a client has a response
// from that host. The cluster always has an Ingress and an IngressRoute, whose priorities weir has to reconcile.
// Memory is measured for the whole process, so run one case at a time.
func BenchmarkRouteEvent(b *testing.B) {
	const wildcard = `"tls":{"certResolver":"ca","domains":[{"main":"*.example.com"}]},`
	const resolver = `certificatesResolvers: { ca: { acme: { caServer: "https://127.0.0.1:1", storage: DIR,
  dnsChallenge: { provider: rfc2136, resolvers: ["127.0.0.1:1"] } } } }`
	for _, tt := range []struct{ name, resource, template, scheme, settings string }{
		{"Ingress", "ingresses", plainIngress, "http", ""},
		{"cluster", "ingresses", plainIngress, "http", "cluster: { name: test, node: a, bind: 'BIND', stateFile: DIR/state }"},
		{"Secret", "ingresses", secureIngress, "https", ""},
		{"IngressRoute", "ingressroutes", ingressRoute("Host", ""), "http", ""},
		{"certResolver", "ingressroutes", ingressRoute("Host", wildcard), "https", resolver},
		{"orderEach", "ingressroutes", ingressRoute("Host", `"tls":{"certResolver":"ca"},`), "https", resolver},
		{"SecretEach", "ingresses", strings.Replace(secureIngress, `"all"`, `"s#"`, 1), "https", ""},
		{"TCP", "ingressroutetcps", ingressRoute("HostSNI", `"tls":{},`), "https", ""},
	} {
		for _, n := range []int{5000, 50_000} {
			b.Run(fmt.Sprint(n, "/", tt.name), func(b *testing.B) {
				b.Setenv("KUBERNETES_SERVICE_HOST", "")
				templates, changes, addr := routeTargets(b), make(chan string), weirtest.FreeAddr(b)
				templates["ingresses"] = fillTemplate(plainIngress, 1, 1)
				templates["ingressroutes"] = fillTemplate(ingressRoute("Host", ""), 2, 1)
				templates[tt.resource] = tt.template
				if tt.name == "SecretEach" {
					templates["secrets"] = secretsForAll(b, n)
				}
				collections := forcedCollections()
				r := start(b, fmt.Sprintf("entryPoints: { web: { address: %q } }\nproviders:\n"+
					"  kubernetesIngress: { endpoint: %[2]q, ingressClass: weir }\n  kubernetesCRD: { endpoint: %[2]q }\n",
					addr, serveRoutes(b, n, templates, tt.resource, changes))+
					strings.NewReplacer("BIND", weirtest.FreeAddr(b), "DIR", b.TempDir()).Replace(tt.settings))
				weirtest.Eventually(b, 5*time.Minute, func() bool { return len(r.topology.View().Pools) >= n }, "all routes exist")
				weirtest.Eventually(b, time.Minute, func() bool { return forcedCollections() > collections },
					"weir has collected the garbage of its start")
				measureChanges(b, func(version int) time.Duration {
					began, before := time.Now(), r.topology.View().Config.Generation
					changes <- fillTemplate(tt.template, 0, version)
					weirtest.Eventually(b, time.Minute, func() bool { return r.topology.View().Config.Generation > before },
						"the change is active")
					mustServe(b, tt.scheme+"://"+addr, fillTemplate(routeHost, 0, version))
					return time.Since(began)
				})
			})
		}
	}
}

func forcedCollections() uint32 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.NumForcedGC
}

// measureChanges reports the duration and the CPU time of changes that follow each other after a short pause.
func measureChanges(b *testing.B, change func(version int) time.Duration) {
	debug.FreeOSMemory()
	rest := residentMB(b, "VmRSS")
	resetPeakMemory(b)
	change(1)
	var times []float64
	began := cpuTime()
	b.ReportAllocs()
	for b.Loop() {
		time.Sleep(250 * time.Millisecond) // sets the rate of changes
		times = append(times, change(len(times)+2).Seconds()*1000)
	}
	slices.Sort(times)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(rest, "rest-MB")
	b.ReportMetric(residentMB(b, "VmHWM"), "peak-MB")
	b.ReportMetric(times[len(times)/2], "median-ms")
	b.ReportMetric(times[len(times)*9/10], "p90-ms")
	b.ReportMetric(times[len(times)-1], "max-ms")
	b.ReportMetric((cpuTime()-began)*1000/float64(len(times)), "cpu-ms/op")
}

func mustServe(b *testing.B, url, host string) {
	req := httptest.NewRequest(http.MethodGet, url, nil)
	req.Host = host
	client := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{ServerName: host, InsecureSkipVerify: true}}
	resp, err := client.RoundTrip(req)
	if err != nil {
		b.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		b.Fatalf("%s responds with %s", host, resp.Status)
	}
}
