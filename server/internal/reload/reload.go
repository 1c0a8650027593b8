// Package reload loads, tries, activates and records configurations.
package reload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/providers"
	"github.com/weirlb/weir/server/internal/status"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/server/internal/topology"
)

// messageReloaded tells replaced processes that their configuration is outdated.
const messageReloaded = "reloaded"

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
	Watch       bool                           // reload when the files change
	Middlewares map[string]plan.MiddlewareFactory
	Baseline    time.Duration // how long outcomes are counted before a trial; zero means the default
}

// Reloader loads, tries, activates and records configurations. Only the control goroutine may call its methods, unless a
// method says otherwise.
type Reloader struct {
	control.Stateless // the successor loads the files and the history itself
	loop              *control.Loop
	log               *slog.Logger
	topology          *topology.Topology
	options           Options
	custom            *plan.CustomMiddlewares
	loadCount         atomic.Uint64          // loads begun so far
	tryFiles          func(*Candidate) error // see OnTrial
	startOptions      plan.Start             // the settings that need a restart, as they were at the start

	current    *config.Config // in force
	hash       string         // of current
	generation uint64
	succeeded  uint64
	failed     uint64
	last       admin.LastReload

	number  uint64       // of the newest load that was handled
	missed  bool         // files have changed during an upgrade
	running bool         // a load is in progress
	again   bool         // load again after it
	confirm bool         // somebody who waits for that has confirmed that it may take away much
	waiting []chan error // reply channels of the load in progress
	queued  []chan error // reply channels of the load after it
}

// New returns a reloader without an active configuration.
func New(o Options) *Reloader {
	r := &Reloader{loop: o.Loop, log: o.Loop.Log, topology: o.Topology, options: o, custom: &plan.CustomMiddlewares{Factories: o.Middlewares}}
	o.Providers.SetHost(r)
	o.Node.Subscribe(node.Subscriber{Joined: r.publishConfigSum})
	o.Loop.Relay.Handle(messageReloaded, func(func(any) error) { o.Topology.CloseOutdated() })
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
	first := &Candidate{Origin: "start", custom: r.custom, found: r.options.Providers.Await(cfg), Config: cfg}
	err := first.prepare(r.options.History)
	if err != nil && first.ignored != nil {
		return nil, fmt.Errorf("load the configuration of the %s at %s: %w\nweir does not fall back to the configuration files, which may restrict less: fix the cause, or change the files to start with them",
			first.ignored.Since.Origin, first.ignored.Since.At.Format(time.RFC3339), err)
	}
	return first, err
}

// ActivateFirst records that the topology runs the result of LoadFirst, and starts to watch the files.
func (r *Reloader) ActivateFirst(first *Candidate) {
	r.startOptions = first.Plan.Start
	r.activated(*first, plan.Changes{})
	r.watch(r.loop.Context(), first.files)
}

// activated records that the topology runs a configuration.
func (r *Reloader) activated(l Candidate, c plan.Changes) {
	r.last = admin.LastReload{At: time.Now(), OK: true}
	r.generation++
	r.current, r.hash = l.Config, l.Hash
	r.remember(l, c)
	r.topology.SetConfigState(r.state())
	r.options.Providers.SetActive(l.Config, l.found, l.refused)
	r.options.Node.Reevaluate()
	r.publishConfigSum()
	r.publish()
}

// remember adds a configuration to the history, unless it may be rolled back soon.
func (r *Reloader) remember(l Candidate, c plan.Changes) {
	if l.trial {
		return
	}
	h, node := r.options.History, r.options.Node.Current()
	h.Record(history.Entry{
		Record: admin.ConfigRecord{
			At: time.Now(), Hash: l.Hash, Origin: l.Origin, By: l.By, Added: len(c.Added), Changed: len(c.Changed), Removed: len(c.Removed),
		},
		Snapshot: history.Snapshot{Texts: l.Config.Texts(), Addresses: l.Addresses}, Files: l.files, Ignored: l.ignored, Revision: l.Revision,
	}, history.PeerRevisions(node))
	r.loop.Go(h.Save)
	h.PublishRevision(node)
}

// publishConfigSum tells the other nodes which configuration is active.
func (r *Reloader) publishConfigSum() {
	node := r.options.Node.Current()
	if node == nil || r.current == nil {
		return
	}
	if err := node.SetConfig(history.ClusterSum(r.current), r.generation); err != nil {
		r.log.Error("cluster: cannot publish configuration hash", "error", err)
	}
	r.options.History.PublishRevision(node)
}

func (r *Reloader) state() topology.ConfigState {
	return topology.ConfigState{
		Generation: r.generation, Hash: r.hash, Dump: r.current.DumpHidden,
		Reloads: admin.Reloads{Succeeded: r.succeeded, Failed: r.failed, Last: r.last, IgnoredFiles: r.options.History.IgnoredText()},
	}
}

// publish makes the state of reloads visible to other goroutines.
func (r *Reloader) publish() {
	r.topology.SetConfigState(r.state())
	r.topology.Publish()
}

// ReloadProvided implements providers.Host.
func (r *Reloader) ReloadProvided(results *providers.Results, done func(apply func())) {
	l := Candidate{Origin: "provider", custom: r.custom, Config: r.current, found: results, Confirmed: true, trial: true}
	r.loop.Go(func() {
		l.err = l.compile()
		r.loop.Call(func() {
			if l.Config != r.current {
				done(nil)
				return
			}
			l.number = r.number
			done(func() { _ = r.applyLoad(l) }) // the error is in the log
		})
	})
}

// ReloadAfterUpgrade implements providers.Host.
func (r *Reloader) ReloadAfterUpgrade() { r.missed = true }

// Reconcile implements control.Reconciler. After a failed upgrade, it applies the changes that came in the meantime.
func (r *Reloader) Reconcile(time.Time) (next time.Time) {
	if r.missed && !r.loop.Phase().HandingOver() {
		r.missed = false
		r.Request("file change during an upgrade", false, nil)
	}
	return next
}

// errNoLoad is the error of reloads without Options.Load.
var errNoLoad = errors.New("reload is not available: configuration is not from files")

// Reload is Reload with options.
func (r *Reloader) Reload(ctx context.Context, o admin.ReloadOptions) error {
	reply := make(chan error, 1)
	if !r.loop.Do(ctx, func() { r.Request("admin", o.Confirmed, reply) }) {
		return control.ErrStopping
	}
	select {
	case err := <-reply:
		return err
	case <-r.loop.Context().Done():
		return control.ErrStopping
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Request starts a load on another goroutine; handleLoad gets its result. reply may be nil; otherwise it needs capacity 1 and
// receives the outcome. confirmed says that the configuration may take away most of what runs.
func (r *Reloader) Request(origin string, confirmed bool, reply chan error) {
	switch {
	case r.options.Load == nil:
		replyAll([]chan error{reply}, errNoLoad)
		return
	case r.loop.Phase().Ending():
		replyAll([]chan error{reply}, control.ErrStopping)
		return
	case r.loop.Phase().HandingOver():
		replyAll([]chan error{reply}, control.ErrUpgrading)
		return
	case r.running:
		// The load in progress may have read older files.
		r.again, r.confirm = true, r.confirm || confirmed
		r.queued = append(r.queued, reply)
		return
	}
	r.running = true
	r.waiting = append(r.waiting, reply)
	r.options.Systemd.NotifyReloading()
	r.loop.Go(func() {
		result := r.load(origin, confirmed, r.options.Load)
		r.loop.Call(func() { r.handleLoad(result) })
	})
}

func replyAll(replies []chan error, err error) {
	for _, reply := range replies {
		if reply != nil {
			reply <- err
		}
	}
}

// handleLoad applies the result of a load and answers those who asked for it.
func (r *Reloader) handleLoad(l Candidate) {
	if r.needsTrial(&l) {
		r.loop.Go(func() {
			err := r.tryFiles(&l)
			r.loop.Call(func() { r.endLoad(l, err) })
		})
		return
	}
	r.endLoad(l, r.applyLoad(l))
}

// endLoad answers those who asked for a load.
func (r *Reloader) endLoad(l Candidate, err error) {
	if l.watched {
		return
	}
	if err == nil && l.ignored != nil {
		err = errors.New(l.ignored.String())
	}
	waiting := r.waiting
	r.running, r.waiting = false, nil
	r.options.Systemd.NotifyReady()
	replyAll(waiting, err)
	if r.again {
		queued, confirmed := r.queued, r.confirm
		r.again, r.queued, r.confirm = false, nil, false
		r.Request(l.Origin, confirmed, nil)
		r.waiting = append(r.waiting, queued...)
	}
}

// applyLoad puts a loaded configuration in force. If that fails, the previous one stays in force.
func (r *Reloader) applyLoad(l Candidate) error {
	if l.number < r.number || r.loop.Phase().Ending() {
		return nil // superseded by a later load
	}
	if r.loop.Phase().HandingOver() { // both processes would open the same new entrypoints
		r.missed = true
		return control.ErrUpgrading
	}
	r.number = l.number
	if l.err == nil && l.watched && l.Hash == r.hash && len(plan.Diff(r.topology.Plan(), l.Plan)) == 0 {
		r.remember(l, plan.Changes{})
		r.publish()
		r.markUnchanged(l.Origin)
		return nil // already applied by a requested reload, or a mistake was reverted
	}
	if l.err != nil && l.watched && r.last.Error == l.err.Error() {
		return l.err // reported already
	}
	before := r.topology.Plan()
	err := l.err
	if err == nil {
		err = r.CheckRemovalFrom(before, &l)
	}
	if err == nil {
		_, err = r.topology.Apply(l.Plan, time.Now())
	}
	if err != nil {
		r.noteFailure(l.Origin, err)
		return err
	}
	r.succeeded++
	c := plan.ChangesOf(before, l.Plan)
	r.activated(l, c)
	r.logReload(l.Origin, c)

	r.loop.Relay.Send(messageReloaded, nil)
	return nil
}

// noteFailure records and logs that a configuration was not applied.
func (r *Reloader) noteFailure(origin string, err error) {
	r.failed++
	r.last = admin.LastReload{At: time.Now(), Error: err.Error()}
	r.publish()
	r.logFailure(origin, err)
}

// markUnchanged clears the error of the last reload after the files were reverted to what is in force.
func (r *Reloader) markUnchanged(origin string) {
	if r.last.OK {
		return
	}
	r.last = admin.LastReload{At: time.Now(), OK: true}
	r.publish()
	r.log.Info("configuration files are again what is in force", "origin", origin, "generation", r.generation)
}

// logFailure logs each configuration problem on a line of its own.
func (r *Reloader) logFailure(origin string, err error) {
	r.loop.Events.Warning(admin.Event{Kind: "reload-failed", Text: "reload failed; the current configuration stays: " + err.Error()})
	var problems config.Problems
	if errors.As(err, &problems) {
		for _, p := range problems {
			r.log.Error("configuration problem", "error", p)
		}
		err = fmt.Errorf("%d problems", len(problems))
	}
	r.log.Error("reload failed; keeping the current configuration", "origin", origin, "error", err, "generation", r.generation)
}

func (r *Reloader) logReload(origin string, c plan.Changes) {
	r.loop.Events.Info(admin.Event{Kind: "reload", Text: fmt.Sprintf("configuration reloaded, generation %d: %d added, %d changed, %d removed",
		r.generation, len(c.Added), len(c.Changed), len(c.Removed))})
	r.log.Info("configuration reloaded", "origin", origin, "generation", r.generation, "config", r.hash[:12],
		"added", c.Added, "changed", c.Changed, "removed", c.Removed)
	if keys := restartKeys(r.startOptions, r.topology.Plan().Start); len(keys) > 0 {
		r.log.Warn("some changes need a restart", "keys", keys)
	}
}

// restartKeys returns the configuration keys whose change needs a restart.
func restartKeys(started, now plan.Start) []string {
	var keys []string
	if started.Admin != now.Admin {
		keys = append(keys, "admin.address")
	}
	if started.Loops != now.Loops {
		keys = append(keys, "engine.loops")
	}
	if started.MaxConnections != now.MaxConnections {
		keys = append(keys, "engine.maxConnections")
	}
	if !control.Same(started.Cluster, now.Cluster) {
		keys = append(keys, "cluster")
	}
	return keys
}

// ConfigJSON returns the configuration in force, defaults included.
func (r *Reloader) ConfigJSON(context.Context) ([]byte, error) {
	v := r.topology.View()
	if v.Config.Dump == nil {
		return nil, fmt.Errorf("no configuration is in force yet")
	}
	text, err := v.Config.Dump()
	if err != nil {
		return nil, err
	}
	var effective map[string]any
	if err := yaml.Unmarshal(text, &effective); err != nil {
		return nil, fmt.Errorf("read back the configuration: %w", err)
	}
	return json.MarshalIndent(effective, "", "  ")
}

// Current returns the configuration in force.
func (r *Reloader) Current() (cfg *config.Config) {
	r.loop.Call(func() { cfg = r.current })
	return cfg
}
