package server

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
)

// How long the start waits for the first answers of providers, so that no request finds its router missing.
const (
	firstAnswer  = 5 * time.Second  // until it opens the entrypoints
	betterAnswer = time.Second      // the same if earlier answers are known
	lastAnswer   = 30 * time.Second // until weir is ready with a saved result, and tells systemd that it has started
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
func (s *Server) providerPlans(cfg *config.Config) (all []providerPlan) {
	p := cfg.Providers
	if p == nil {
		return nil
	}
	if p.Docker != nil {
		all = append(all, s.dockerPlan(p.Docker))
	}
	if p.Swarm != nil {
		all = append(all, swarmPlan(p.Swarm))
	}
	if p.HTTP != nil {
		all = append(all, s.httpDocumentPlan(p.HTTP))
	}
	if p.Etcd != nil {
		all = append(all, s.etcdPlan(p.Etcd))
	}
	if p.Redis != nil {
		all = append(all, s.redisPlan(p.Redis))
	}
	if p.ZooKeeper != nil {
		all = append(all, s.zooKeeperPlan(p.ZooKeeper))
	}
	if p.Consul != nil {
		all = append(all, s.consulPlans(p.Consul)...)
	}
	if p.ConsulCatalog != nil {
		all = append(all, consulCatalogPlans(p.ConsulCatalog)...)
	}
	if p.Nomad != nil {
		all = append(all, nomadPlans(p.Nomad)...)
	}
	if p.KubernetesGateway != nil {
		all = append(all, kubernetesGatewayPlan(cfg))
	}
	if p.KubernetesIngress != nil {
		all = append(all, kubernetesIngressPlan(p.KubernetesIngress))
	}
	if p.KubernetesCRD != nil {
		all = append(all, kubernetesCRDPlan(p.KubernetesCRD))
	}
	return all
}

// providers is the state of the providers. Only Run's goroutine uses it, but for the atomic values.
type providers struct {
	found   atomic.Pointer[found]      // newest answers; nil = none
	refused atomic.Pointer[[]omission] // what is left out of the configuration in force

	answering sync.Mutex                 // held while found is replaced
	watched   map[string]providerWatcher // by name of the provider

	served   *found    // whose servers are in use
	servedAt time.Time // since when
	flapping flapping
	reported map[string]time.Time // what is left out and in the log, and when that was last true
	applied  *found               // in force
	merging  bool
	overdue  bool // the start waits only for providers, and has done so for lastAnswer
	reloads  reloadBudget
	timer    *time.Timer // calls mergeProvided; nil = not needed
	due      time.Time   // when
}

// providerWatcher is a provider that runs. asked is closed when it has answered or failed once.
type providerWatcher struct {
	config any
	since  time.Time
	asked  <-chan struct{}
	stop   func()
}

// awaitProviders starts the providers and returns their first answers. It does not wait for long: those that come later cause a reload.
func (s *Server) awaitProviders(cfg *config.Config) *found {
	p, began := &s.providers, time.Now()
	plans := s.providerPlans(cfg)
	if len(plans) == 0 {
		return nil
	}
	s.restoreProviders(plans)
	if s.predecessor == nil { // otherwise the saved results are current
		for _, name := range p.limitRestored(plans, time.Duration(cfg.Providers.SnapshotMaxAge), began) {
			s.log.Warn("the saved result of a provider is too old to be served; waiting for the provider", "provider", name)
		}
	}
	before := p.found.Load()
	for _, name := range s.watchProviders(cfg) {
		limit := firstAnswer
		if saved := before.of(name); saved.usable() && saved.withheld == nil {
			limit = betterAnswer
		}
		if !closedBefore(p.watched[name].asked, began.Add(limit)) {
			s.log.Warn("a provider has not answered yet; what it knows is served when it does", "provider", name, "waited", limit.String())
		}
	}
	time.AfterFunc(lastAnswer, func() { s.do(s.lifetime, func() {}) }) // Run then looks whether it is ready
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
func (p *providers) pending(now time.Time, patience time.Duration) (names []string) {
	for _, name := range sortedKeys(p.watched) {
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
func (s *Server) watchProviders(cfg *config.Config) (started []string) {
	p, plans := &s.providers, s.providerPlans(cfg)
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
			s.startProvider(plan)
			started = append(started, plan.name)
		}
	}
	return started
}

func (s *Server) startProvider(plan providerPlan) {
	p := &s.providers
	ctx, cancel := context.WithCancel(s.lifetime)
	asked, ended := make(chan struct{}), make(chan struct{})
	if p.watched == nil {
		p.watched = make(map[string]providerWatcher)
	}
	p.watched[plan.name] = providerWatcher{plan.config, time.Now(), asked, func() { cancel(); <-ended }}
	s.background.Go(func() {
		defer close(ended)
		var first sync.Once
		plan.watch(ctx, func(items []provider.Item, refused []provider.Refusal, err error) {
			s.logProvider(p.answered(plan, items, refused, err))
			first.Do(func() { close(asked) })
			s.do(ctx, s.mergeProvided)
		})
	})
}

// logProvider logs when a provider begins or stops failing.
func (s *Server) logProvider(last, now *providerAnswer) {
	failed := last != nil && last.err != nil
	log := s.log.With("provider", now.provider, "endpoint", now.endpoint)
	switch {
	case now.err != nil && !failed:
		log.Warn("a provider cannot be read; what it has found stays in use", "error", now.err)
	case now.err == nil && failed:
		log.Info("the provider can be read again")
	}
}

// compileProvided compiles a configuration together with what providers have found. Of that, objects with a problem are left out, and returned.
func compileProvided(cfg *config.Config, objects []*config.Provided, compile func(*config.Config) (*plan, error)) (p *plan, refused []omission, err error) {
	all := make([]config.Provided, len(objects))
	for i, o := range objects {
		all[i] = *o
	}
	reconcileKubernetes(all)
	merged, wrong := cfg.WithChecked(all, func(merged *config.Config) (err error) {
		p, err = compile(merged)
		return err
	})
	for _, problem := range wrong {
		refused = append(refused, omission{providerOf(problem.Path), problem})
	}
	if merged == cfg {
		p, err = compile(cfg)
	}
	return p, refused, err
}

// providerOf returns the provider of the object that a path is in, such as http.routers.shop@docker.rule; empty = the files.
func providerOf(path string) string {
	_, rest, _ := strings.Cut(path, "@")
	if end := strings.IndexAny(rest, ".["); end >= 0 {
		return rest[:end]
	}
	return rest
}
