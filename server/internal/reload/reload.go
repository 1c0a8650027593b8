// Package reload loads, tries, activates and records configurations.
package reload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/providers"
	"github.com/weirlb/weir/server/internal/status"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/server/internal/topology"
)

// messageReloaded notifies replaced processes that their configuration is outdated.
const messageReloaded = "reloaded"

// originProvider is the origin of the reloads that providers cause.
const originProvider = "provider"

// Options connect a reloader to the rest of the server.
type Options struct {
	Loop      *control.Loop
	Topology  *topology.Topology
	Node      *node.Node
	Providers *providers.Manager
	Status    *status.Reader
	Systemd   *system.Systemd
	History   *history.History

	Load        func() (*config.Config, error) // reads the files; nil if reloads are not available
	CheckHost   func(*config.Config) error     // refuses a configuration that this process cannot run; may be nil
	BeforeApply func(*plan.Plan)               // may be nil
	Watch       bool                           // reload when the files change
	Middlewares map[string]plan.MiddlewareFactory
	Baseline    time.Duration // how long outcomes are counted before a trial; zero means the default
}

// Reloader loads, tries, activates and records configurations. Only the control goroutine may call its methods, unless
// a method says otherwise.
type Reloader struct {
	control.Stateless // the successor loads the files and the history itself
	loop              *control.Loop
	log               *slog.Logger
	topology          *topology.Topology
	options           Options
	custom            *plan.CustomMiddlewares
	keyPairs          plan.KeyPairs
	loadCount         atomic.Uint64          // how many loads have begun
	largeLoad         sync.Mutex             // see lockIfLarge
	activation        sync.Mutex             // held by the goroutine that waits for apply; see catchUpAndDo
	tryFiles          func(*Candidate) error // see OnTrial
	startOptions      plan.Start             // the settings that need a restart, as they were at the start

	active      *config.Config
	hash        string                 // of the active configuration
	compiled    *providers.Compilation // of the active configuration
	defaultsSum func() uint64          // returns the history.DefaultsSum of the active configuration
	clusterSum  func() uint64          // returns the history.ClusterSum of the active configuration
	unreported  unreported
	gc          gcPacer
	generation  uint64
	reloads     admin.Reloads

	newest    uint64 // the highest Candidate.number that was handled
	postponed bool   // the files or the providers have changed during an upgrade
	loading   bool   // a requested load is in progress

	waiting       []chan error // the reply channels of the load in progress; an element may be nil
	queued        []chan error // the reply channels of requests that came during that load; an element may be nil
	confirmQueued bool         // one of the queued requests is confirmed
}

// New returns a reloader without an active configuration.
func New(o Options) *Reloader {
	r := &Reloader{loop: o.Loop, log: o.Loop.Log, topology: o.Topology, options: o}
	r.custom = &plan.CustomMiddlewares{Factories: o.Middlewares}
	o.Providers.SetHost(r)
	o.Node.Subscribe(node.Subscriber{Joined: r.publishToCluster})
	o.Loop.Relay.Handle(messageReloaded, func(func(any) error) { o.Topology.CloseIdleHTTP() })
	return r
}

// OnTrial sets the function that takes over changed files if they ask for a trial. It runs on a background goroutine.
func (r *Reloader) OnTrial(try func(*Candidate) error) { r.tryFiles = try }

// History returns the history of configurations. It is safe on any goroutine.
func (r *Reloader) History() *history.History { return r.options.History }

// LoadFirst starts the providers and compiles the configuration that the process starts with.
func (r *Reloader) LoadFirst(cfg *config.Config) (*Candidate, error) {
	if err := r.options.History.CheckLostOverride(cfg); err != nil {
		return nil, err
	}
	r.options.Providers.Await(cfg)
	first := &Candidate{Origin: "start", files: cfg}
	err := r.compileFiles(first)
	r.options.Providers.Prepare(first.results)
	if _, crashed := errors.AsType[*panics.Error](err); crashed {
		r.log.Error("cannot compile the configuration", "error", err, panics.Stack(err))
	}
	if err != nil && first.ignored != nil {
		return nil, fmt.Errorf("load the configuration of the %s at %s: %w\nweir does not fall back to the "+
			"configuration files, which may restrict less: fix the cause, or change the files to start with them",
			first.ignored.Since.Origin, first.ignored.Since.At.Format(time.RFC3339), err)
	}
	return first, err
}

// FormerPlan returns a function that compiles the last configuration of the previous process. Its result is nil if that
// configuration is unknown or unchanged. Call FormerPlan before ActivateFirst.
func (r *Reloader) FormerPlan(first *Candidate) func() *plan.Plan {
	last, _ := r.options.History.Active()
	return func() *plan.Plan {
		if len(last.Snapshot.Texts) == 0 || last.Hash == first.Hash {
			return nil
		}
		cfg, err := last.Snapshot.Config(first.files)
		former := &Candidate{Config: cfg, Hash: last.Hash, results: first.results}
		if err == nil {
			err = r.compile(former)
		}
		if err != nil {
			r.log.Warn("cannot load the previous configuration; repeat the drains and weights of renamed services",
				"error", err)
		}
		return former.Plan
	}
}

// ActivateFirst records that the topology runs the result of LoadFirst, and starts to watch the files.
func (r *Reloader) ActivateFirst(first *Candidate) {
	r.startOptions = first.Plan.Start
	r.setActive(first, plan.Changes{})
	r.publishToCluster()
	if r.options.Watch && r.options.Load != nil {
		r.loop.Go(func() { r.watch(r.loop.Context(), first.files) })
	}
}

// setActive records that the topology runs a candidate.
func (r *Reloader) setActive(c *Candidate, changes plan.Changes) {
	r.reloads.Last = admin.LastReload{At: time.Now(), OK: true}
	r.generation++
	if cfg := c.Config; cfg != r.active {
		r.keyPairs.Retain(cfg)
		r.defaultsSum = sync.OnceValue(func() uint64 { return history.DefaultsSum(cfg) })
		r.clusterSum = sync.OnceValue(func() uint64 {
			if h := r.options.History; cfg == h.LocalFiles() && cfg.Cluster != nil {
				return h.Revision().Files
			}
			return history.ClusterSum(cfg)
		})
	}
	r.active = c.Config
	r.hash = c.Hash
	r.compiled = c.compiled
	r.addToHistory(c, changes)
	r.topology.SetConfigState(r.state()) // the next two calls may publish a view
	r.options.Providers.SetActive(c.Config, c.results, c.compiled.Rejected)
	r.options.Node.Reevaluate()
	r.publish()
}

// SaveHistory writes the history in the background.
func (r *Reloader) SaveHistory() { r.loop.Go(r.options.History.Save) }

func (r *Reloader) addToHistory(c *Candidate, changes plan.Changes) {
	if c.transient {
		return
	}
	h, self := r.options.History, r.options.Node.Current()
	h.Record(history.Entry{
		Record: admin.ConfigRecord{
			At: time.Now(), Hash: c.Hash, Origin: c.Origin, By: c.By,
			Added: len(changes.Added), Changed: len(changes.Changed), Removed: len(changes.Removed),
		},
		Snapshot: c.Snapshot(), Files: c.files, Ignored: c.ignored, Revision: c.Revision,
	}, history.PeerRevisions(self))
	r.SaveHistory()
	h.PublishRevision(self)
}

// Snapshot returns the candidate in the form that is stored and sent to other nodes.
func (c *Candidate) Snapshot() history.Snapshot {
	return history.Snapshot{Texts: c.Config.Texts(), Addresses: c.Addresses}
}

// publishToCluster publishes the checksum and revision of the active configuration to the other nodes.
func (r *Reloader) publishToCluster() {
	self := r.options.Node.Current()
	if self == nil || r.active == nil {
		return
	}
	if err := self.SetConfig(r.clusterSum(), r.generation); err != nil {
		r.log.Error("cluster: cannot publish configuration hash", "error", err)
	}
	self.PublishDefaults(r.defaultsSum())
	r.options.History.PublishRevision(self)
}

func (r *Reloader) state() topology.ConfigState {
	r.reloads.IgnoredFiles = r.options.History.IgnoredReason()
	return topology.ConfigState{Generation: r.generation, Hash: r.hash, Hidden: r.active.Hidden(), Reloads: r.reloads}
}

// publish makes the state of reloads visible to other goroutines.
func (r *Reloader) publish() {
	r.topology.SetConfigState(r.state())
	r.topology.Publish()
}

// activeCandidate returns the active configuration as a candidate that is not added to the history.
func (r *Reloader) activeCandidate(origin string) *Candidate {
	return &Candidate{
		Origin: origin, Confirmed: true, transient: true, Config: r.active, Plan: r.topology.Plan(), Hash: r.hash,
		results: r.options.Providers.ActiveResults(), compiled: r.compiled,
	}
}

// ReloadProvided implements providers.Host.
func (r *Reloader) ReloadProvided(results *providers.Results, done func(apply func() error)) {
	c := r.activeCandidate(originProvider)
	c.results = results
	r.loop.Go(func() {
		c.err = r.compile(c)
		r.activation.Lock()
		defer r.activation.Unlock()
		r.loop.Call(func() {
			if c.Config != r.active || results.Precedes(r.options.Providers.ActiveResults()) {
				done(nil)
				return
			}
			c.number = r.newest
			done(func() error { return r.apply(c) }) // apply logs the error
		})
	})
}

// ReloadAfterUpgrade implements providers.Host.
func (r *Reloader) ReloadAfterUpgrade() { r.postponed = true }

// Reconcile implements control.Reconciler. After a failed upgrade, it applies the changes that came in the meantime.
func (r *Reloader) Reconcile(now time.Time) (next time.Time) {
	if r.postponed && !r.loop.Phase().HandingOver() {
		r.postponed = false
		r.Request("file change during an upgrade", false, nil)
	}
	return control.Earlier(r.reportProvided(now), r.releaseMemory(now))
}

// Reload loads the files again, and waits for the outcome. Any goroutine except the control goroutine may call it.
func (r *Reloader) Reload(ctx context.Context, o admin.ReloadOptions) error {
	reply := make(chan error, 1)
	if !r.loop.Do(ctx, func() { r.Request("admin", o.Confirmed, reply) }) {
		return control.ErrStopping
	}
	select {
	case err := <-reply:
		r.loop.Settle(ctx)
		return cmp.Or(err, ctx.Err())
	case <-r.loop.Context().Done():
		return control.ErrStopping
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Request loads the files in the background and then applies them. confirmed allows the configuration to remove most
// routers or servers. reply receives the outcome; it needs a capacity of 1, and may be nil.
func (r *Reloader) Request(origin string, confirmed bool, reply chan error) {
	switch phase := r.loop.Phase(); {
	case r.options.Load == nil:
		replyAll(errNoFiles, reply)
	case phase.Ending():
		replyAll(control.ErrStopping, reply)
	case phase.HandingOver():
		replyAll(control.ErrUpgrading, reply)
	case r.loading: // that load may have read older files, so another one must follow
		r.queued, r.confirmQueued = append(r.queued, reply), r.confirmQueued || confirmed
	default:
		r.loading, r.waiting = true, append(r.waiting, reply)
		r.options.Systemd.NotifyReloading()
		r.loop.Go(func() {
			defer r.lockIfLarge()()
			c := r.load(origin, confirmed)
			r.catchUpAndDo(r.loop.Context(), c, func() { r.handleLoad(c) })
		})
	}
}

func replyAll(err error, replies ...chan error) {
	for _, reply := range replies {
		if reply != nil {
			reply <- err
		}
	}
}

// handleLoad applies loaded files, after a trial if they ask for one.
func (r *Reloader) handleLoad(c *Candidate) {
	phase := r.loop.Phase()
	if c.err != nil || c.ignored != nil || c.Confirmed || c.Config.Rollout.Trial <= 0 || c.Hash == r.hash ||
		phase.Stopping() || phase.HandingOver() {
		r.finishLoad(c, r.apply(c))
		return
	}
	r.loop.Go(func() {
		err := r.tryFiles(c)
		r.loop.Call(func() { r.finishLoad(c, err) })
	})
}

// finishLoad replies to the requests for a load, and starts the next load if more requests are queued.
func (r *Reloader) finishLoad(c *Candidate, err error) {
	if c.watched {
		return
	}
	if err == nil && c.ignored != nil {
		err = errors.New(c.ignored.String())
	}
	r.options.Systemd.NotifyReady()
	replyAll(err, r.waiting...)
	r.loading, r.waiting = false, nil
	queued, confirmed := r.queued, r.confirmQueued
	r.queued, r.confirmQueued = nil, false
	for i, reply := range queued {
		if i > 0 && r.loading { // the requests share one load
			r.waiting = append(r.waiting, reply)
		} else {
			r.Request(c.Origin, confirmed, reply)
		}
	}
}

// isActive reports whether activating a candidate would change nothing, not even the reported problems.
func (r *Reloader) isActive(c *Candidate) bool {
	if c.err != nil || c.Hash != r.hash {
		return false
	}
	active := r.topology.Plan()
	sameWarnings := len(c.Plan.WarningsSince(active)) == 0 && len(active.WarningsSince(c.Plan)) == 0
	return sameWarnings && slices.Equal(active.Missing, c.Plan.Missing) && len(plan.Diff(active, c.Plan)) == 0
}

// apply activates a candidate. If that fails, the previous configuration stays active.
func (r *Reloader) apply(c *Candidate) error {
	switch overtaken := c.number < r.newest; {
	case overtaken && r.reloads.Last.Error != "":
		return errors.New(r.reloads.Last.Error) // the later load has failed, so the files are not active
	case (overtaken && (c.watched || !r.isActive(c))) || r.loop.Phase().Ending():
		return nil
	}
	if r.loop.Phase().HandingOver() { // both processes would open the same new entrypoints
		r.postponed = true
		return control.ErrUpgrading
	}
	r.newest = max(r.newest, c.number)
	before, err := r.topology.Plan(), c.err
	if c.watched && r.isActive(c) {
		// A requested reload has already applied these files, or an invalid change was reverted.
		r.addToHistory(c, plan.Changes{})
		r.publish()
		if !r.reloads.Last.OK {
			r.reloads.Last = admin.LastReload{At: time.Now(), OK: true}
			r.publish()
			r.log.Info("configuration files match the active configuration again",
				"origin", c.Origin, "generation", r.generation)
		}
		return nil
	}
	if err != nil && c.watched && r.reloads.Last.Error == err.Error() {
		return err // already logged
	}
	if err == nil {
		err = r.CheckRemovalFrom(before, c)
	}
	if err == nil && r.options.BeforeApply != nil {
		r.options.BeforeApply(c.Plan)
	}
	if err == nil {
		r.options.Providers.Prepare(c.results)
		_, err = r.topology.Apply(c.Plan, time.Now())
	}
	if err != nil {
		r.recordFailure(c.Origin, err)
		return err
	}
	r.reloads.Succeeded++
	if _, patched := c.Plan.PatchScope(before); !patched && isLarge(c.Plan) {
		defer func() { r.gc.schedule(time.Now()) }()
	}
	changes := plan.ChangesOf(before, c.Plan)
	if c.Origin != originProvider {
		r.flushProvided(time.Now())
		r.setActive(c, changes)
		r.report(c.Origin, summary{reloads: 1, changes: changes, declined: c.declined})
		return nil
	}
	r.setActive(c, changes)
	r.unreported.add(changes, c.declined)
	r.reportProvided(time.Now())
	return nil
}

// recordFailure counts a failed reload, and logs each configuration problem on a line of its own.
func (r *Reloader) recordFailure(origin string, err error) {
	r.reloads.Failed++
	r.reloads.Last = admin.LastReload{At: time.Now(), Error: err.Error()}
	r.publish()
	text := "reload failed; the current configuration stays: " + err.Error()
	r.loop.Events.Warning(admin.Event{Kind: "reload-failed", Text: text})
	var problems config.Problems
	if errors.As(err, &problems) {
		for _, p := range problems {
			r.log.Error("configuration problem", "error", p)
		}
		err = fmt.Errorf("%d problems", len(problems))
		if len(problems) == 1 {
			err = errors.New("1 problem")
		}
	}
	r.log.Error("reload failed; keeping the current configuration", "origin", origin, "error", err,
		"generation", r.generation, panics.Stack(err))
}

// restartKeys returns the changed configuration keys that take effect only after a restart.
func restartKeys(started, now plan.Start) (keys []string) {
	if started.Admin != now.Admin {
		keys = append(keys, "admin.address")
	}
	if started.Loops != now.Loops {
		keys = append(keys, "engine.loops")
	}
	if started.MaxConnections != now.MaxConnections {
		keys = append(keys, "engine.maxConnections")
	}
	if started.MaxMemory != now.MaxMemory {
		keys = append(keys, "engine.maxMemoryBytes")
	}
	if !control.Equal(started.Cluster, now.Cluster) {
		keys = append(keys, "cluster")
	}
	return keys
}

// Active returns the active configuration, or nil if the loop is closed. The control goroutine must not call it.
func (r *Reloader) Active() (cfg *config.Config) {
	r.loop.Call(func() { cfg = r.active })
	return cfg
}
