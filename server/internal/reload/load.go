package reload

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/providers"
)

var (
	errStarting = errors.New("weir is starting")
	errNoFiles  = errors.New("reload is not available: configuration is not from files")
)

// Candidate is a configuration that was loaded and compiled, but is not active yet.
type Candidate struct {
	Config    *config.Config
	Plan      *plan.Plan        // compiled from Config and the results of the providers
	Hash      string            // of Config
	Addresses map[string]string // see history.Snapshot
	Revision  *history.Revision // set by a rollout; nil if the change concerns only this node

	Origin     string // what has caused the load, for the log and the history
	By         string // the operator who has requested it
	Confirmed  bool   // it may remove most routers or servers
	IsRollback bool   // the active configuration is to be marked as rolled back

	number    uint64 // loads that began later have higher numbers
	watched   bool   // a file change has caused the load, so nobody waits for the outcome
	transient bool   // it is not added to the history, because it is on trial or is there already
	err       error  // why loading or compiling has failed
	declined  error  // why a provider's change could not be patched into the plan; may be nil

	results  *providers.Results     // nil if there are none
	compiled *providers.Compilation // of Config and results; it has Plan
	files    *config.Config         // as loaded from this node's files; nil if Config comes from elsewhere
	ignored  *history.IgnoredFiles  // set if Config overrides the files
}

// load loads and compiles this node's files. It is safe on any goroutine.
func (r *Reloader) load(origin string, confirmed bool) *Candidate {
	c := &Candidate{number: r.loadCount.Add(1), Origin: origin, Confirmed: confirmed}
	if c.files, c.err = r.loadFiles(); c.err == nil {
		c.err = r.compileFiles(c)
	}
	return c
}

// loadFiles loads this node's files. A panic becomes an error.
func (r *Reloader) loadFiles() (cfg *config.Config, err error) {
	defer r.paceGC()()
	err = panics.Catch(func() (err error) {
		cfg, err = r.options.Load()
		return err
	})
	return cfg, err
}

// lockIfLarge waits until no other reload of a large configuration is in progress. A changed file and a request often
// come together, and would otherwise need memory for a third configuration. The control goroutine must not call it.
func (r *Reloader) lockIfLarge() (unlock func()) {
	if !isLarge(r.topology.View().Plan) {
		return func() {}
	}
	r.largeLoad.Lock()
	return r.largeLoad.Unlock
}

// loadSnapshot is like loadFiles for a snapshot, which takes the node-specific sections from own.
func loadSnapshot(s history.Snapshot, own *config.Config) (cfg *config.Config, err error) {
	err = panics.Catch(func() (err error) {
		cfg, err = s.Config(own)
		return err
	})
	return cfg, err
}

// compileFiles compiles c.files, or the configuration with which an operator has overridden these files.
func (r *Reloader) compileFiles(c *Candidate) (err error) {
	defer r.paceGC()()
	c.Config, c.results = c.files, r.options.Providers.Latest()
	if ignored, snapshot := r.options.History.OverrideOf(c.files); ignored != nil && !c.Confirmed {
		c.ignored = ignored
		if c.Config, err = loadSnapshot(snapshot, c.files); err != nil {
			return err
		}
	}
	return r.compile(c)
}

// compile compiles c.Config with c.results. If c was compiled before with other results, it compiles only the change
// where possible. It retries without the invalid parts if the configuration allows that. A panic becomes an error.
func (r *Reloader) compile(c *Candidate) error {
	return panics.Catch(func() (err error) {
		if check := r.options.CheckHost; check != nil && c.compiled == nil {
			if err := check(c.Config); err != nil {
				return err
			}
		}
		if c.Hash == "" {
			c.Hash = history.Hash(c.Config)
		}
		if c.Config.Providers == nil {
			c.results = nil
		}
		if c.compiled != nil {
			updated, err := c.compiled.Update(c.results.Objects(), r.compilePlan)
			if err == nil {
				c.compiled, c.Plan = updated, updated.Plan
				return nil
			}
			c.declined = err
		}
		for cfg, retry := c.Config, true; retry; cfg, retry = cfg.Without(err) {
			if c.compiled, err = providers.Compile(cfg, c.results.Objects(), r.compilePlan); err == nil {
				c.Plan = c.compiled.Plan
				break
			}
		}
		return err
	})
}

// catchUpAndDo calls activate on the control goroutine, like control.Loop.Do.
//
// If a provider's reload has overtaken the candidate, catchUpAndDo first compiles the candidate again. Routes would
// otherwise return to an earlier state for a moment, whose servers may have stopped. Compiling can take seconds, so it
// runs on the caller's goroutine: other activations wait for it, but health changes and the watchdog do not.
func (r *Reloader) catchUpAndDo(ctx context.Context, c *Candidate, activate func()) bool {
	r.activation.Lock()
	defer r.activation.Unlock()
	var active *providers.Results
	if !r.loop.Do(ctx, func() { active = r.options.Providers.ActiveResults() }) {
		return false
	}
	if c.err == nil && c.results.Precedes(active) {
		current := *c
		current.results = active
		if r.compile(&current) == nil {
			*c = current
		}
	}
	return r.loop.Do(ctx, activate)
}

func (r *Reloader) compilePlan(cfg *config.Config) (*plan.Plan, error) {
	return r.keyPairs.Compile(r.custom, cfg)
}

// LoadSnapshot loads and compiles a configuration that is not from this node's files. It is safe on any goroutine.
func (r *Reloader) LoadSnapshot(s history.Snapshot) (*Candidate, error) {
	local := r.options.History.LocalFiles()
	if local == nil {
		return nil, errStarting
	}
	defer r.paceGC()()
	c := &Candidate{results: r.options.Providers.Latest(), Addresses: s.Addresses}
	var err error
	if c.Config, err = loadSnapshot(s, local); err == nil {
		err = r.checkCommands(c.Config, local)
	}
	if err == nil {
		err = r.compile(c)
	}
	if _, crashed := errors.AsType[*panics.Error](err); crashed { // the caller passes on only the text
		r.log.Error("cannot load a configuration", "error", err, panics.Stack(err))
	}
	return c, err
}

// checkCommands refuses commands that this node's files do not name. The files may be newer than local, for example
// while another node tries the same change.
func (r *Reloader) checkCommands(cfg, local *config.Config) error {
	err := cfg.CheckCommands(local)
	if err != nil && r.options.Load != nil {
		if files, loadErr := r.loadFiles(); loadErr == nil {
			return cfg.CheckCommands(files)
		}
	}
	return err
}

// Preview returns what a candidate would change. It is safe on any goroutine.
func (r *Reloader) Preview(c *Candidate) *admin.Applied {
	v := r.topology.View()
	changes := plan.ChangesOf(v.Plan, c.Plan)
	return &admin.Applied{Generation: v.Config.Generation, Hash: c.Hash, Changes: admin.ConfigChanges{
		Added: changes.Added, Changed: changes.Changed, Removed: changes.Removed,
		Rerouted: plan.Rerouted(v.Plan, c.Plan, v.HTTP.Server.RecentRequests(time.Now().Add(-plan.ReroutedWindow))),
	}}
}

// PreviewFiles returns what a reload would change. It is safe on any goroutine except the control goroutine.
func (r *Reloader) PreviewFiles() (*admin.Applied, error) {
	if r.options.Load == nil {
		return nil, Refusal{errNoFiles}
	}
	if r.topology.View().Engine == nil {
		return nil, Refusal{errStarting}
	}
	defer r.lockIfLarge()()
	c := r.load("preview", false)
	if c.err != nil {
		return nil, Refusal{c.err}
	}
	preview := r.Preview(c)
	if c.ignored != nil {
		preview.Warning = `an applied or restored configuration overrides the files; "weir reload --yes" returns to them`
	} else if err := r.CheckRemoval(c); err != nil {
		preview.Warning = err.Error()
	}
	return preview, nil
}

// Recorded returns a configuration from the history, without secrets. It is safe on any goroutine.
func (r *Reloader) Recorded(number int) (admin.ConfigView, error) {
	record, err := r.options.History.Find(number)
	if err != nil {
		return nil, err
	}
	local := r.options.History.LocalFiles()
	if local == nil {
		return nil, Refusal{errStarting}
	}
	cfg, err := loadSnapshot(record.Snapshot, local)
	if err != nil {
		return nil, Refusal{fmt.Errorf("configuration %d can no longer be loaded: %w", number, err)}
	}
	return cfg.Hidden(), nil
}

// Refusal is an error for which the admin endpoint responds with status 422.
type Refusal struct{ Cause error }

// Error returns the text of the cause.
func (r Refusal) Error() string { return r.Cause.Error() }

// Is makes a Refusal match admin.ErrInvalid.
func (Refusal) Is(target error) bool { return target == admin.ErrInvalid }

// Unwrap returns the cause.
func (r Refusal) Unwrap() error { return r.Cause }

// CheckRemoval is like CheckRemovalFrom for the active plan, but returns a Refusal. It is safe on any goroutine.
func (r *Reloader) CheckRemoval(c *Candidate) error {
	err := r.CheckRemovalFrom(r.topology.View().Plan, c)
	if err == nil {
		return nil
	}
	var removal *plan.Removal
	if errors.As(err, &removal) && c.files == nil {
		removal.ConfirmCommand = "weir config apply --yes"
	}
	return Refusal{err}
}

// CheckRemovalFrom returns a *plan.Removal if a candidate removes most of a plan, and neither an operator nor the
// configuration allows that. It is safe on any goroutine.
func (r *Reloader) CheckRemovalFrom(from *plan.Plan, c *Candidate) error {
	if c.Confirmed || c.Config.Rollout.AllowRemoval {
		return nil
	}
	err := plan.CheckRemoval(from, c.Plan)
	var removal *plan.Removal
	if errors.As(err, &removal) && c.Config.AllowsRemoval() {
		r.log.Warn(removal.Summary() + ", which takes effect, as in Traefik; " +
			"to refuse such files, set rollout.allowRemoval: false in them")
		return nil
	}
	return err
}

// CheckNextStart returns an error if a process that started now would remove most routers or servers, or lose a
// configuration that overrides the files. That process reports all other problems itself. It is safe on any goroutine.
func (r *Reloader) CheckNextStart() error {
	if r.options.Load == nil {
		return nil
	}
	next := r.load("upgrade", false)
	if next.ignored != nil {
		if err := r.options.History.CheckOverrideSaved(); err != nil {
			return fmt.Errorf("the new process would return to the configuration files, because the active "+
				"configuration cannot be saved: %w; update the files, or return to them with weir reload --yes", err)
		}
	}
	if next.err != nil {
		return nil
	}
	return r.CheckRemovalFrom(r.topology.View().Plan, next)
}
