package providers

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
)

// Templates of objects. # stands for the number of a service, and VERSION for the number of its changes.
const (
	eventHost = "h#-vVERSION.example.com"
	eventRule = "Host(`" + eventHost + "`)"
	eventMeta = `{"metadata":{"namespace":"shop","name":"s#","resourceVersion":"1VERSION",
		"labels":{"kubernetes.io/service-name":"s#"}},`
	eventIngress = eventMeta + `"spec":{"ingressClassName":"nginx","tls":[{"hosts":["*.example.com"]}],
		"rules":[{"host":"` + eventHost + `","http":{"paths":[{"path":"/","pathType":"Prefix",
		"backend":{"service":{"name":"s#","port":{"number":80}}}}]}}]}}`
	eventIngressRoute = eventMeta + `"spec":{"routes":[{"match":"` + eventRule + `",
		"services":[{"name":"s#","port":80}]}]}}`
	eventHTTPRoute = eventMeta + `"spec":{"parentRefs":[{"name":"edge"}],"hostnames":["` + eventHost + `"],
		"rules":[{"backendRefs":[{"name":"s#","port":80}]}]}}` // all statuses stay pending, which is the worst case
	eventContainer = `{"Id":"c#","Names":["/s#"],"State":"running","Created":1#,"HostConfig":{"NetworkMode":"bridge"},
		"Labels":{"traefik.http.routers.s#.rule":"` + eventRule + `"},"Ports":[{"PrivatePort":80,"Type":"tcp"}],
		"NetworkSettings":{"Networks":{"bridge":{"IPAddress":"127.0.0.2"}}}}`
	eventInstance = `{"ServiceName":"s#","Service":"s#","ID":"s#","Address":"127.0.0.2","Port":80,
		"Tags":["traefik.http.routers.s#.rule=` + eventRule + `"]}`
	eventService = `{"ID":"s#","Spec":{"Name":"s#","Labels":{"traefik.http.routers.s#.rule":"` + eventRule + `",
		"traefik.http.services.s#.loadbalancer.server.port":"80"}}}`
	eventTask = `{"ID":"t#","ServiceID":"s#","DesiredState":"running","Status":{"State":"running"},
		"NetworksAttachments":[{"Network":{"Spec":{"Name":"proxy"}},"Addresses":["127.0.0.2/8"]}]}`
	eventECSTask = `{"taskArn":"#","taskDefinitionArn":"#:VERSION","group":"s#","lastStatus":"RUNNING","cpu":"256",
		"containers":[{"name":"web","networkInterfaces":[{"privateIpv4Address":"127.0.0.2"}]}]}`
	eventDefinition = `{"taskDefinition":{"networkMode":"awsvpc","containerDefinitions":[{"name":"web","cpu":0,
		"dockerLabels":{"traefik.http.routers.s#.rule":"` + eventRule + `"},"portMappings":[{"containerPort":80}]}]}}`
)

// eventAPI is the API of a system with n services. Service 0 changes.
type eventAPI struct {
	n       int
	version atomic.Int64
	polled  atomic.Bool
	changed chan struct{}
	rest    sync.Map // by template, the text of all services but the first
}

func (a *eventAPI) one(template, number string) string {
	version := "0"
	if number == "0" {
		version = fmt.Sprint(a.version.Load())
	}
	return strings.ReplaceAll(strings.ReplaceAll(template, "#", number), "VERSION", version)
}

// list writes the objects of all services between a prefix and a suffix.
func (a *eventAPI) list(w io.Writer, prefix, template, suffix string) {
	rest, ok := a.rest.Load(template)
	if !ok {
		var text []byte
		for i := 1; i < a.n && strings.Contains(template, "#"); i++ {
			if !strings.HasSuffix(template, "\n") { // lines of YAML need no separator
				text = append(text, ',')
			}
			text = append(text, a.one(template, strconv.Itoa(i))...)
		}
		rest, _ = a.rest.LoadOrStore(template, text)
	}
	io.WriteString(w, prefix+a.one(template, "0"))
	w.Write(rest.([]byte))
	io.WriteString(w, suffix)
}

// stream sends an event for each change.
func (a *eventAPI) stream(w http.ResponseWriter, r *http.Request, event string) {
	for {
		w.(http.Flusher).Flush()
		select {
		case <-a.changed:
			fmt.Fprintln(w, a.one(event, "0"))
		case <-r.Context().Done():
			return
		}
	}
}

func kubernetesEvents(routes, template string) func(*eventAPI, http.ResponseWriter, *http.Request) {
	lists := map[string]string{
		routes:     template,
		"services": eventMeta + `"spec":{"ports":[{"port":80}]}}`,
		"endpointslices": eventMeta + `"addressType":"IPv4","ports":[{"port":80}],
			"endpoints":[{"addresses":["127.0.0.2"]}]}`,
		"ingressclasses": `{"metadata":{"name":"nginx"},"spec":{"controller":"k8s.io/ingress-nginx"}}`,
		"gatewayclasses": `{"metadata":{"name":"weir"},"spec":{"controllerName":"github.com/weirlb/weir"}}`,
		"gateways": `{"metadata":{"namespace":"shop","name":"edge"},
			"spec":{"gatewayClassName":"weir","listeners":[{"name":"http","port":80,"protocol":"HTTP"}]}}`,
	}
	return func(a *eventAPI, w http.ResponseWriter, r *http.Request) {
		switch resource := path.Base(r.URL.Path); {
		case strings.Contains(r.URL.Path, "/leases"):
			io.WriteString(w, `{"metadata":{"resourceVersion":"1"},
				"spec":{"holderIdentity":"other","leaseDurationSeconds":3600}}`)
		case !r.URL.Query().Has("watch"):
			a.list(w, `{"metadata":{"resourceVersion":"1"},"items":[`, lists[resource], `]}`)
		case resource == routes:
			a.stream(w, r, `{"type":"MODIFIED","object":`+template+`}`)
		default:
			new(eventAPI).stream(w, r, "")
		}
	}
}

func dockerEvents(a *eventAPI, w http.ResponseWriter, r *http.Request) {
	switch {
	case path.Base(r.URL.Path) == "events":
		a.stream(w, r, `{"Type":"container","Action":"update","Actor":{"ID":"c0"}}`)
	case r.URL.Query().Has("filters"):
		fmt.Fprintf(w, "[%s]", a.one(eventContainer, "0"))
	case path.Base(r.URL.Path) == "json":
		a.list(w, "[", eventContainer, "]")
	}
}

func nomadEvents(a *eventAPI, w http.ResponseWriter, r *http.Request) {
	w.Header().Set("X-Nomad-Index", "1")
	switch name := path.Base(r.URL.Path); name {
	case "stream":
		fmt.Fprintln(w, "{}")
		a.stream(w, r, `{"Index":1VERSION,"Events":[{"Payload":{"Service":{"ServiceName":"s0"}}}]}`)
	case "services":
		a.list(w, `[{"Services":[`, eventInstance, `]}]`)
	default:
		fmt.Fprintf(w, "[%s]", a.one(eventInstance, name[1:]))
	}
}

// block implements Consul's blocking queries.
func (a *eventAPI) block(w http.ResponseWriter, r *http.Request) {
	if wait, err := time.ParseDuration(r.URL.Query().Get("wait")); err == nil {
		select {
		case <-time.After(wait):
		case <-a.changed:
		case <-r.Context().Done():
		}
	}
	w.Header().Set("X-Consul-Index", fmt.Sprint(10+a.version.Load()))
}

// consulEvents has 100 services on each node.
func consulEvents(a *eventAPI, w http.ResponseWriter, r *http.Request) {
	switch name := path.Base(r.URL.Path); name {
	case "services":
		a.block(w, r)
		a.list(w, "{", `"s#":["traefik.http.routers.s#.rule=`+eventRule+`"]`, "}")
	case "nodes":
		(&eventAPI{n: a.n / 100}).list(w, "[", `{"Node":"#"}`, "]")
	case "any":
		new(eventAPI).block(w, r)
		io.WriteString(w, "[]")
	case "s0":
		fmt.Fprintf(w, `[{"Node":{"Node":"0"},"Service":%s}]`, a.one(eventInstance, "0"))
	default:
		node, _ := strconv.Atoi(name)
		list := make([]string, 100)
		for i := range list {
			list[i] = a.one(`"s#":`+eventInstance, strconv.Itoa(100*node+i))
		}
		fmt.Fprintf(w, `{"Node":{"Node":%q},"Services":{%s}}`, name, strings.Join(list, ","))
	}
}

func consulKeyEvents(a *eventAPI, w http.ResponseWriter, r *http.Request) {
	pair := func(key, value string) string {
		return fmt.Sprintf(
			`{"LockIndex":0,"Key":"traefik/http/%s","Flags":0,"Value":%q,"CreateIndex":1,"ModifyIndex":1}`,
			key, base64.StdEncoding.EncodeToString([]byte(value)))
	}
	a.block(w, r)
	if r.URL.Query().Has("keys") {
		io.WriteString(w, `["traefik/http/"]`)
		return
	}
	io.WriteString(w, "["+pair("routers/a/rule", a.one(eventRule, "0"))+","+pair("routers/a/service", "s0"))
	a.list(w, ",", pair("routers/s#/rule", "Host(`example.com`)")+","+pair("routers/s#/service", "s0"), "")
	a.list(w, ",", pair("services/s#/loadBalancer/servers/0/url", "http://127.0.0.2"), "]")
}

func swarmEvents(a *eventAPI, w http.ResponseWriter, r *http.Request) {
	template := map[string]string{"services": eventService, "tasks": eventTask}[path.Base(r.URL.Path)]
	switch {
	case path.Base(r.URL.Path) == "events":
		a.stream(w, r, `{"Type":"service","Action":"update","Actor":{"ID":"s0"}}`)
	case strings.Contains(r.FormValue("filters"), `"s0"`):
		fmt.Fprintf(w, "[%s]", a.one(template, "0"))
	default:
		a.list(w, "[", template, "]")
	}
}

// delayPoll delays each poll after the first until there is a change.
func (a *eventAPI) delayPoll(r *http.Request) {
	if a.polled.Swap(true) {
		select {
		case <-a.changed:
		case <-r.Context().Done():
		}
	}
}

func documentEvents(a *eventAPI, w http.ResponseWriter, r *http.Request) {
	a.delayPoll(r)
	a.list(w, `{"http":{"routers":{`, `"s#":{"service":"s#","rule":"`+eventRule+`"}`, "},")
	a.list(w, `"services":{`, `"s#":{"loadBalancer":{"servers":[{"url":"http://127.0.0.2"}]}}`, "}}}")
}

func yamlEvents(a *eventAPI, w http.ResponseWriter, r *http.Request) {
	a.delayPoll(r)
	a.list(w, "http:\n  routers:\n", "    s#:\n      service: s#\n      rule: "+eventRule+"\n", "")
	a.list(w, "  services:\n", "    s#:\n      loadBalancer:\n        servers:\n        - url: http://127.0.0.2\n", "")
}

func ecsEvents(a *eventAPI, w http.ResponseWriter, r *http.Request) {
	var in struct {
		NextToken      int `json:",string"`
		Tasks          []string
		TaskDefinition string
	}
	_ = json.NewDecoder(r.Body).Decode(&in)
	var list []string
	switch path.Ext(r.Header.Get("X-Amz-Target")) {
	case ".ListTasks":
		if in.NextToken == 0 {
			a.delayPoll(r)
		}
		for i := range 100 {
			list = append(list, fmt.Sprintf(`"%d"`, in.NextToken+i))
		}
		next := map[bool]string{true: fmt.Sprint(in.NextToken + 100)}[in.NextToken+100 < a.n]
		fmt.Fprintf(w, `{"taskArns":[%s],"nextToken":%q}`, strings.Join(list, ","), next)
	case ".DescribeTasks":
		for _, number := range in.Tasks {
			list = append(list, a.one(eventECSTask, number))
		}
		fmt.Fprintf(w, `{"tasks":[%s]}`, strings.Join(list, ","))
	default:
		number, _, _ := strings.Cut(in.TaskDefinition, ":")
		io.WriteString(w, a.one(eventDefinition, number))
	}
}

// BenchmarkEvent measures a provider from the event for one changed route to its result. The changes follow each other
// at once, so ns/op includes the pause that limits the provider's load. The CPU time includes the simulated API.
// quiet-ms is the median time for a change that arrives after that pause. ECS is measured only in an empty network
// namespace.
func BenchmarkEvent(b *testing.B) {
	for _, tt := range []struct {
		name, settings string
		serve          func(*eventAPI, http.ResponseWriter, *http.Request)
	}{
		{"kubernetesGateway", "endpoint: 'http://%s'", kubernetesEvents("httproutes", eventHTTPRoute)},
		{"kubernetesIngress", "endpoint: 'http://%s', ingressClass: nginx", kubernetesEvents("ingresses", eventIngress)},
		{"kubernetesIngressNGINX", "endpoint: 'http://%s'", kubernetesEvents("ingresses", eventIngress)},
		{"kubernetesCRD", "endpoint: 'http://%s'", kubernetesEvents("ingressroutes", eventIngressRoute)},
		{"docker", "endpoint: 'tcp://%s'", dockerEvents},
		{"nomad", "endpoint: { address: 'http://%s' }, watch: true", nomadEvents},
		{"consulCatalog", "endpoint: { address: 'http://%s' }, watch: true", consulEvents},
		{"http", "endpoint: 'http://%s', pollInterval: 1s, pollTimeout: 1m", documentEvents},
		{"http-yaml", "endpoint: 'http://%s', pollInterval: 1s, pollTimeout: 1m", yamlEvents},
		{"consul", "endpoints: [ 'http://%s' ]", consulKeyEvents},
		{"swarm", "endpoint: 'tcp://%s'", swarmEvents},
		{"ecs", "region: eu-west-1, accessKeyID: a, secretAccessKey: '%s', refreshSeconds: 1", ecsEvents},
	} {
		if tt.name == "ecs" && !weirtest.OnlyLoopback() {
			continue
		}
		for _, n := range []int{1000, 50_000} {
			b.Run(fmt.Sprint(tt.name, "/", n), func(b *testing.B) {
				b.Setenv("KUBERNETES_SERVICE_HOST", "")
				api := &eventAPI{n: n, changed: make(chan struct{})}
				s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					tt.serve(api, w, r)
				}))
				b.Cleanup(s.Close)
				b.Setenv("AWS_ENDPOINT_URL_ECS", s.URL)
				cfg := parttest.Parse(b, fmt.Sprintf("entryPoints: { web: { address: ':80' } }\n"+
					"providers: { %s: { "+tt.settings+" } }", strings.TrimSuffix(tt.name, "-yaml"), s.Listener.Addr()))
				m := &Manager{first: cfg, containers: newSharedContainers()}
				measureEvents(b, api, m.plans(cfg)[0])
			})
		}
	}
}

func measureEvents(b *testing.B, api *eventAPI, p providerPlan) {
	results, ctx := make(chan []provider.Item, 1), b.Context()
	await := func() {
		host := api.one(eventHost, "0")
		hasHost := func(i provider.Item) bool { return strings.Contains(dynamic.AsTree(i.Value).Text("rule"), host) }
		for found := false; !found; {
			select {
			case items := <-results:
				first, _ := provider.Find(items, "http.routers.")
				found = slices.ContainsFunc(items[first:], hasHost)
			case <-time.After(time.Minute):
				b.Fatalf("no result has the host %s", host)
			}
		}
	}
	milliseconds := func() float64 {
		var u syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // cannot fail with these arguments
		return float64(u.Utime.Nano()+u.Stime.Nano()) / 1e6
	}
	change := func() {
		api.version.Add(1)
		api.changed <- struct{}{}
		await()
	}
	began := milliseconds()
	go p.watch(ctx, func(items []provider.Item, _ []provider.Refusal, _ error) {
		select {
		case <-results: // only the latest result counts, and the provider must not wait
		default:
		}
		results <- items
	})
	await()
	start := milliseconds() - began
	change() // waits for the pause after the first result
	var memory runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&memory)
	b.ReportAllocs()
	began = milliseconds()
	for b.Loop() {
		change()
	}
	b.ReportMetric((milliseconds()-began)/float64(b.N), "cpu-ms/op")
	b.ReportMetric(start, "start-cpu-ms")
	b.ReportMetric(float64(memory.HeapAlloc)/1e6, "heap-MB")
	quiet := make([]float64, 5)
	for i := range quiet {
		time.Sleep(min(4*b.Elapsed()/time.Duration(b.N), 4*time.Second))
		sent := time.Now()
		change()
		quiet[i] = time.Since(sent).Seconds() * 1000
	}
	slices.Sort(quiet)
	b.ReportMetric(quiet[len(quiet)/2], "quiet-ms")
}
