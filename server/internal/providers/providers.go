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
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/topology"
)

// These limits say how long the start waits for the providers, so that no request finds its router missing.
const (
	firstResultTimeout = 5 * time.Second // before the entrypoints open
	savedResultTimeout = time.Second     // replaces firstResultTimeout if a saved result can be served
	// StartupLimit is how long readiness waits before it accepts a saved result, and before weir tells systemd that it
	// has started.
	StartupLimit = 30 * time.Second
)

// emitFunc receives the complete state of a provider, or an error. Items that come with an error are used too.
type emitFunc = func([]provider.Item, []provider.Refusal, error)

// providerPlan describes how to run a configured provider. See docs/development/adding-a-provider.md.
type providerPlan struct {
	name     string // follows the @ in the names of the provider's objects, such as docker
	endpoint string // for logs and the admin API
	config   any    // the provider restarts when this value changes
	// exact means that a server missing from a result has stopped. Otherwise it may stay in use, as in discovery.
	exact bool
	// fixedAddresses means that people choose the addresses of servers, so they are never reassigned automatically.
	fixedAddresses bool
	// unreadyLast is provider.Options.UnreadyLast. A change restarts the provider, but its saved result stays valid.
	unreadyLast bool
	// needsLabel is provider.Options.NeedsLabel. A change has the same effect as for unreadyLast.
	needsLabel bool
	watch      func(context.Context, emitFunc) // emits results until the context ends
}

// plans returns the providers of a configuration.
func (m *Manager) plans(cfg *config.Config) []providerPlan {
	c := cfg.Providers
	if c == nil {
		return nil
	}
	traefik := cfg.HasTraefikDefaults()
	docker := func(c *config.DockerProvider) providerPlan {
		return m.dockerPlan(c, traefik && !c.AllowEmptyServices, needsLabel(cfg, "docker"))
	}
	swarm := func(c *config.SwarmProvider) providerPlan {
		return swarmPlan(c, traefik && !c.AllowEmptyServices, needsLabel(cfg, "swarm"))
	}
	ecs := func(c *config.ECSProvider) providerPlan { return ecsPlan(c, traefik, needsLabel(cfg, "ecs")) }
	gateway := func(*config.KubernetesGatewayProvider) providerPlan { return gatewayPlan(cfg, m.mayListenOn) }
	ingress := func(*config.KubernetesIngressProvider) providerPlan { return kubernetesIngressPlan(cfg) }
	nginx := func(*config.KubernetesIngressNGINXProvider) providerPlan { return ingressNginxPlan(cfg) }
	services := func(*config.KubernetesServiceProvider) providerPlan { return m.loadBalancerPlan(cfg) }
	return slices.Concat(
		planIfSet(c.Docker, docker),
		planIfSet(c.Swarm, swarm),
		planIfSet(c.HTTP, m.httpDocumentPlan),
		planIfSet(c.Etcd, m.etcdPlan),
		planIfSet(c.Redis, m.redisPlan),
		planIfSet(c.ZooKeeper, m.zooKeeperPlan),
		m.consulPlans(cfg),
		consulCatalogPlans(cfg),
		nomadPlans(c.Nomad, needsLabel(cfg, "nomad")),
		planIfSet(c.ECS, ecs),
		planIfSet(c.KubernetesGateway, gateway),
		planIfSet(c.KubernetesIngress, ingress),
		planIfSet(c.KubernetesIngressNGINX, nginx),
		planIfSet(c.KubernetesCRD, kubernetesCRDPlan),
		planIfSet(c.KubernetesService, services),
	)
}

// needsLabel reports whether the provider with a key gives no router to an object without labels.
func needsLabel(cfg *config.Config, key string) bool {
	written, matters := cfg.UnlabeledRouters()[key]
	return matters && !written
}

func planIfSet[T any](section *T, build func(*T) providerPlan) []providerPlan {
	if section == nil {
		return nil
	}
	return []providerPlan{build(section)}
}

// findPlan returns the plan of the named provider, or nil.
func findPlan(plans []providerPlan, name string) *providerPlan {
	if i := slices.IndexFunc(plans, func(p providerPlan) bool { return p.name == name }); i >= 0 {
		return &plans[i]
	}
	return nil
}

// Manager runs the providers. Only the control goroutine may call its methods, unless a method says otherwise.
type Manager struct {
	control.Stateless // the successor reads the results from the file that Save writes
	Services          ServiceLink
	loop              *control.Loop
	log               *slog.Logger
	topology          *topology.Topology
	node              *node.Node
	host              Host
	stateDir          string         // empty if results are not saved
	first             *config.Config // the configuration at the start
	active            *config.Config // nil until the first configuration is active
	containers        *sharedContainers
	watchers          map[string]watcher // by provider name

	mu       sync.Mutex                  // serializes the writers of latest
	latest   atomic.Pointer[Results]     // nil until a provider has a result or an error
	shown    atomic.Pointer[Results]     // the latest results that need no further reload
	rejected atomic.Pointer[[]Rejection] // the objects that the active plan omits
	loggedAt map[string]time.Time        // when each logged rejection was last seen

	servers   serverUpdates
	applied   *Results // the results that the active plan was compiled from
	attempted *Results // the results that the last reload used; they differ from applied if it has failed
	compiling *Results // the results that the host is compiling; nil if there are none
	reloads   reloadBudget
	retry     reloadRetry
	timer     *time.Timer // calls merge; nil if no call is scheduled
	timerDue  time.Time
}

// Host applies the changes that need a reload, which are all changes except those of servers.
type Host interface {
	// ReloadProvided compiles the active configuration with new results in the background. It then calls done on the
	// control goroutine with a function that activates them, or with nil if another configuration has become active.
	ReloadProvided(results *Results, done func(apply func() error))
	// ReloadAfterUpgrade requests a reload in case the upgrade in progress fails.
	ReloadAfterUpgrade()
}

// New returns a manager that runs no provider until Await is called. first is the configuration at the start.
func New(loop *control.Loop, t *topology.Topology, n *node.Node, first *config.Config, stateDir string) *Manager {
	m := &Manager{
		loop: loop, log: loop.Log, topology: t, node: n, first: first, stateDir: stateDir,
		containers: newSharedContainers(), watchers: make(map[string]watcher), loggedAt: make(map[string]time.Time),
	}
	m.servers.held = make(map[string]hold)
	n.SetKnownSRV(m.Services.lookupSRV)
	n.SetLocalOnly(m.containers.isNodeLocal)
	n.Subscribe(node.Subscriber{Joined: m.retractContainers, Update: m.containers.notify})
	n.Subscribe(node.Subscriber{Joined: m.containers.joined})
	return m
}

// SetHost sets the host. Call it before Await.
func (m *Manager) SetHost(h Host) { m.host = h }

// Start implements control.Starter.
func (m *Manager) Start() { m.loop.Go(m.saveRegularly) }

// Latest returns the latest results, or nil. It is safe on any goroutine.
func (m *Manager) Latest() *Results { return m.latest.Load() }

// Pending implements control.Waiter.
func (m *Manager) Pending() (waiting []string) {
	for _, name := range m.PendingProviders() {
		waiting = append(waiting, "provider "+name+": waiting for its first result")
	}
	if self := m.node.Current(); self != nil && m.sharesContainers() &&
		(!m.containers.synced.Load() || m.compiling != nil) {
		waiting = append(waiting, self.WaitingFor("the containers")...)
	}
	return waiting
}

// PendingProviders returns the providers whose first result is not active yet.
func (m *Manager) PendingProviders() []string {
	if m.loop.Inherited { // the saved results are current
		return m.pending(time.Now(), 0)
	}
	return m.pending(time.Now(), StartupLimit)
}

// pending returns the providers whose first result is not active yet. A saved result is good enough once the provider
// has failed, or has run for longer than timeout.
func (m *Manager) pending(now time.Time, timeout time.Duration) (names []string) {
	for _, name := range control.SortedKeys(m.watchers) {
		latest, applied := m.Latest().of(name), m.attempted.of(name)
		switch {
		case applied.settled():
		case applied.usable() && now.Sub(m.watchers[name].since) >= timeout:
		case m.servers.served.of(name).settled() && sameObjects(latest.objects(), applied.objects()): // no reload is needed
		default:
			names = append(names, name)
		}
	}
	return names
}

// watcher is a running provider.
type watcher struct {
	config      any
	unreadyLast bool
	needsLabel  bool
	since       time.Time
	emitted     <-chan struct{} // closed after the first result or error
	stop        func()
}

// Await starts the providers and waits briefly for their first results. A result that comes later causes a reload.
func (m *Manager) Await(cfg *config.Config) {
	began, plans := time.Now(), m.plans(cfg)
	if len(plans) == 0 {
		return
	}
	m.restore(plans)
	if !m.loop.Inherited { // otherwise the saved results are current
		for _, name := range m.limitRestored(plans, time.Duration(cfg.Providers.SnapshotMaxAge), began) {
			m.log.Warn("the saved result of a provider is too old to be served; waiting for the provider",
				"provider", name)
		}
	}
	restored := m.Latest()
	for _, name := range m.updateWatchers(plans) {
		timeout := firstResultTimeout
		if saved := restored.of(name); saved.usable() && saved.withheld == nil {
			timeout = savedResultTimeout
		}
		if !closedBefore(m.watchers[name].emitted, began.Add(timeout)) {
			m.log.Warn("provider has not responded yet; starting without its result",
				"provider", name, "waited", timeout.String())
		}
	}
	time.AfterFunc(StartupLimit, m.loop.Wake) // readiness may then stop waiting
}

// closedBefore waits until c is closed or the deadline passes, and reports whether c is closed.
func closedBefore(c <-chan struct{}, deadline time.Time) bool {
	select {
	case <-c:
	case <-time.After(time.Until(deadline)):
	}
	select { // the first select picks at random if the deadline had already passed
	case <-c:
		return true
	default:
		return false
	}
}

// updateWatchers stops the providers that were removed or changed, and starts those that do not run.
func (m *Manager) updateWatchers(plans []providerPlan) (started []string) {
	for name, w := range m.watchers {
		p := findPlan(plans, name)
		if p == nil || p.unreadyLast != w.unreadyLast || p.needsLabel != w.needsLabel ||
			!reflect.DeepEqual(p.config, w.config) {
			w.stop()
			delete(m.watchers, name)
		}
	}
	m.retain(plans)
	for _, p := range plans {
		if _, running := m.watchers[p.name]; !running {
			m.watchers[p.name] = m.startWatcher(p)
			started = append(started, p.name)
		}
	}
	return started
}

// The delays before a provider that has panicked is started again.
const (
	minRestartDelay = 100 * time.Millisecond
	maxRestartDelay = 30 * time.Second
)

func (m *Manager) startWatcher(p providerPlan) watcher {
	ctx, cancel := context.WithCancel(m.loop.Context())
	emitted, ended := make(chan struct{}), make(chan struct{})
	m.loop.Go(func() {
		defer close(ended)
		m.run(ctx, p, sync.OnceFunc(func() { close(emitted) }))
	})
	return watcher{p.config, p.unreadyLast, p.needsLabel, time.Now(), emitted, func() { cancel(); <-ended }}
}

// run runs a provider until ctx ends, and restarts it after a panic. It calls emitted after each result or error.
func (m *Manager) run(ctx context.Context, p providerPlan, emitted func()) {
	log := m.log.With("provider", p.name, "endpoint", p.endpoint)
	for failures := 1; ; failures++ {
		began := time.Now()
		err := panics.Supervise(ctx, func(ctx context.Context) {
			p.watch(ctx, func(items []provider.Item, refused []provider.Refusal, err error) {
				if ctx.Err() != nil { // the result may be incomplete
					return
				}
				previous, _ := m.record(p, items, refused, err)
				switch wasFailing := previous != nil && previous.err != nil; {
				case err != nil && !wasFailing:
					log.Warn("cannot read provider; its last result stays in use", "error", err)
				case err == nil && wasFailing:
					log.Info("the provider can be read again")
				}
				emitted()
				m.loop.Send(ctx, m.merge)
			})
		})
		if err == nil {
			return
		}
		if time.Since(began) > maxRestartDelay {
			failures = 1
		}
		delay := backoff.Delay(failures, minRestartDelay, maxRestartDelay)
		log.Error("provider has crashed and is restarted; its last result stays in use",
			"error", err, "restart_in", delay.String(), panics.Stack(err))
		m.record(p, nil, nil, err)
		emitted()
		if !m.loop.Send(ctx, m.merge) || backoff.Sleep(ctx, delay) != nil {
			return
		}
	}
}
