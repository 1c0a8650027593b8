package reload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/providers"
)

// Candidate is a loaded and compiled configuration, or the error.
type Candidate struct {
	number  uint64 // loads that began later have higher numbers
	Origin  string // for the log
	watched bool   // caused by a file change; no one waits for the outcome

	Confirmed bool // it may take away most of what runs
	custom    *plan.CustomMiddlewares
	Config    *config.Config
	found     *providers.Results    // by providers; nil = nothing
	refused   []providers.Rejection // why parts of that are not in the plan
	Plan      *plan.Plan            // of cfg and what providers have found
	Hash      string
	err       error

	files   *config.Config        // as loaded from this node's files; nil = cfg is from elsewhere
	ignored *history.IgnoredFiles // cfg is in the place of these files; nil = the files count
	By      string                // the operator who asked for it
	trial   bool                  // it may be taken back soon: do not record it

	RollsBack bool // the configuration in force was a mistake

	Addresses map[string]string // see snapshot
	Revision  *history.Revision // of a rollout; nil = it concerns only this node
}

// load loads and compiles a configuration. It runs on any goroutine.
func (r *Reloader) load(origin string, confirmed bool, from func() (*config.Config, error)) Candidate {
	l := Candidate{number: r.loadCount.Add(1), Origin: origin, Confirmed: confirmed, custom: r.custom, found: r.options.Providers.Latest()}
	if l.Config, l.err = from(); l.err == nil {
		l.err = l.prepare(r.options.History)
	}
	return l
}

// prepare compiles a configuration from this node's files, or the one that an operator has put in their place.
func (r *Candidate) prepare(h *history.History) (err error) {
	r.files = r.Config
	if !r.Confirmed {
		if ignored, n := h.InPlaceOf(r.Config); ignored != nil {
			r.ignored = ignored
			if r.Config, err = n.Config(r.files); err != nil {
				return err
			}
		}
	}
	return r.compile()
}

func (r *Candidate) compile() (err error) {
	r.Hash = history.Hash(r.Config)
	if r.Config.Providers == nil {
		r.found = nil
	}
	for cfg := r.Config; ; {
		r.Plan, r.refused, err = providers.Compile(cfg, r.found.Objects(), func(cfg *config.Config) (*plan.Plan, error) {
			contents, err := plan.ReadFiles(cfg)
			if err != nil {
				return nil, err
			}
			return plan.Compile(cmp.Or(r.custom, new(plan.CustomMiddlewares)), cfg, contents)
		})
		if err == nil {
			return nil
		}
		without, ok := cfg.Without(err)
		if !ok {
			return err
		}
		cfg = without
	}
}

// LoadSnapshot loads and compiles a configuration that is not from this node's files.
func (r *Reloader) LoadSnapshot(n history.Snapshot) (*Candidate, error) {
	own := r.options.History.OwnFiles()
	if own == nil {
		return nil, errStarting
	}
	cfg, err := n.Config(own)
	if err != nil {
		return nil, err
	}
	l := &Candidate{custom: r.custom, found: r.options.Providers.Latest(), Config: cfg, Addresses: n.Addresses}
	return l, l.compile()
}

// Preview says what a configuration would change.
func (r *Reloader) Preview(l *Candidate) *admin.Applied {
	v := r.topology.View()
	c := plan.ChangesOf(v.Plan, l.Plan)
	return &admin.Applied{Generation: v.Config.Generation, Hash: l.Hash, Changes: admin.ConfigChanges{
		Added: c.Added, Changed: c.Changed, Removed: c.Removed,
		Rerouted: plan.Rerouted(v.Plan, l.Plan, v.HTTP.Server.RecentRequests(time.Now().Add(-plan.ReroutedSince))),
	}}
}

// CheckRemoval returns an error if a configuration takes away too much and nobody has confirmed that.
func (r *Reloader) CheckRemoval(l *Candidate) error {
	err := r.CheckRemovalFrom(r.topology.View().Plan, l)
	if err == nil {
		return nil
	}
	var re *plan.Removal
	if errors.As(err, &re) && l.files == nil {
		re.Confirm = "weir apply --yes"
	}
	return Refusal{err}
}

// Refusal is an error that the admin endpoint answers with status 422.
type Refusal struct{ Cause error }

func (r Refusal) Error() string { return r.Cause.Error() }

// Is makes it an admin.ErrInvalid.
func (Refusal) Is(target error) bool { return target == admin.ErrInvalid }

func (r Refusal) Unwrap() error { return r.Cause }

var errStarting = errors.New("weir is starting")

// CheckNextStart returns an error if a process that starts now would take away too much, or lose a configuration that overrides the files.
// Whatever else is wrong with the files is left to that process.
func (r *Reloader) CheckNextStart() error {
	if r.options.Load == nil {
		return nil
	}
	next := r.load("upgrade", false, r.options.Load)
	if next.ignored != nil {
		if err := r.options.History.CheckOverrideSaved(); err != nil {
			return fmt.Errorf("the new process would return to the configuration files, because the active configuration cannot be saved: %w; "+
				"update the files, or return to them with weir reload --yes", err)
		}
	}
	if next.err != nil {
		return nil
	}
	return r.CheckRemovalFrom(r.topology.View().Plan, &next)
}

// CheckRemovalFrom returns a *removal if a configuration takes away too much of a plan, and neither a person nor the configuration has confirmed that.
func (r *Reloader) CheckRemovalFrom(from *plan.Plan, l *Candidate) error {
	if l.Confirmed || l.Config.Rollout.AllowRemoval {
		return nil
	}
	err := plan.CheckRemoval(from, l.Plan)
	var re *plan.Removal
	if errors.As(err, &re) && l.Config.AllowsRemoval() {
		r.log.Warn(re.What() + ", which takes effect, as in Traefik; to refuse such files, set rollout.allowRemoval: false in them")
		return nil
	}
	return err
}

// watch reloads the configuration when its files change, until ctx ends.
func (r *Reloader) watch(ctx context.Context, files *config.Config) {
	if !r.options.Watch || r.options.Load == nil {
		return
	}
	var number uint64 // of the last load; Watch calls load and report on one goroutine
	load := func() (*config.Config, error) {
		number = r.loadCount.Add(1)
		return r.options.Load()
	}
	report := func(cfg *config.Config, err error) {
		l := Candidate{number: number, Origin: "file change", watched: true, custom: r.custom, found: r.options.Providers.Latest(), Config: cfg, err: err}
		if err == nil {
			l.err = l.prepare(r.options.History)
		}
		r.loop.Send(ctx, func() { r.handleLoad(l) })
	}
	r.loop.Go(func() {
		if err := config.WatchOrPoll(ctx, files, load, report, control.WarnPolling(r.log, "configuration files")); err != nil {
			r.log.Error("cannot watch configuration files", "error", err)
		}
	})
}
