// Package providers runs the providers, keeps their latest results, and merges the results into a configuration.
package providers

import (
	"context"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/topology"
)

// How long the start waits for the first answers of providers, so that no request finds its router missing.
const (
	firstAnswer  = 5 * time.Second  // until it opens the entrypoints
	betterAnswer = time.Second      // the same if earlier answers are known
	StartupLimit = 30 * time.Second // until weir is ready with a saved result, and tells systemd that it has started
)

// providerPlan is a provider that the configuration names.
type providerPlan struct {
	name     string // after the @ of its objects, such as docker
	endpoint string // for people
	exact    bool   // a server that an answer lacks has ended. Else servers may stay in use, as with discovery: see keptServers
	// fixedAddresses says that people choose the addresses of servers, so that they are not reassigned automatically.
	fixedAddresses bool
	config         any // the provider is started anew when this changes
	// watch calls emit with everything that the provider knows, or an error, until the context ends. Objects beside an error count, too. See
	// docs/development/adding-a-provider.md.
	watch func(ctx context.Context, emit func([]provider.Item, []provider.Refusal, error))
}

// providerPlans returns the providers of a configuration.
func (p *Manager) providerPlans(cfg *config.Config) (all []providerPlan) {
	providers := cfg.Providers
	if providers == nil {
		return nil
	}
	if providers.Docker != nil {
		all = append(all, p.dockerPlan(providers.Docker))
	}
	if providers.Swarm != nil {
		all = append(all, swarmPlan(providers.Swarm))
	}
	if providers.HTTP != nil {
		all = append(all, p.httpDocumentPlan(providers.HTTP))
	}
	if providers.Etcd != nil {
		all = append(all, p.etcdPlan(providers.Etcd))
	}
	if providers.Redis != nil {
		all = append(all, p.redisPlan(providers.Redis))
	}
	if providers.ZooKeeper != nil {
		all = append(all, p.zooKeeperPlan(providers.ZooKeeper))
	}
	if providers.Consul != nil {
		all = append(all, p.consulPlans(providers.Consul)...)
	}
	if providers.ConsulCatalog != nil {
		all = append(all, consulCatalogPlans(providers.ConsulCatalog)...)
	}
	if providers.Nomad != nil {
		all = append(all, nomadPlans(providers.Nomad)...)
	}
	if providers.KubernetesGateway != nil {
		all = append(all, kubernetesGatewayPlan(cfg))
	}
	if providers.KubernetesIngress != nil {
		all = append(all, kubernetesIngressPlan(providers.KubernetesIngress))
	}
	if providers.KubernetesCRD != nil {
		all = append(all, kubernetesCRDPlan(providers.KubernetesCRD))
	}
	return all
}

// Manager is the state of the providers. Only Run's goroutine uses it, but for the atomic values.
type Manager struct {
	control.Stateless // the successor reads the results from the file that Save writes
	loop              *control.Loop
	log               *slog.Logger
	topology          *topology.Topology
	node              *node.Node
	host              Host
	stateDir          string         // empty if results are not saved
	first             *config.Config // the configuration at the start
	active            *config.Config // nil until the first configuration is active
	containers        *sharedContainers

	found   atomic.Pointer[Results]     // newest answers; nil = none
	refused atomic.Pointer[[]Rejection] // what is left out of the configuration in force

	answering sync.Mutex                 // held while found is replaced
	watched   map[string]providerWatcher // by name of the provider

	served   *Results  // whose servers are in use
	servedAt time.Time // since when
	flapping flapping
	reported map[string]time.Time // what is left out and in the log, and when that was last true
	applied  *Results             // in force
	merging  bool
	reloads  reloadBudget
	timer    *time.Timer // calls mergeProvided; nil = not needed
	due      time.Time   // when
}

// Host applies what providers report beyond servers.
type Host interface {
	// ReloadProvided compiles the active configuration with new results in the background. It then calls done on the
	// control goroutine with a function that activates them, or with nil if another configuration has become active.
	ReloadProvided(results *Results, done func(apply func()))
	// ReloadAfterUpgrade requests a reload in case the upgrade in progress fails.
	ReloadAfterUpgrade()
}

// New returns a manager that runs no provider until Await is called. first is the configuration at the start.
func New(loop *control.Loop, t *topology.Topology, n *node.Node, first *config.Config, stateDir string) *Manager {
	p := &Manager{loop: loop, log: loop.Log, topology: t, node: n, first: first, stateDir: stateDir, containers: newSharedContainers()}
	n.SetLocalOnly(p.containers.onlyHere)
	n.Subscribe(node.Subscriber{Joined: p.retractContainers, Update: p.containers.notify})
	return p
}

// SetHost sets the host. Call it before Await.
func (p *Manager) SetHost(h Host) { p.host = h }

// Start implements control.Starter.
func (p *Manager) Start() { p.loop.Go(func() { p.keepProviders(p.loop.Context()) }) }

// Latest returns the newest results, or nil. It is safe on any goroutine.
func (p *Manager) Latest() *Results { return p.found.Load() }

// Save writes the newest results to the state directory. It is safe on any goroutine.
func (p *Manager) Save() { p.saveProviders(p.providersFile(), p.found.Load()) }

// Pending implements control.Waiter.
func (p *Manager) Pending() (waiting []string) {
	for _, name := range p.Silent() {
		waiting = append(waiting, "provider "+name+": waiting for its first answer")
	}
	if node := p.node.Current(); node != nil && p.sharesContainers() && (!p.containers.complete.Load() || p.merging) {
		waiting = append(waiting, node.WaitingFor("the containers")...)
	}
	return waiting
}

// Silent returns the providers whose first result is not active yet.
func (p *Manager) Silent() []string {
	if p.loop.Inherited { // the saved results are current
		return p.pending(time.Now(), 0)
	}
	return p.pending(time.Now(), StartupLimit)
}

// providerWatcher is a provider that runs. asked is closed when it has answered or failed once.
type providerWatcher struct {
	config any
	since  time.Time
	asked  <-chan struct{}
	stop   func()
}

// Await starts the providers and returns their first answers. It does not wait for long: those that come later cause a reload.
func (p *Manager) Await(cfg *config.Config) *Results {
	began := time.Now()
	plans := p.providerPlans(cfg)
	if len(plans) == 0 {
		return nil
	}
	p.restoreProviders(plans)
	if !p.loop.Inherited { // otherwise the saved results are current
		for _, name := range p.limitRestored(plans, time.Duration(cfg.Providers.SnapshotMaxAge), began) {
			p.log.Warn("the saved result of a provider is too old to be served; waiting for the provider", "provider", name)
		}
	}
	before := p.found.Load()
	for _, name := range p.watchProviders(cfg) {
		limit := firstAnswer
		if saved := before.of(name); saved.usable() && saved.withheld == nil {
			limit = betterAnswer
		}
		if !closedBefore(p.watched[name].asked, began.Add(limit)) {
			p.log.Warn("a provider has not answered yet; what it knows is served when it does", "provider", name, "waited", limit.String())
		}
	}
	time.AfterFunc(StartupLimit, p.loop.Wake) // readiness may then stop waiting
	return p.found.Load()
}

// closedBefore waits until a channel is closed. It returns false if that takes too long.
func closedBefore(c <-chan struct{}, deadline time.Time) bool {
	late := time.NewTimer(time.Until(deadline))
	defer late.Stop()
	select {
	case <-c:
		return true
	case <-late.C:
	}
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// pending returns the providers whose first result is not active yet. A saved result counts once the provider has failed, or after patience.
func (p *Manager) pending(now time.Time, patience time.Duration) (names []string) {
	for _, name := range control.SortedKeys(p.watched) {
		newest, applied := p.found.Load().of(name), p.applied.of(name)
		switch {
		case applied.settled():
		case applied.usable() && now.Sub(p.watched[name].since) >= patience:
		case p.served.of(name).settled() && sameObjects(newest.objects(), applied.objects()): // there is nothing to reload
		default:
			names = append(names, name)
		}
	}
	return names
}

// watchProviders starts the providers of a configuration, and ends those that it no longer has.
func (p *Manager) watchProviders(cfg *config.Config) (started []string) {
	plans := p.providerPlans(cfg)
	for name, w := range p.watched {
		if !slices.ContainsFunc(plans, func(plan providerPlan) bool { return plan.name == name && reflect.DeepEqual(plan.config, w.config) }) {
			w.stop()
			delete(p.watched, name)
			p.flapping = flapping{}
		}
	}
	p.keep(func(a *providerAnswer) bool {
		return slices.ContainsFunc(plans, func(plan providerPlan) bool { return plan.name == a.provider })
	})
	for _, plan := range plans {
		if _, runs := p.watched[plan.name]; !runs {
			p.startProvider(plan)
			started = append(started, plan.name)
		}
	}
	return started
}

func (p *Manager) startProvider(plan providerPlan) {
	ctx, cancel := context.WithCancel(p.loop.Context())
	asked, ended := make(chan struct{}), make(chan struct{})
	if p.watched == nil {
		p.watched = make(map[string]providerWatcher)
	}
	p.watched[plan.name] = providerWatcher{plan.config, time.Now(), asked, func() { cancel(); <-ended }}
	p.loop.Go(func() {
		defer close(ended)
		var first sync.Once
		plan.watch(ctx, func(items []provider.Item, refused []provider.Refusal, err error) {
			p.logProvider(p.answered(plan, items, refused, err))
			first.Do(func() { close(asked) })
			p.loop.Do(ctx, p.mergeProvided)
		})
	})
}

// logProvider logs when a provider begins or stops failing.
func (p *Manager) logProvider(last, now *providerAnswer) {
	failed := last != nil && last.err != nil
	log := p.log.With("provider", now.provider, "endpoint", now.endpoint)
	switch {
	case now.err != nil && !failed:
		log.Warn("a provider cannot be read; what it has found stays in use", "error", now.err)
	case now.err == nil && failed:
		log.Info("the provider can be read again")
	}
}
