package acme

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	lego "github.com/go-acme/lego/v5/acme"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// simCluster is nodes in the test's process, and a CA that asks any of them.
type simCluster struct {
	t      *testing.T
	chance *rand.Rand
	ca     *fakeCA
	caMu   sync.Mutex

	mu      sync.Mutex
	nodes   map[string]*simNode
	part    map[string]int // nodes with different numbers cannot reach each other; -1 = dead
	failed  time.Time
	looked  map[string]int // how often the CA has asked each node
	onCheck func(asker string)
	largest int // bytes of a message
	asked   int // messages
}

type simNode struct {
	*Manager
	name    string
	cluster *simCluster
	status  NodeStatus
	keys    Keys
	log     *lockedLog
	stop    context.CancelFunc
	done    chan struct{}
}

type lockedLog struct {
	mu sync.Mutex
	strings.Builder
}

func (l *lockedLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Builder.Write(b)
}

func newSimCluster(t *testing.T) *simCluster {
	return &simCluster{
		t: t, chance: random.New(t), ca: newFakeCA(t),
		nodes: make(map[string]*simNode), part: make(map[string]int), looked: make(map[string]int),
	}
}

var simResolver = Resolver{Name: "le", CA: "https://ca.example/dir", KeyType: "EC256", HTTP: &Challenge{}}

// start starts a node that wants certificates for some names.
func (c *simCluster) start(name, dir string, names ...string) *simNode {
	n := &simNode{name: name, cluster: c, log: new(lockedLog), done: make(chan struct{})}
	n.Manager = New(Options{
		Log: slog.New(slog.NewTextHandler(n.log, nil)), OnChange: func() {}, OnAttemptDone: func([]string, error) {},
		issuer: func(*Resolver) issuer { return &simIssuer{n} },
	})
	n.Join(n)
	r := simResolver
	r.Storage = dir
	p := Plan{Resolvers: []Resolver{r}}
	for _, name := range names {
		p.Specs = append(p.Specs, NewSpec("le", []string{name}))
	}
	n.Apply(p)
	c.mu.Lock()
	c.nodes[name] = n
	c.mu.Unlock()
	ctx, stop := context.WithCancel(c.t.Context())
	n.stop = stop
	go func() {
		defer close(n.done)
		n.Run(ctx)
	}()
	return n
}

// end stops all nodes.
func (c *simCluster) end() {
	for _, n := range c.nodes {
		n.stop()
		<-n.done
	}
}

// reach reports whether a node can reach another one.
func (c *simCluster) reach(from, to string) bool {
	return c.part[from] == c.part[to] && c.part[from] >= 0
}

// split moves nodes to another part of the network.
func (c *simCluster) split(part int, names ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failed = time.Now()
	for _, name := range names {
		c.part[name] = part
	}
}

func (n *simNode) Keys() Keys { return n.keys }

func (n *simNode) View() ClusterView {
	c := n.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	all := ClusterView{Self: n.name, Settled: true, Live: make(map[string]NodeStatus), AliveCount: 1, Failed: make(map[string]time.Time)}
	for name, other := range c.nodes {
		switch {
		case name == n.name:
		case c.reach(n.name, name):
			all.Live[name] = other.status
			all.AliveCount++
		default:
			all.Failed[name] = c.failed
		}
	}
	return all
}

func (n *simNode) Announce(s NodeStatus) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	n.status = s
}

func (n *simNode) Call(ctx context.Context, to string, request []byte) ([]byte, error) {
	c := n.cluster
	c.mu.Lock()
	other, ok := c.nodes[to], c.reach(n.name, to)
	c.asked++
	c.mu.Unlock()
	if !ok {
		<-ctx.Done()
		return nil, errors.New("it does not answer")
	}
	answer := other.HandleRequest(n.name, request)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.largest = max(c.largest, len(request), len(answer))
	return answer, nil
}

// simIssuer is the CA as one node reaches it. It checks names by asking any node of the same part of the cluster.
type simIssuer struct{ *simNode }

func call[T any](i *simIssuer, f func(*fakeCA) (T, error)) (T, error) {
	c := i.cluster
	c.mu.Lock()
	dead := c.part[i.name] < 0
	c.mu.Unlock()
	var none T
	if dead {
		return none, errKilled
	}
	c.caMu.Lock()
	defer c.caMu.Unlock()
	return f(c.ca)
}

func (i *simIssuer) newOrder(ctx context.Context, names []string, replaces string) (lego.ExtendedOrder, error) {
	return call(i, func(ca *fakeCA) (lego.ExtendedOrder, error) { return ca.newOrder(ctx, names, replaces) })
}

func (i *simIssuer) getOrder(ctx context.Context, url string) (lego.ExtendedOrder, error) {
	return call(i, func(ca *fakeCA) (lego.ExtendedOrder, error) { return ca.getOrder(ctx, url) })
}

func (i *simIssuer) getAuthorization(ctx context.Context, url string) (lego.Authorization, error) {
	return call(i, func(ca *fakeCA) (lego.Authorization, error) { return ca.getAuthorization(ctx, url) })
}

func (i *simIssuer) finalize(ctx context.Context, url string, request []byte) (lego.ExtendedOrder, error) {
	return call(i, func(ca *fakeCA) (lego.ExtendedOrder, error) { return ca.finalize(ctx, url, request) })
}

func (i *simIssuer) getChains(ctx context.Context, url string) ([]string, error) {
	return call(i, func(ca *fakeCA) ([]string, error) { return ca.getChains(ctx, url) })
}

func (i *simIssuer) getRenewalInfo(context.Context, string) (*lego.RenewalInfo, error) {
	return nil, nil
}

func (i *simIssuer) startValidation(ctx context.Context, url string) error {
	c := i.cluster
	if c.onCheck != nil {
		c.onCheck(i.name)
	}
	_, name, _ := strings.Cut(url, " ")
	c.mu.Lock()
	var asked []*simNode
	for _, other := range slices.Sorted(maps.Keys(c.nodes)) {
		if part, own := c.part[other], c.part[i.name]; part >= 0 && (own < 0 || part == own) {
			asked = append(asked, c.nodes[other])
		}
	}
	node := asked[c.chance.IntN(len(asked))]
	c.looked[node.name]++
	c.mu.Unlock()
	token := "token-of-" + strings.ReplaceAll(name, ".", "-") + "-0123456789"
	if answer, ok := node.HTTPChallengeResponse([]byte(name), []byte(PathPrefix+token)); !ok || !strings.HasPrefix(answer, token+".") {
		c.t.Errorf("the node %s has no answer for %s", node.name, name)
	}
	_, err := call(i, func(ca *fakeCA) (int, error) { return 0, ca.startValidation(ctx, url) })
	return err
}

// have returns how many certificates a node has.
func (n *simNode) have() (count int) {
	for _, s := range n.allSchedulers() {
		for _, r := range s.store.all() {
			if r.leaf() != nil {
				count++
			}
		}
	}
	return count
}

// wait lets time pass. What the nodes have written until then can be read without a lock.
func (c *simCluster) wait(d time.Duration) {
	time.Sleep(d)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.caMu.Lock()
	defer c.caMu.Unlock()
}

// ordering returns the live node that orders, "" if none does.
func (c *simCluster) ordering() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, n := range c.nodes {
		if n.status.Role == Leader && c.part[name] >= 0 {
			return name
		}
	}
	return ""
}

func (c *simCluster) placed() int {
	c.caMu.Lock()
	defer c.caMu.Unlock()
	return len(c.ca.orders)
}

func tenNames() (names []string) {
	for i := range 10 {
		names = append(names, fmt.Sprintf("n%d.example", i))
	}
	return names
}

func TestOneNodeOrdersForAll(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		c := newSimCluster(t)
		for _, name := range []string{"a", "b", "c"} {
			c.start(name, t.TempDir(), tenNames()...)
		}
		c.wait(time.Minute)
		for name, n := range c.nodes {
			if n.have() != 10 {
				t.Errorf("%s has %d certificates\n%s", name, n.have(), n.log.String())
			}
		}
		if got := c.placed(); got != 10 {
			t.Errorf("%d orders for 10 names", got)
		}
		if len(c.looked) < 2 {
			t.Errorf("the CA has asked only %v", c.looked)
		}

		// One that joins later has all within seconds, and orders nothing.
		late := c.start("0", t.TempDir(), tenNames()...)
		c.wait(5 * time.Second)
		if late.have() != 10 || !late.Synced() || c.placed() != 10 {
			t.Errorf("a node that joins has %d certificates after 5 s; %d orders", late.have(), c.placed())
		}
		c.end()
	})
}

// The node that orders dies while the CA checks a name. Another one goes on with the same orders.
func TestLeaderDies(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		c := newSimCluster(t)
		died := ""
		c.onCheck = func(asker string) {
			c.mu.Lock()
			defer c.mu.Unlock()
			if died == "" {
				died, c.part[asker], c.failed = asker, -1, time.Now()
			}
		}
		for _, name := range []string{"a", "b", "c"} {
			c.start(name, t.TempDir(), tenNames()...)
		}
		c.wait(time.Minute)
		for name, n := range c.nodes {
			if name != died && n.have() != 10 {
				t.Errorf("%s has %d certificates after the death of %s\n%s", name, n.have(), died, n.log.String())
			}
		}
		if got := c.placed(); got != 10 || died == "" {
			t.Errorf("%d orders for 10 names; %q has died", got, died)
		}
		c.end()
	})
}

// A client may ask any node for a name on demand.
func TestOnDemandAtAnotherNode(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		c := newSimCluster(t)
		for _, name := range []string{"a", "b", "c"} {
			r := simResolver
			r.Storage, r.OnDemand = t.TempDir(), &OnDemand{Names: []string{"*.example"}}
			c.start(name, r.Storage).Apply(Plan{Resolvers: []Resolver{r}})
		}
		c.wait(10 * time.Second)
		c.nodes["c"].RequestOnDemand("shop.example")
		c.wait(20 * time.Second)
		for name, n := range c.nodes {
			if n.have() != 1 {
				t.Errorf("%s has %d certificates\n%s", name, n.have(), n.log.String())
			}
		}
		c.end()
	})
}

// Resolvers of one CA may have a directory each, with an account in each. The nodes still agree on what there is, and another one that goes on
// orders nothing anew.
func TestSeveralDirectories(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		c := newSimCluster(t)
		for _, name := range []string{"a", "b", "c"} {
			first, second := simResolver, simResolver
			first.Storage, second.Name, second.Storage = t.TempDir(), "other", t.TempDir()
			c.start(name, first.Storage).Apply(Plan{Resolvers: []Resolver{first, second}, Specs: []Spec{spec("le: a.example"), spec("other: b.example")}})
		}
		c.wait(time.Minute)
		asked := c.asked
		c.wait(time.Minute)
		if c.asked != asked || c.placed() != 2 {
			t.Errorf("%d orders, and %d further messages", c.placed(), c.asked-asked)
		}
		first := c.ordering()
		c.split(-1, first)
		c.wait(time.Minute)
		if next := c.ordering(); c.placed() != 2 || first == "" || next == "" {
			t.Errorf("%d orders after %q went on for %q", c.placed(), next, first)
		}
		c.end()
	})
}

// The smaller part orders nothing that has time, the larger one goes on. Afterwards all have the same.
func TestPartition(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		c := newSimCluster(t)
		asked := make(map[string]int)
		c.onCheck = func(asker string) {
			c.mu.Lock()
			defer c.mu.Unlock()
			asked[asker]++
		}
		dirs := make(map[string]string)
		for _, name := range []string{"a", "b", "c"} {
			dirs[name] = t.TempDir()
			c.start(name, dirs[name])
		}
		c.wait(10 * time.Second)
		c.split(1, "a") // which would order for all
		c.wait(5 * time.Second)
		for _, n := range c.nodes {
			r := simResolver
			r.Storage = dirs[n.name]
			n.Apply(Plan{Resolvers: []Resolver{r}, Specs: []Spec{spec("le: new.example")}})
		}
		c.wait(2 * evenSplitDelay)
		if asked["a"] != 0 || asked["b"]+asked["c"] != 1 || c.nodes["a"].have() != 0 || c.nodes["b"].have() != 1 || c.nodes["c"].have() != 1 {
			t.Errorf("orders by %v", asked)
		}
		c.split(0, "a")
		c.wait(10 * time.Second)
		if c.nodes["a"].have() != 1 || c.placed() != 1 {
			t.Errorf("after the partition a has %d certificates, and there were %d orders", c.nodes["a"].have(), c.placed())
		}
		c.end()
	})
}

func TestMinorityRenewsInTime(t *testing.T) {
	ca, now := newFakeCA(t), time.Now()
	s := newClusterNode(New(Options{Log: slog.New(slog.DiscardHandler)}), nil)
	s.minoritySince = now.Add(-time.Minute)
	for _, tt := range []struct {
		left time.Duration
		want bool
	}{{30 * oneDay, false}, {19 * oneDay, false}, {17 * oneDay, true}, {-oneDay, true}} {
		r := ca.certificate("ca", now.Add(tt.left-90*oneDay), now.Add(tt.left), "a.example")
		if got := s.mayOrder(r, now); got != tt.want {
			t.Errorf("%s before the end: %v", tt.left, got)
		}
	}
	if s.mayOrder(nil, now) || s.mayOrder(nil, now.Add(evenSplitDelay)) {
		t.Error("the smaller part orders for names without a certificate")
	}
	s.evenSplit = true
	if s.mayOrder(nil, now) || !s.mayOrder(nil, now.Add(evenSplitDelay)) {
		t.Error("in one of two halves, names without a certificate do not wait for a while, or for ever")
	}
}

func TestInMinority(t *testing.T) {
	part := func(self, live, failed string) ClusterView {
		n := ClusterView{Self: self, AliveCount: 1 + len(live), Live: make(map[string]NodeStatus), Failed: make(map[string]time.Time)}
		for _, name := range strings.Split(live, "") {
			n.Live[name] = NodeStatus{}
		}
		for _, name := range strings.Split(failed, "") {
			n.Failed[name] = time.Time{}
		}
		return n
	}
	for _, tt := range []struct {
		self, live, failed string
		want               bool
	}{
		{"a", "", "", false}, {"a", "bc", "", false}, {"a", "b", "c", false}, {"c", "", "ab", true}, {"a", "", "b", false}, {"b", "", "a", true},
		{"b", "c", "ad", true}, {"d", "a", "bc", false},
	} {
		if got := inMinority(part(tt.self, tt.live, tt.failed)); got != tt.want {
			t.Errorf("%s with %q, without %q: %v", tt.self, tt.live, tt.failed, got)
		}
	}
}

// Many certificates go to a new node in bounded pieces.
func TestManyCertificatesGoInBatches(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		count := 400
		if weirtest.Soak() {
			count = 1000
		}
		c := newSimCluster(t)
		first := c.start("a", t.TempDir())
		c.wait(time.Second)
		model := c.ca.certificate(simResolver.CA, time.Now().Add(-time.Hour), time.Now().Add(80*oneDay), "model.example")
		for _, s := range first.allSchedulers() {
			for i := range count {
				r := model.with(func(r *Record) { r.Names = []string{fmt.Sprintf("n%d.example", i)}; r.Changed = time.Now() })
				s.store.mu.Lock()
				s.setRecord(r.id(), r)
				s.store.mu.Unlock()
			}
		}
		c.wait(5 * time.Second)
		second := c.start("b", t.TempDir())
		began := time.Now()
		for second.have() < count && time.Since(began) < time.Minute {
			c.wait(100 * time.Millisecond)
		}
		if second.have() != count || time.Since(began) > 5*time.Second {
			t.Errorf("%d certificates after %s\n%s", second.have(), time.Since(began), second.log.String())
		}
		c.wait(0)
		if c.largest < maxBatchBytes || c.largest > maxBatchBytes+(16<<10) || c.asked > 100 {
			t.Errorf("%d messages of up to %d bytes", c.asked, c.largest)
		}
		c.end()
	})
}

// Requests between nodes are repeated, and may be answered at the same time.
func TestRepeatedChallengesAreRemoved(t *testing.T) {
	s := newClusterNode(New(Options{Log: slog.New(slog.DiscardHandler)}), nil)
	for _, name := range tenNames() {
		a := []sharedChallenge{{tlsALPN01, name, "token.print"}}
		var running sync.WaitGroup
		for range 4 {
			running.Go(func() { s.addChallenges(a) })
		}
		running.Wait()
		if s.TLSChallengeConfig([]byte(name)) == nil {
			t.Errorf("%s is not answered", name)
		}
		s.removeChallenges(a)
		if s.TLSChallengeConfig([]byte(name)) != nil {
			t.Errorf("%s is still answered", name)
		}
	}
}

// plainKeys are keys that do not encrypt, so that tests see what they are used for.
type plainKeys struct{ id, old string }

func (k plainKeys) ID() string                       { return k.id }
func (k plainKeys) Seal(text []byte) ([]byte, error) { return append([]byte(k.id+":"), text...), nil }
func (k plainKeys) Open(sealed []byte) ([]byte, bool, error) {
	id, text, _ := strings.Cut(string(sealed), ":")
	if id != k.id && id != k.old {
		return nil, false, errors.New("wrong key")
	}
	return []byte(text), id == k.id, nil
}

// Files are encrypted with the keys of the cluster, and again after a change of these.
func TestFilesFollowTheKeysOfTheCluster(t *testing.T) {
	dir := t.TempDir()
	plain, _ := testStore(t, dir)
	ca := newFakeCA(t)
	r := ca.certificate("ca", time.Now().Add(-time.Hour), time.Now().Add(time.Hour), "a.example")
	if err := plain.save(r); err != nil {
		t.Fatal(err)
	}
	c := newSimCluster(t)
	n := &simNode{name: "a", cluster: c, log: new(lockedLog), keys: plainKeys{id: "one"}}
	n.Manager = New(Options{Log: slog.New(slog.NewTextHandler(n.log, nil)), OnChange: func() {}, OnAttemptDone: func([]string, error) {}})
	n.Join(n)
	file := dir + "/" + r.id() + recordSuffix
	own := simResolver
	own.Storage = dir
	n.Apply(Plan{Resolvers: []Resolver{own}})
	for _, keys := range []plainKeys{{id: "one"}, {id: "two", old: "one"}} {
		n.keys = keys
		n.Manager.cluster.tick(t.Context())
		if text := readFile(t, file); strings.Contains(text, "PRIVATE KEY") || !strings.Contains(text, `"sealed"`) {
			t.Errorf("not encrypted: %.100s", text)
		}
		again := newStore(dir, slog.New(slog.DiscardHandler))
		again.keys = func() Keys { return plainKeys{id: keys.id} }
		again.load()
		if again.record(r.id()) == nil {
			t.Errorf("the key %s does not open the file", keys.id)
		}
	}
	added := own
	added.Name, added.Storage = "added", t.TempDir()
	other, _ := testStore(t, added.Storage)
	if err := other.save(r); err != nil {
		t.Fatal(err)
	}
	n.Apply(Plan{Resolvers: []Resolver{own, added}})
	n.Manager.cluster.tick(t.Context())
	if text := readFile(t, added.Storage+"/"+r.id()+recordSuffix); strings.Contains(text, "PRIVATE KEY") {
		t.Error("files of a directory that a reload has added are not encrypted")
	}
	if outside, log := testStore(t, dir); outside.record(r.id()) != nil || !strings.Contains(log.String(), "encrypted with the keys of a cluster") {
		t.Errorf("outside the cluster: %s", log)
	}
}
