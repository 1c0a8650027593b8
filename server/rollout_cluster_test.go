package server

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// partnersKnown waits until every node knows that the others take configurations.
func (c *testCluster) partnersKnown() {
	c.t.Helper()
	c.eventually("all nodes take configurations", func(r *running) bool {
		partners, _ := r.rollout.Peers()
		return len(partners) == len(c.nodes)-1
	})
}

// answers returns the body of a request to each node.
func (c *testCluster) answers() (all []string) {
	c.t.Helper()
	for _, r := range c.nodes {
		resp, err := httpClient.Get("http://" + r.addr("web") + "/")
		if err != nil {
			c.t.Fatal(err)
		}
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		all = append(all, string(body))
	}
	return all
}

// awaitAnswers waits until the bodies from all nodes, joined, are as wanted.
func (c *testCluster) awaitAnswers(want string) {
	c.t.Helper()
	c.nodes[0].eventually(func() bool { return strings.Join(c.answers(), "") == want }, "the nodes answer "+want)
}

// httpLoad sends requests one after the other until stop is called, which returns how many failed.
func httpLoad(url string) (stop func() int64) {
	var failed atomic.Int64
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-quit:
				return
			case <-time.After(2 * time.Millisecond):
			}
			resp, err := httpClient.Get(url)
			if err != nil || resp.StatusCode != http.StatusOK {
				failed.Add(1)
			}
			if err == nil {
				_, _ = io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
			}
		}
	}()
	return func() int64 { close(quit); <-done; return failed.Load() }
}

// All servers of a service are written with a wrong port: one node errs for seconds, the others never.
func TestWrongPortReachesOneNodeOnly(t *testing.T) {
	t.Parallel()
	a, b, closed := serveHTTP(t, "a"), serveHTTP(t, "b"), weirtest.FreeAddr(t)
	c := startCluster(t, 3, httpConfig("", "", a.addr))
	c.partnersKnown()
	var stops []func() int64
	for _, r := range c.nodes {
		stops = append(stops, httpLoad("http://"+r.addr("web")+"/"))
	}
	_, err := c.nodes[0].apply(httpConfig("", "", closed), 60)
	if err == nil || !strings.Contains(err.Error(), "rolled back") {
		t.Errorf("apply: %v", err)
	}
	for i, stop := range stops {
		if failed := stop(); (failed > 0) != (i == 0) {
			t.Errorf("%d requests failed at node %d", failed, i)
		}
	}
	if got := strings.Join(c.answers(), ""); got != "aaa" {
		t.Errorf("answers %q after the trial", got)
	}

	done, err := c.nodes[0].apply(httpConfig("", "", b.addr), 0.5)
	if err != nil || len(done.Nodes) != 2 || done.Nodes[0].Error+done.Nodes[1].Error != "" {
		t.Fatalf("apply: %+v, %v", done, err)
	}
	if got := strings.Join(c.answers(), ""); got != "bbb" {
		t.Errorf("answers %q after apply", got)
	}
	if _, err := c.nodes[1].rollout.Rollback(t.Context(), admin.Rollback{}); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(c.answers(), ""); got != "aaa" {
		t.Errorf("answers %q after rollback", got)
	}
	for i, r := range c.nodes {
		if got := r.State().Reloads.IgnoredFiles; got != "" {
			t.Errorf("node %d ignores its files, which are what is in force: %s", i, got)
		}
	}
}

// The command goes to a node without clients. The trial runs where the clients are.
func TestTrialRunsWhereTheClientsAre(t *testing.T) {
	t.Parallel()
	a, b, closed := serveHTTP(t, "a"), serveHTTP(t, "b"), weirtest.FreeAddr(t)
	c := startCluster(t, 3, httpConfig("", "", a.addr))
	c.partnersKnown()
	defer httpLoad("http://" + c.nodes[2].addr("web") + "/")()
	c.nodes[2].eventually(func() bool { return c.nodes[2].status.Arrivals()["web"] > 0 }, "the clients have arrived")
	if _, err := c.nodes[0].apply(httpConfig("", "", closed), 60); err == nil || !strings.Contains(err.Error(), "lb-2: rolled back") {
		t.Errorf("apply: %v", err)
	}
	if got := c.nodes[0].State().Generation; got != 1 {
		t.Errorf("the node without clients is at generation %d", got)
	}
	c.awaitAnswers("aaa")
	c.nodes[2].eventually(func() bool { return !c.nodes[2].rollout.Busy() }, "the trial has ended")
	if done, err := c.nodes[0].apply(httpConfig("", "", b.addr), 0.5); err != nil || done.Nodes[0].Error+done.Nodes[1].Error != "" {
		t.Fatalf("apply: %+v, %v", done, err)
	}
	if got := strings.Join(c.answers(), ""); got != "bbb" || len(c.nodes[2].reload.History().List()) != 2 {
		t.Errorf("answers %q, history of the trial node %+v", got, c.nodes[2].reload.History().List())
	}
}

// The node that tries a configuration dies: the others keep theirs, and take the next one.
func TestNodeDiesDuringItsTrial(t *testing.T) {
	t.Parallel()
	a, b := serveHTTP(t, "a"), serveHTTP(t, "b")
	c := startCluster(t, 3, httpConfig("", "", a.addr))
	c.partnersKnown()
	ended := make(chan error, 1)
	go func() {
		_, err := c.nodes[0].apply(httpConfig("", "", b.addr), 60)
		ended <- err
	}()
	c.nodes[0].eventually(func() bool { return c.nodes[0].State().Generation == 2 }, "the trial has begun")
	if _, err := c.nodes[1].apply(httpConfig("", "", b.addr), 0); err == nil || !strings.Contains(err.Error(), "by alice at lb-0") {
		t.Errorf("a second rollout during the first: %v", err)
	}
	if err := c.nodes[0].node.Current().Node.Close(); err != nil { // as in a crash
		t.Fatal(err)
	}
	c.nodes[0].cancel()
	<-c.nodes[0].done
	if err := <-ended; err == nil {
		t.Error("the rollout of a node that stopped has succeeded")
	}
	c.nodes = c.nodes[1:]
	if got := strings.Join(c.answers(), ""); got != "aa" {
		t.Errorf("answers %q after the death of the first node", got)
	}
	c.nodes[0].eventually(func() bool {
		done, err := c.nodes[0].apply(httpConfig("", "", b.addr), 0)
		return err == nil && len(done.Nodes) == 2 && strings.Contains(done.Nodes[0].Error, "cannot be reached")
	}, "another node can apply")
	if got := strings.Join(c.answers(), ""); got != "bb" {
		t.Errorf("answers %q", got)
	}
}

// Two people apply at once: all nodes end with one configuration, and whoever did not succeed is told so.
func TestTwoRolloutsAtOnce(t *testing.T) {
	t.Parallel()
	a, b, d := serveHTTP(t, "a"), serveHTTP(t, "b"), serveHTTP(t, "d")
	c := startCluster(t, 3, httpConfig("", "", a.addr))
	c.partnersKnown()
	results := make(chan error, 2)
	for i, addr := range []string{b.addr, d.addr} {
		go func() {
			_, err := c.nodes[2*i].apply(httpConfig("", "", addr), 0.2)
			results <- err
		}()
	}
	first, second := <-results, <-results
	got := strings.Join(c.answers(), "")
	switch {
	case first != nil && second != nil && got != "aaa":
		t.Errorf("both failed, but the answers are %q", got)
	case got != "aaa" && got != "bbb" && got != "ddd":
		t.Errorf("answers %q, results %v, %v", got, first, second)
	}
	for _, err := range []error{first, second} {
		if err != nil && !strings.Contains(err.Error(), "another configuration is being applied") {
			t.Errorf("the loser is told %v", err)
		}
	}
}

// A node that cannot run the configuration, or does not know rollouts, is named before anything changes or after.
func TestNodesThatDoNotTakePart(t *testing.T) {
	t.Parallel()
	a, b := serveHTTP(t, "a"), serveHTTP(t, "b")
	c := startCluster(t, 3, httpConfig("", "", a.addr))
	c.partnersKnown()
	if err := c.nodes[2].node.Current().Node.Delete(cluster.Key(cluster.KindData)); err != nil { // as a released version
		t.Fatal(err)
	}
	c.nodes[0].eventually(func() bool { partners, _ := c.nodes[0].rollout.Peers(); return len(partners) == 1 }, "the record is gone")
	done, err := c.nodes[0].apply(httpConfig("", "", b.addr), 0)
	if err != nil || len(done.Nodes) != 2 || done.Nodes[0].Error != "" || !strings.Contains(done.Nodes[1].Error, "its version") {
		t.Errorf("apply: %+v, %v", done, err)
	}
	c.awaitAnswers("bbb") // unlike a released version, the last node then fetches the configuration

	taken := weirtest.Serve(t, weirtest.Echo)
	text := strings.Replace(httpConfig("", "", a.addr), "entryPoints: {", "entryPoints: { more: { address: \""+taken.Addr+"\" },", 1)
	began := time.Now()
	if _, err := c.nodes[0].apply(text, 0); err == nil || !strings.Contains(err.Error(), taken.Addr) {
		t.Errorf("apply with a port in use, after %s: %v", time.Since(began), err)
	}
	if got := strings.Join(c.answers(), ""); got != "bbb" {
		t.Errorf("answers %q after a refused configuration", got)
	}
}

// Files change on all nodes at once, as by a script. One node tries them, and the others follow.
func TestFilesAreTriedByOneNode(t *testing.T) {
	t.Parallel()
	a, b, closed := serveHTTP(t, "a"), serveHTTP(t, "b"), weirtest.FreeAddr(t)
	text := func(addr, trial string) string {
		return httpConfig("", "", addr) + "rollout: { trial: " + trial + " }\n"
	}
	c := startCluster(t, 3, text(a.addr, "1m"))
	c.partnersKnown()
	change := func(addr, trial string) (errs []error) {
		results := make([]chan error, len(c.nodes))
		for i, r := range c.nodes {
			results[i] = make(chan error, 1)
			go func() { results[i] <- r.tryReload(c.text(i, text(addr, trial))) }()
		}
		for _, result := range results {
			errs = append(errs, <-result)
		}
		return errs
	}
	var stops []func() int64
	for _, r := range c.nodes {
		stops = append(stops, httpLoad("http://"+r.addr("web")+"/"))
	}
	errs := change(closed, "1m")
	first := slices.IndexFunc(errs, func(err error) bool { return err != nil && !strings.Contains(err.Error(), "has tried these files") })
	for i, err := range errs {
		if err == nil || !strings.Contains(err.Error(), "rolled back") || (i != first && !strings.Contains(err.Error(), fmt.Sprintf("node lb-%d has tried these files", first))) {
			t.Errorf("reload at node %d: %v", i, err)
		}
		if c.nodes[i].State().Reloads.Last.OK {
			t.Errorf("node %d shows no failed load", i)
		}
	}
	for i, stop := range stops {
		if failed := stop(); (failed > 0) != (i == first) {
			t.Errorf("%d requests failed at node %d", failed, i)
		}
	}
	if got := strings.Join(c.answers(), ""); got != "aaa" {
		t.Errorf("answers %q after the trial", got)
	}
	for i, err := range change(b.addr, "1s") {
		if err != nil {
			t.Errorf("reload at node %d: %v", i, err)
		}
		if s := c.nodes[i].State().Reloads; s.IgnoredFiles != "" || !s.Last.OK {
			t.Errorf("node %d: %+v", i, s)
		}
	}
	if got := strings.Join(c.answers(), ""); got != "bbb" {
		t.Errorf("answers %q", got)
	}
}
