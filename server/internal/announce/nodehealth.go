package announce

import (
	"context"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/clustertag"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/problem"
	"github.com/weirlb/weir/server/internal/topology"
)

// impairments is a set of reasons why a node serves Kubernetes Services badly. Its value is the node's penalty, so worse
// reasons have higher bits. Nodes exchange these bits.
type impairments uint8

const (
	nodeLeaving          impairments = 1 << iota
	endpointsTerminating             // applies to single addresses
	viewStale
	kubeProxyFailing
	networkUnavailable
)

// nodeChecks lists the impairments of a whole node. Each delay exceeds the time by which nodes differ in noticing a common
// outage.
var nodeChecks = [...]struct {
	kind  impairments
	delay time.Duration
	text  string
}{
	{nodeLeaving, 2 * time.Second, "its Node is cordoned or not ready"},
	{viewStale, 5 * time.Second, "it cannot read the API server"},
	{kubeProxyFailing, 4 * time.Second, "kube-proxy fails its health check at " + kubeProxyHealth},
	{networkUnavailable, 2 * time.Second, "its Node has the condition NetworkUnavailable"},
}

const (
	kubeProxyHealth    = "http://127.0.0.1:10256/healthz"
	kubeProxyTimeout   = 2 * time.Second
	nodeHealthInterval = 500 * time.Millisecond
	// recoverySpread replaces the delay after a common outage, because clients of the API server retry at random times.
	recoverySpread = 30 * time.Second
	// verdictMemory is how long an impairment still counts after it has spread to all nodes.
	verdictMemory = 10 * time.Minute

	nodeHealthKey = cluster.Key(clustertag.NodeHealthRecord)
)

// verdict decides whether one impairment counts against this node. It does only if another node is free of it, so a
// common outage, or a cluster without kube-proxy, changes nothing.
type verdict struct {
	counts   bool
	patience time.Duration // zero until the first result, so that a node that starts impaired attracts no clients
	behind   time.Time     // since when another node has been better, or zero
	proven   time.Time     // when another node was last better
}

// update takes the state of this node, and whether the other nodes have the impairment.
func (v *verdict) update(impaired bool, others []bool, delay time.Duration, now time.Time) {
	switch {
	case !impaired:
		*v = verdict{patience: delay}
	case slices.Contains(others, false):
		v.behind = control.Earlier(v.behind, now)
		v.proven = now
		v.counts = v.counts || now.Sub(v.behind) >= v.patience
	default:
		v.behind = time.Time{}
		v.counts = v.counts && now.Sub(v.proven) < verdictMemory
		if len(others) > 0 {
			v.patience = recoverySpread
		}
	}
}

// nodeHealth compares this node's path to the pods with the other nodes' paths.
type nodeHealth struct {
	loop     *control.Loop
	topology *topology.Topology
	node     *node.Node
	current  func() bool // reports whether the provider has contact with the API server

	counted atomic.Pointer[impairments] // nil until the first comparison

	// Only check uses these fields.
	transport http.Transport
	verdicts  [len(nodeChecks)]verdict
}

// check runs every nodeHealthInterval.
func (h *nodeHealth) check(time.Time) {
	p, phase := h.topology.View().Plan, h.loop.Phase()
	if p.Provided.Filter == "" || !phase.Ready() || !phase.Serving() {
		return
	}
	own := h.measure(&p.Provided)
	peers := []impairments{0} // without a cluster, only the routers can compare the nodes
	if p.Start.Cluster != nil {
		peers = h.exchange(own)
	}
	var counted impairments
	for i, c := range nodeChecks {
		var others []bool
		for _, theirs := range peers {
			others = append(others, theirs&c.kind != 0)
		}
		v, before := &h.verdicts[i], h.verdicts[i].counts
		v.update(own&c.kind != 0, others, c.delay, time.Now())
		if v.counts {
			counted |= c.kind
		}
		if v.counts && !before {
			h.loop.Log.Warn("this node is less preferred for Kubernetes Services", "reason", c.text)
		} else if before && !v.counts {
			h.loop.Log.Info("a penalty for Kubernetes Services has ended", "reason", c.text)
		}
	}
	h.counted.Store(&counted)
}

func (h *nodeHealth) measure(p *plan.ProvidedAddresses) (found impairments) {
	if p.Node.Leaving {
		found |= nodeLeaving
	}
	if p.Node.NetworkUnavailable {
		found |= networkUnavailable
	}
	if p.OnNode && !h.kubeProxyWorks() {
		found |= kubeProxyFailing
	}
	if !h.current() {
		found |= viewStale
	}
	return found
}

func (h *nodeHealth) kubeProxyWorks() bool {
	ctx, cancel := context.WithTimeout(h.loop.Context(), kubeProxyTimeout)
	defer cancel()
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, kubeProxyHealth, nil) // the URL is valid
	request.Close = true
	response, err := h.transport.RoundTrip(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// exchange publishes this node's impairments, and returns the other members' impairments. Earlier releases publish none.
func (h *nodeHealth) exchange(own impairments) (others []impairments) {
	self := h.node.Current()
	if self == nil {
		return nil
	}
	_ = self.Set(nodeHealthKey, []byte{byte(own)}) // the next check retries
	// Read fails only if the node has stopped.
	_ = self.Read(func(store *cluster.Store, members cluster.Members, _ *cluster.OperatorOrders) {
		for name, member := range members {
			if r, _ := store.Get(name, nodeHealthKey); name != self.Name && r.Boot == member.Boot && len(r.Value) > 0 {
				others = append(others, impairments(r.Value[0]))
			}
		}
	})
	return others
}

// penalty returns what counts against this node for an address. A process that replaces another keeps announcing before
// its first comparison.
func (h *nodeHealth) penalty(a plan.ProvidedAddress) (found impairments, known bool) {
	counted := h.counted.Load()
	if counted != nil {
		found = *counted
	}
	if len(a.Translated) == 0 {
		found &^= kubeProxyFailing
	}
	if a.Reluctant {
		found |= endpointsTerminating
	}
	return found, counted != nil || h.loop.Inherited
}

// diagnose reports the faults that other nodes do not have.
func (h *nodeHealth) diagnose(l *problem.List) {
	counted, self := h.counted.Load(), h.node.Current()
	if counted == nil || self == nil || h.topology.View().Plan.Provided.Filter == "" {
		return
	}
	for _, c := range slices.Backward(nodeChecks[:]) {
		if *counted&c.kind > nodeLeaving {
			l.Add(problem.AddressUnusable, "node "+self.Name, "other nodes are preferred, because "+c.text)
			return
		}
	}
}
