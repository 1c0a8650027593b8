package server

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/provider/inventory"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// dockerCluster is a cluster whose nodes have a Docker each. All machines have the address 127.0.0.1.
type dockerCluster struct {
	*testCluster
	dockers []*dockerDaemon
	keys    string // further keys of providers.docker
}

func startDockerCluster(t *testing.T, n int, keys string) *dockerCluster {
	t.Helper()
	c := &dockerCluster{testCluster: &testCluster{t: t, dir: t.TempDir()}, keys: keys}
	for range n {
		c.binds = append(c.binds, weirtest.FreeAddr(t))
		c.dockers = append(c.dockers, startDocker(t))
	}
	for i := range n {
		c.nodes = append(c.nodes, launch(t, c.text(i)))
	}
	c.settle()
	return c
}

// text returns the configuration of a node.
func (c *dockerCluster) text(i int) string {
	return c.testCluster.text(i, strings.Replace(c.dockers[i].config(), "\" } }", "\""+c.keys+" } }", 1)+
		strings.Replace(httpConfig("", "", "127.0.0.1:1"), "(`/`)", "(`/file`)", 1))
}

// page serves a text, as a container does whose port 80 is published.
func page(t *testing.T, text string) *httpPage {
	t.Helper()
	ln, err := net.Listen("tcp", weirtest.FreeAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	p := &httpPage{addr: ln.Addr().String()}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text) })}
	p.stop = func() { _ = server.Close() }
	t.Cleanup(p.stop)
	go func() { _ = server.Serve(ln) }()
	return p
}

type httpPage struct {
	addr string
	stop func()
}

// run replaces the containers of a Docker.
func (d *dockerDaemon) run(containers ...map[string]any) {
	d.change(func() { d.containers = append([]map[string]any{}, containers...) })
}

// privateAddr is the address that the first container of each machine has there.
const privateAddr = "127.0.0.2"

// publishing is a container whose port 80 is published at the port of an address. On its own machine, it has the same private address as those of
// other machines. Labels are separated by spaces; those without the beginning are about routers.
func publishing(name, addr, labels string) map[string]any {
	_, port, _ := strings.Cut(addr, ":")
	var published int
	_, _ = fmt.Sscan(port, &published)
	m := make(map[string]string)
	for label := range strings.FieldsSeq(labels) {
		key, value, _ := strings.Cut(label, "=")
		if !strings.Contains(key, "traefik.") && !strings.HasPrefix(key, "com.") {
			key = "traefik.http.routers." + key
		}
		m[key] = value
	}
	return map[string]any{
		"Id": name + port, "Names": []string{"/" + name}, "State": "running", "Labels": m, "Created": 1_800_000_000,
		"Ports": []map[string]any{
			{"IP": "0.0.0.0", "PrivatePort": 80, "PublicPort": published, "Type": "tcp"},
			{"IP": "::", "PrivatePort": 80, "PublicPort": published, "Type": "tcp"},
		},
		"HostConfig":      map[string]string{"NetworkMode": "default"},
		"NetworkSettings": map[string]any{"Networks": map[string]any{"bridge": map[string]string{"IPAddress": privateAddr}}},
	}
}

func (c *dockerCluster) answering(what, path, want string) {
	c.t.Helper()
	c.eventually(what, func(r *running) bool { return r.get(path) == want })
}

// What runs on one machine is served by all, without any configuration, and ends on all.
func TestContainersOfAllNodes(t *testing.T) {
	t.Parallel()
	a, b := page(t, "a"), page(t, "b")
	c := startDockerCluster(t, 3, "")
	began := time.Now()
	c.dockers[0].run(publishing("a", a.addr, "a.rule=PathPrefix(`/a`)"))
	c.answering("all nodes serve it", "/a", "a")
	t.Logf("served by all nodes after %s", time.Since(began))
	c.dockers[1].run(publishing("b", b.addr, "b.rule=PathPrefix(`/b`)"))
	c.answering("and another one on another node", "/b", "b")
	for i, r := range c.nodes {
		if got := r.get("/a"); got != "a" {
			t.Errorf("node %d now answers %q", i, got)
		}
		r.eventually(func() bool {
			return !slices.ContainsFunc(r.State().Cluster.Members, func(m admin.Member) bool { return !m.SameConfig })
		}, "nodes with other containers have the same configuration")
		r.eventually(func() bool {
			all := r.sourceStatus("docker at")
			return len(all) == 2 && all[0].Outcome == "ok" && all[1].Outcome == "ok"
		}, "it shows the containers of both other nodes")
	}

	// A node that joins later has everything when it is ready.
	c.binds, c.dockers = append(c.binds, weirtest.FreeAddr(t)), append(c.dockers, startDocker(t))
	late := launch(t, c.text(3))
	<-late.Ready()
	if got := late.get("/a") + late.get("/b"); got != "ab" {
		t.Errorf("a node that has just become ready answers %q", got)
	}

	c.dockers[0].run()
	c.answering("it has ended", "/a", "404")
	c.answering("the other one has not", "/b", "b")
}

// Containers of one service are its servers, whatever their machines. Their private addresses are the same, but an order for one concerns one.
func TestOneServiceOnTwoNodes(t *testing.T) {
	t.Parallel()
	a, b := page(t, "a"), page(t, "b")
	c := startDockerCluster(t, 2, "")
	labels := "app.rule=PathPrefix(`/`) traefik.http.services.app.loadbalancer.server.port=80 " +
		"traefik.http.services.app.loadbalancer.healthcheck.path=/ traefik.http.services.app.loadbalancer.healthcheck.interval=300ms"
	c.dockers[0].run(publishing("app", a.addr, labels))
	c.dockers[1].run(publishing("app", b.addr, labels))
	c.eventually("both are up", func(r *running) bool {
		x, ok := r.lookup(a.addr)
		y, ok2 := r.lookup(b.addr)
		return ok && ok2 && x.Health == "up" && y.Health == "up"
	})
	for i, r := range c.nodes {
		all := slices.DeleteFunc(r.State().Backends, func(b admin.Backend) bool { return b.Service != "app@docker" })
		if len(all) != 2 {
			t.Errorf("node %d has %d servers: %+v", i, len(all), all)
		}
	}
	yes := true
	if _, err := c.nodes[1].operator.Override(t.Context(), admin.Order{Service: "app@docker", Backend: a.addr, Drain: &yes}); err != nil {
		t.Fatal(err)
	}
	c.acknowledged(c.nodes[1])
	for i, r := range c.nodes {
		if first, second := r.backend(a.addr).Draining, r.backend(b.addr).Draining; !first || second {
			t.Errorf("node %d: draining = %t, %t; want true, false", i, first, second)
		}
		for range 4 {
			if got := r.get("/"); got != "b" {
				t.Errorf("node %d answers %q", i, got)
			}
		}
	}

	// A new version replaces the container: nothing is left of the old one.
	next := page(t, "next")
	c.dockers[1].run(publishing("app", b.addr, labels), publishing("app-2", next.addr, labels))
	c.eventually("the new one is up", func(r *running) bool { m, ok := r.lookup(next.addr); return ok && m.Health == "up" })
	c.dockers[1].run(publishing("app-2", next.addr, labels))
	c.eventually("the old one is gone", func(r *running) bool { _, ok := r.lookup(b.addr); return !ok && r.get("/") == "next" })
}

// Two machines use one name for different routers: all nodes serve both, and report the conflict.
func TestNodesThatDefineOneRouterDifferently(t *testing.T) {
	t.Parallel()
	a, b := page(t, "a"), page(t, "b")
	c := startDockerCluster(t, 3, "")
	c.dockers[0].run(publishing("x", a.addr, "r.rule=PathPrefix(`/a`)"))
	c.dockers[1].run(publishing("y", b.addr, "r.rule=PathPrefix(`/b`)"))
	c.eventually("the contradiction is shown", func(r *running) bool {
		return slices.ContainsFunc(r.sourceStatus("container "), func(s admin.Source) bool {
			both := s.Source + s.Error
			return strings.Contains(both, "container x at lb-0") && strings.Contains(both, "container y at lb-1")
		})
	})
	// The conflict is shown before the reload that resolves it is active.
	weirtest.Await(t, time.Minute, func() string {
		var answers []string
		for _, r := range c.nodes {
			answers = append(answers, r.get("/a")+" "+r.get("/b"))
		}
		if answers = slices.Compact(answers); len(answers) == 1 && answers[0] == "a b" {
			return ""
		}
		return fmt.Sprintf("the nodes answer %q, want both routers on all", answers)
	})
}

// A restart of weir, a Docker that is away and a node that fails do not end the containers of that machine. The end of the machine does.
func TestContainersOutliveTheirNode(t *testing.T) {
	t.Parallel()
	a, b := page(t, "a"), page(t, "b")
	c := startDockerCluster(t, 3, "")
	c.dockers[0].run(publishing("a", a.addr, "a.rule=PathPrefix(`/a`)"), publishing("b", b.addr, "b.rule=PathPrefix(`/b`)"))
	c.answering("all nodes serve them", "/b", "b")
	stop := httpLoad("http://" + c.nodes[2].addr("web") + "/a")

	c.stop(0)
	c.nodes[2].eventually(func() bool { return c.nodes[2].alive() == 2 }, "the node has left")
	c.nodes[0] = launch(t, c.text(0))
	c.settle()
	c.answering("the node serves again", "/a", "a")

	c.dockers[0].stop()
	c.nodes[0].eventually(func() bool { return c.nodes[0].sourceStatus("docker unix")[0].Outcome == "failed" }, "its Docker is away")
	d := page(t, "d")
	c.dockers[1].run(publishing("d", d.addr, "d.rule=PathPrefix(`/d`)"))
	c.answering("a node without Docker still learns from others", "/d", "d")
	c.answering("and serves what it had", "/a", "a")

	if err := c.nodes[0].node.Current().Node.Close(); err != nil { // as in a crash, or a split of the cluster
		t.Fatal(err)
	}
	c.nodes = c.nodes[1:]
	silent := func(r *running) bool {
		return slices.ContainsFunc(r.sourceStatus("docker at lb-0"), func(s admin.Source) bool { return s.Stale && strings.Contains(s.Error, "0 of 2") })
	}
	c.eventually("the node is silent", silent)
	c.answering("its container is served", "/a", "a")
	if failed := stop(); failed > 0 {
		t.Errorf("%d requests have failed", failed)
	}
	b.stop()
	c.answering("one container is gone", "/b", "503")
	c.answering("the other is not", "/a", "a")
}

// After a restart, the containers of a node that is away are still there, also when this node's Docker has answered.
func TestContainersOutliveARestart(t *testing.T) {
	t.Parallel()
	a, b, dir := page(t, "a"), page(t, "b"), t.TempDir()
	c := startDockerCluster(t, 2, "")
	c.stop(1)
	c.dockers[0].run(publishing("a", a.addr, "a.rule=PathPrefix(`/a`)"))
	c.nodes[0].eventually(func() bool { return c.nodes[0].get("/a") == "a" }, "the first node serves its container")
	c.dockers[1].run(publishing("b", b.addr, "b.rule=PathPrefix(`/b`)"))
	r, stop := startWithState(t, c.text(1), dir)
	if got := r.get("/a") + r.get("/b"); got != "ab" {
		t.Errorf("before the restart: %q", got)
	}
	stop()
	if err := c.nodes[0].node.Current().Node.Close(); err != nil { // as in a crash
		t.Fatal(err)
	}
	r, stop = startWithState(t, c.text(1), dir)
	defer stop()
	if got := r.get("/a") + r.get("/b"); got != "ab" {
		t.Errorf("after it: %q", got)
	}
}

// A faulty node harms nobody, and a node that shares nothing says so.
func TestFaultyNode(t *testing.T) {
	t.Parallel()
	a := page(t, "a")
	c := startDockerCluster(t, 2, "")
	c.dockers[0].run(publishing("a", a.addr, "a.rule=PathPrefix(`/a`)"))
	c.answering("all nodes serve it", "/a", "a")
	bad := c.nodes[0].node.Current().Node
	for _, data := range [][]byte{{'i'}, {'i', 1, 255, 255, 255}, append([]byte{'i', 1, 0, 3}, "abc"...), inventory.Message{Want: []inventory.Sum{1, 2, 3}}.Encode()} {
		if err := bad.Send("lb-1", data); err != nil {
			t.Fatal(err)
		}
	}
	c.nodes[1].eventually(func() bool {
		return strings.Contains(c.nodes[1].log.String(), "cannot read a node's containers")
	}, "it is logged")
	if got := c.nodes[1].get("/a"); got != "a" {
		t.Errorf("after nonsense: %q", got)
	}

	c.keys = ", share: false"
	c.nodes[0].mustReload(c.text(0))
	c.nodes[1].eventually(func() bool { return c.nodes[1].get("/a") == "404" }, "the container is no longer shared")
	c.nodes[0].eventually(func() bool { _, ok := c.nodes[0].lookup(privateAddr + ":80"); return ok }, "its own node reaches it by the private address")
	c.keys = ""
	c.nodes[0].mustReload(c.text(0))
	c.answering("it is shared again", "/a", "a")
}

// Two Compose projects that have one service by mistake are named, once.
func TestJoinedProjectsAreLogged(t *testing.T) {
	t.Parallel()
	a, b := page(t, "a"), page(t, "b")
	c := startDockerCluster(t, 2, "")
	labels := "web.rule=PathPrefix(`/`) traefik.http.services.web.loadbalancer.server.port=80 com.docker.compose.project="
	c.dockers[0].run(publishing("a", a.addr, labels+"shop"))
	c.answering("the first one is served", "/", "a")
	c.dockers[1].run(publishing("b", b.addr, labels+"blog"))
	warned := func(r *running) bool { return strings.Contains(r.log.String(), `projects="blog, shop"`) }
	c.eventually("both nodes warn", warned)
	c.dockers[1].run(publishing("b", b.addr, labels+"blog"), publishing("c", b.addr, "c.rule=PathPrefix(`/c`)"))
	c.answering("a later change is in force", "/c", "b")
	for i, r := range c.nodes {
		if n := strings.Count(r.log.String(), `projects="blog, shop"`); n != 1 {
			t.Errorf("node %d warns %d times", i, n)
		}
	}
}

// The record of a list fits into the cluster's store.
func TestInventoryFitsIntoARecord(t *testing.T) {
	if n := len(inventory.EncodeRecord(make([]inventory.Sum, inventory.MaxPieces))); n > cluster.MaxValue {
		t.Errorf("%d bytes, at most %d", n, cluster.MaxValue)
	}
}
