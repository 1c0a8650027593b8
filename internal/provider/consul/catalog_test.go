package consul

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/longpoll"
	"github.com/weirlb/weir/internal/test/weirtest"
)

type answer struct {
	objects []provider.Object
	err     error
}

// follow calls Follow. Only changes cause another answer.
func follow(t *testing.T, c *weirtest.ConsulCatalog, change func(*Options)) <-chan answer {
	o := Options{
		API: longpoll.Options{Address: "http://" + c.Address, Pace: 10 * time.Millisecond}, Tags: provider.Tags{Provider: "consulcatalog", Prefix: "traefik"},
		Healthy: []string{"passing", "warning"}, Every: time.Hour, Watch: true,
		wait: func(context.Context, time.Duration) bool { time.Sleep(10 * time.Millisecond); return false },
	}
	if change != nil {
		change(&o)
	}
	ctx, cancel := context.WithCancel(t.Context())
	answers, ended := make(chan answer), make(chan struct{})
	go func() {
		defer close(ended)
		Follow(ctx, o, func(all []provider.Object, err error) {
			select {
			case answers <- answer{all, err}:
			case <-ctx.Done():
			}
		})
	}()
	t.Cleanup(func() { cancel(); <-ended })
	return answers
}

// next returns the next answer that is described so: the names of the objects, those that get no requests in parentheses, or the error.
func next(t *testing.T, answers <-chan answer, want string) []provider.Object {
	t.Helper()
	var got string
	for late := time.After(time.Minute); ; {
		select {
		case a := <-answers:
			got = describe(a)
			if got == want || (a.err != nil && want != "" && strings.Contains(got, want)) {
				return a.objects
			}
		case <-late:
			t.Fatalf("the last answer is %q, not %q", got, want)
		}
	}
}

func describe(a answer) string {
	if a.err != nil {
		return "error: " + a.err.Error()
	}
	var names []string
	for _, o := range a.objects {
		name := strings.TrimPrefix(o.Name, "service ")
		switch {
		case o.Fault != "":
			name += ": " + o.Fault
		case !o.Ready:
			name = "(" + name + ")"
		}
		names = append(names, name)
	}
	return strings.Join(slices.Sorted(slices.Values(names)), ", ")
}

func TestChangesAreFollowed(t *testing.T) {
	t.Parallel()
	c := weirtest.StartConsul(t)
	web := func(node string) weirtest.ConsulInstance {
		return weirtest.ConsulInstance{Node: node, NodeAddress: "10.0.0.1", ID: "web", Service: "web", Port: 80}
	}
	c.Set(web("a"))
	answers := follow(t, c, nil)
	next(t, answers, "web on a")
	c.Set(web("a"), web("b")) // with the same ID and tags
	next(t, answers, "web on a, web on b")
	c.SetStatus("b", "web", "critical")
	next(t, answers, "(web on b), web on a")
	c.SetStatus("b", "web", "warning")
	next(t, answers, "web on a, web on b")
	// waits returns when both queries wait for a change. It discards answers meanwhile, because an unread one can block them.
	waits := func() {
		var reader sync.WaitGroup
		defer reader.Wait()
		done := make(chan struct{})
		defer close(done)
		reader.Go(func() {
			for {
				select {
				case <-answers:
				case <-done:
					return
				}
			}
		})
		c.Waits(2)
	}
	c.Wake()
	waits()
	c.SetIndex(1000)
	c.Set(web("b"))
	next(t, answers, "web on b")
	waits()
	c.SetIndex(2) // a backup was restored
	c.Set(web("a"))
	next(t, answers, "web on a")
	waits()
	c.SetIndex(0)
	waits() // the queries have to see the 0, because the next change brings back the index that they know
	c.Set(web("b"))
	next(t, answers, "web on b")
	c.Set()
	next(t, answers, "")
}

// TestUnknownIsNotEmpty checks that no failure looks like a catalog without services.
func TestUnknownIsNotEmpty(t *testing.T) {
	t.Parallel()
	noLeader := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Consul-KnownLeader", "false")
		w.Header().Set("X-Consul-Index", "1")
		fmt.Fprint(w, "{}")
	}
	for _, tt := range []struct {
		name  string
		fails func(*weirtest.ConsulCatalog)
		mend  func(*weirtest.ConsulCatalog)
		want  string
	}{
		{"no leader", func(c *weirtest.ConsulCatalog) { c.Instead("", weirtest.Always(500, "No cluster leader")) }, nil, "No cluster leader"},
		{"no leader, but an answer", func(c *weirtest.ConsulCatalog) { c.Instead("", noLeader) }, nil, "no leader"},
		{"half an answer", func(c *weirtest.ConsulCatalog) { c.Instead("", weirtest.HalfAnswer) }, nil, "is not valid"},
		{"another server", func(c *weirtest.ConsulCatalog) { c.Instead("", weirtest.Always(200, "<html>")) }, nil, "neither Consul nor Nomad"},
		{"a redirect", func(c *weirtest.ConsulCatalog) {
			c.Instead("", http.RedirectHandler("/elsewhere", http.StatusFound).ServeHTTP)
		}, nil, "302"},
		{"an expired token", func(c *weirtest.ConsulCatalog) { c.SetToken("new", false) }, func(c *weirtest.ConsulCatalog) { c.SetToken("", false) }, "service:read"},
		{"a token without rights", func(c *weirtest.ConsulCatalog) { c.SetToken("", true) }, func(c *weirtest.ConsulCatalog) { c.SetToken("", false) }, "may not read any of it"},
		{"an agent that has ended", func(c *weirtest.ConsulCatalog) { c.Stop() }, func(c *weirtest.ConsulCatalog) { c.Start() }, "refused"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c := weirtest.StartConsul(t)
			c.Set(weirtest.ConsulInstance{Node: "a", NodeAddress: "10.0.0.1", ID: "web", Service: "web", Port: 80})
			answers := follow(t, c, func(o *Options) { o.Every = 50 * time.Millisecond })
			next(t, answers, "web on a")
			tt.fails(c)
			for failed := false; !failed; {
				a := <-answers
				failed = a.err != nil && strings.Contains(a.err.Error(), tt.want)
				if a.err == nil && len(a.objects) == 0 {
					t.Fatal("the failure counts as an empty catalog")
				}
			}
			if tt.mend == nil {
				c.Instead("", nil)
			} else {
				tt.mend(c)
			}
			next(t, answers, "web on a")
		})
	}
}

func TestUnreadableServiceCostsOnlyItself(t *testing.T) {
	t.Parallel()
	c := weirtest.StartConsul(t)
	a := weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: "a", Service: "a", Port: 80}
	b := weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: "b", Service: "b", Port: 80}
	c.Set(a, b)
	answers := follow(t, c, nil)
	next(t, answers, "a on n, b on n")
	c.Instead("/v1/health/service/b", weirtest.Always(500, "broken"))
	a.ID = "a2"
	c.Set(a, b)
	next(t, answers, "a2 on n, b on n, b: the answer to /v1/health/service/b is 500: broken")
}

func TestInstances(t *testing.T) {
	t.Parallel()
	c := weirtest.StartConsul(t)
	c.Set(
		weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: "own", Service: "own", Address: "fd00::1", Port: 80, Tags: []string{"lb.http.routers.a.rule=Host(`a`)", "traefik.http.routers.b.rule=x", "web"}},
		weirtest.ConsulInstance{Node: "n", NodeAddress: "node.internal", ID: "named", Service: "named", Port: 80, Tags: []string{"web"}},
		weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: "portless", Service: "portless", Tags: []string{"web"}},
		weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: "odd", Service: "odd", Address: "http://x", Port: 80, Tags: []string{"web"}},
		weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: "slash", Service: "a/b c", Port: 80, Tags: []string{"web", "lb.consulcatalog.canary=true"}},
		weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: "resting", Service: "resting", Port: 80, Tags: []string{"web"}, Maintenance: true},
		weirtest.ConsulInstance{Node: "m", NodeAddress: "10.0.0.1", ID: "lost", Service: "lost", Port: 80, Tags: []string{"web"}, NodeStatus: "critical"},
		weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: "proxy", Service: "proxy", Port: 80, Tags: []string{"web"}, Kind: "connect-proxy"},
		weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: "test", Service: "test", Port: 80, Tags: []string{"web", "test-1"}},
		weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: "far", Service: "far", Port: 80, Tags: []string{"web"}, Datacenter: "dc2"},
	)
	constraint, err := provider.ParseTagConstraint("Tag(`web`) && !TagRegex(`^test`)")
	if err != nil {
		t.Fatal(err)
	}
	all := next(t, follow(t, c, func(o *Options) { o.Tags.Prefix, o.Tags.Constraint = "lb", constraint }),
		`(lost on m), (resting on n), named on n, odd on n: its address "http://x" is neither an IP address nor a host name, own on n, portless on n, slash on n`)
	var got []string
	for _, o := range all {
		line := o.Base
		for _, n := range o.Networks {
			line += fmt.Sprint(" ", n.Addr, n.Host)
		}
		for _, p := range o.Ports {
			line += fmt.Sprint(" ", p.Number)
		}
		for name, value := range o.Labels {
			line += " " + name + "=" + value
		}
		got = append(got, line)
	}
	slices.Sort(got)
	want := []string{
		"a-b-c-", "lost 10.0.0.1 80 80", "named invalid IPnode.internal 80 80", "odd 80 80", "own fd00::1 80 80 traefik.http.routers.a.rule=Host(`a`)",
		"portless 10.0.0.1", "resting 10.0.0.1 80 80",
	}
	if !strings.HasPrefix(got[0], want[0]) {
		t.Errorf("the canary is called %s", got[0])
	}
	if diff := cmp.Diff(want[1:], got[1:]); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestNamespaceDatacenterAndToken(t *testing.T) {
	t.Parallel()
	c := weirtest.StartConsul(t)
	c.SetToken("secret", false)
	c.Set(
		weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: "a", Service: "a", Port: 80, Namespace: "team"},
		weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: "b", Service: "b", Port: 80, Namespace: "team", Datacenter: "dc2"},
		weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: "c", Service: "c", Port: 80},
	)
	next(t, follow(t, c, func(o *Options) { o.Token, o.Namespace = "secret", "team" }), "a on n")
	next(t, follow(t, c, func(o *Options) { o.Token, o.Namespace, o.Datacenter = "secret", "team", "dc2" }), "b on n")
	next(t, follow(t, c, func(o *Options) { o.Token, o.Namespace = "secret", "empty" }), "")
}

// TestHiddenServicesAreNotRead checks that a large catalog costs requests only for what is used.
func TestHiddenServicesAreNotRead(t *testing.T) {
	t.Parallel()
	c := weirtest.StartConsul(t)
	c.Set(
		weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: "a", Service: "a", Port: 80, Tags: []string{"traefik.enable=true"}},
		weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: "b", Service: "b", Port: 80},
	)
	next(t, follow(t, c, func(o *Options) { o.Tags.HiddenByDefault = true }), "a on n")
	if read := c.Requests("/v1/health/service/"); slices.Contains(read, "/v1/health/service/b") {
		t.Errorf("read: %q", read)
	}
}

// TestFewConnections checks that many services cost few connections: an agent accepts only 200 from one address.
func TestFewConnections(t *testing.T) {
	t.Parallel()
	c := weirtest.StartConsul(t)
	var many []weirtest.ConsulInstance
	for i := range 300 {
		many = append(many, weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: fmt.Sprint("s", i), Service: fmt.Sprint("s", i), Port: 80})
	}
	c.Set(many...)
	if a := <-follow(t, c, nil); a.err != nil || len(a.objects) != 300 || c.Connections() > 20 {
		t.Errorf("%d objects by %d connections, %v", len(a.objects), c.Connections(), a.err)
	}
}

// TestManyServices checks that a change costs requests for nodes only, and that the result is that of reading each service.
func TestManyServices(t *testing.T) {
	t.Parallel()
	c := weirtest.StartConsul(t)
	many := func(n int) (all []weirtest.ConsulInstance) {
		for i := range n {
			all = append(all, weirtest.ConsulInstance{
				Node: fmt.Sprint("n/", i%3), NodeAddress: fmt.Sprint("10.0.0.", i%3), ID: fmt.Sprint("id", i), Service: fmt.Sprint("s", i%50), Port: i + 1,
				Tags: []string{fmt.Sprint("traefik.a=", i)}, Maintenance: i%7 == 0, Kind: map[bool]string{true: "connect-proxy"}[i%11 == 0],
				Status: []string{"passing", "warning", "critical"}[i%3], NodeStatus: map[bool]string{true: "critical"}[i%3 == 1],
			})
		}
		return all
	}
	same := func(a, b provider.Object) int { return strings.Compare(a.Name, b.Name) }
	byNode := follow(t, c, nil)
	byService := follow(t, c, func(o *Options) { o.Cached = true })
	for _, n := range []int{0, 100, 101, 60} {
		c.Set(many(n)...)
		var got, want answer
		for len(got.objects) != n-(n+10)/11 {
			got = <-byNode
		}
		for len(want.objects) != n-(n+10)/11 {
			want = <-byService
		}
		got.objects, want.objects = slices.SortedFunc(slices.Values(got.objects), same), slices.SortedFunc(slices.Values(want.objects), same) // copies
		if diff := cmp.Diff(want.objects, got.objects, cmp.Comparer(func(a, b netip.Addr) bool { return a == b }), cmp.Comparer(func(a, b netip.AddrPort) bool { return a == b })); diff != "" || got.err != nil {
			t.Fatalf("%d instances: (-want +got):\n%s%v", n, diff, got.err)
		}
	}
	if nodes, checks := len(c.Requests("/v1/catalog/node/")), len(c.Requests("/v1/health/state/any")); nodes == 0 || checks == 0 {
		t.Errorf("%d requests for nodes, %d for checks", nodes, checks)
	}
}

// TestStaleIsReadByService checks that an instance and its checks come from the same server, which may be behind the others.
func TestStaleIsReadByService(t *testing.T) {
	t.Parallel()
	c := weirtest.StartConsul(t)
	var many []weirtest.ConsulInstance
	for i := range 2 * fewServices {
		many = append(many, weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: fmt.Sprint("s", i), Service: fmt.Sprint("s", i), Port: 80})
	}
	c.Set(many...)
	if a := <-follow(t, c, func(o *Options) { o.Mode = "stale" }); len(a.objects) != len(many) || len(c.Requests("/v1/catalog/node/")) != 0 {
		t.Errorf("%d objects, %v; requests for nodes: %q", len(a.objects), a.err, c.Requests("/v1/catalog/node/"))
	}
}

// TestInstanceEndsWhileItIsRead checks that a critical instance does not seem to be healthy when its checks are gone before it is.
func TestInstanceEndsWhileItIsRead(t *testing.T) {
	t.Parallel()
	c := weirtest.StartConsul(t)
	var many []weirtest.ConsulInstance
	for i := range 2 * fewServices {
		many = append(many, weirtest.ConsulInstance{Node: "n", NodeAddress: "10.0.0.1", ID: fmt.Sprint("s", i), Service: fmt.Sprint("s", i), Port: 80, Status: "critical"})
	}
	c.Set(many...)
	answers := follow(t, c, func(o *Options) { o.Watch, o.Every = false, 50*time.Millisecond })
	<-answers
	c.Instead("/v1/health/state/any", weirtest.Always(200, "[]"))
	for range 3 {
		for _, o := range (<-answers).objects {
			if o.Ready {
				t.Fatalf("%s gets requests", o.Name)
			}
		}
	}
}
