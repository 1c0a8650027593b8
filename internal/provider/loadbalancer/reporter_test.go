package loadbalancer

import (
	"fmt"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/provider"
)

const localPolicy = " .externalTrafficPolicy=Local "

var firstAddr = netip.MustParseAddr("10.0.0.1")

func testView(services string) *View {
	o, c := testOptions(), testCluster(parseServices(strings.Split(services, ";")...))
	return &View{options: o, cluster: c, assignments: allocate(o, c.services, c.nodes, nil)}
}

func TestAnnouncedCondition(t *testing.T) {
	elsewhere := Announcement{Nodes: []string{"x", "y"}}
	broken := Announcement{Faults: map[string]string{"x": "no eth7", "y": "no eth7", "z": "stopping"}}
	for _, tt := range []struct {
		service string
		given   Announcement
		want    string
	}{
		{"a", elsewhere, "False the Service has no address"},
		{"a has=10.0.0.1", elsewhere, "True 10.0.0.1 is announced by Nodes x, y"},
		{"a has=10.0.0.1", broken, "False no Node announces 10.0.0.1: on Node z, stopping; on Nodes x, y, no eth7"},
		{"a has=10.0.0.1 has=fd00::1 dual=Require", elsewhere, "False 10.0.0.1 is announced by Nodes x, y; no Node announces fd00::1"},
		{"a has=10.0.0.1" + localPolicy, elsewhere, "False 10.0.0.1 is announced by Nodes x, y, where this Service has no"},
		{"a has=10.0.0.1" + localPolicy, broken, "False no Node with an endpoint announces 10.0.0.1: on Node here, weir does not run"},
		{"b has=10.0.0.1" + localPolicy, elsewhere, "False no Node announces 10.0.0.1 for this Service"},
	} {
		v := testView(tt.service)
		c, _ := v.announced(v.assignments[0], map[netip.Addr]Announcement{firstAddr: tt.given})
		if got := c.Status + " " + c.Message; !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.service, got, tt.want)
		}
	}
}

func TestReporterWritesOnlyItsResults(t *testing.T) {
	v, now := testView("a has=10.0.0.1"), time.Now()
	r := &reporter{options: v.options, leads: new(atomic.Bool)}
	expect := func(what string, after time.Duration, want int, nodes ...string) {
		t.Helper()
		now = now.Add(after)
		due := r.due(v, map[netip.Addr]Announcement{firstAddr: {Nodes: nodes}}, now)
		if len(due) != want {
			t.Errorf("%s: %d writes, want %d", what, len(due), want)
		}
		for _, res := range due {
			res.written = now
			res.service.Status.Conditions = res.service.withCondition(res.condition, now)
		}
	}
	expect("another owner", 0, 0, "x")
	expect("another owner, later", time.Hour, 0, "x")
	expect("the owner", 0, 1, "here")
	v.assignments[0].Status.Conditions = nil
	expect("overwritten", time.Second, 0, "here")
	expect("overwritten, later", rewriteDelay, 1, "here")
	expect("unchanged", time.Hour, 0, "here")
	r.leads.Store(true)
	expect("an election", 0, 0)
	expect("no owner", leaderDelay, 1)
	expect("no owner, later", rewriteDelay, 0)
	expect("the warning expires", repeatInterval, 1)
}

func TestNewSharerExcludesNoNode(t *testing.T) {
	for policy, wantReluctant := range map[string]bool{localPolicy: false, "": true} {
		v := testView("a has=10.0.0.1" + policy + "; a has=10.0.0.1 port=81" + localPolicy)
		v.cluster.slices["a/s1"] = []*endpointSlice{decode(new(endpointSlice),
			"{ addressType: IPv4, ports: [ { port: 81 } ], endpoints: [ { addresses: [ 10.2.0.1 ], nodeName: x } ] }")}
		items, _ := translate(v.options, v.cluster, v.assignments)
		if a, ok := DecodeAddress(items[0].Value); !ok || a.Ineligible != "" || a.Reluctant != wantReluctant {
			t.Errorf("first Service with %q: got %+v", policy, a)
		}
	}
}

func TestOldestServicesKeepAffinity(t *testing.T) {
	const sticky = " mode=proxy .sessionAffinity=ClientIP"
	v := testView("b has=10.0.0.1" + sticky + "; a has=10.0.0.2" + sticky)
	v.options.MaxAffinity = 1
	if _, refused := translate(v.options, v.cluster, v.assignments); len(refused) != 1 || refused[0].From != "Service a/s1" {
		t.Errorf("refused: %v", refused)
	}
}

func TestNodeRestrictions(t *testing.T) {
	v := testView("a has=10.0.0.1")
	expect := func(what string, eligible bool) {
		t.Helper()
		items, _ := translate(v.options, v.cluster, v.assignments)
		if a, _ := DecodeAddress(items[0].Value); (a.Ineligible == "") != eligible {
			t.Errorf("%s: got %+v", what, a)
		}
	}
	v.cluster.nodes[0].excluded = true
	expect("the label", false)
	v.options.IgnoreExcludeLabel = true
	expect("the ignored label", true)
	v.options.Pools[0].Nodes = []string{"x"}
	expect("a pool for another node", false)
	v.options.Pools[0].Nodes = []string{"x", "here"}
	expect("a pool for this node", true)
}

func TestAnnotationsWithoutEffectAreReported(t *testing.T) {
	for annotations, want := range map[string]string{
		"metallb.io/ip-allocated-from-pool=auto kube-vip.io/vipHost=x example.com/x=y": "<nil>",
		"kube-vip.io/loadbalancerIPs=10.0.0.1 .loadBalancerIP=10.0.0.1":                "<nil>",
		"mode=x kube-vip.io/egress=true metallb.io/loadbalancerIPs=x":                  "kube-vip.io/egress, metallb.io/loadbalancerIPs",
		"addresses=10.0.0.1 .loadBalancerIP=10.0.0.2":                                  "spec.loadBalancerIP is ignored",
		"pool=auto metallb.io/address-pool=common":                                     "metallb.io/address-pool is ignored",
		"mode=proxy health-check-interval.web=1ms":                                     "uses 500ms",
		"mode=proxy health-check-timeout=1ms":                                          "uses 100ms",
	} {
		if got := fmt.Sprint(testOptions().checkAnnotations(parseServices("a " + annotations)[0])); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", annotations, got, want)
		}
	}
}

func TestWarningsNameAnnotations(t *testing.T) {
	got := warningsFor([]provider.Refusal{
		{Path: "tcp.routers.a/b:80@kubernetesservice.service", Reason: "no such service"},
		{Path: "tcp.services.a/b:80@kubernetesservice.loadBalancer.healthCheck.maxLag", Reason: "too long"},
	})
	if len(got) != 1 || got[0].message != "port 80/TCP is closed: the annotation "+prefix+"health-check-max-lag: too long" {
		t.Errorf("got %v", got)
	}
}

func TestUsage(t *testing.T) {
	v := testView("a has=10.0.0.0; a has=10.0.0.1; a has=10.0.0.1 port=81; b has=10.0.2.1")
	v.options.Pools[1].Ranges = []Range{span("10.1.0.255", "10.1.3.0"), span("fd01::", "fd01::ffff:ffff:ffff:ffff")}
	const want = "[{auto IPv4 3 2} {auto IPv6 0 1} {common IPv4 0 508} {common IPv6 0 1.8302628885633696e+19} {private IPv4 1 0}]"
	if got := fmt.Sprint(v.Usage()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
