package reload

import (
	"context"
	"errors"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/providers"
)

// watch reloads the configuration when its files change, until ctx ends.
func (r *Reloader) watch(ctx context.Context, files *config.Config) {
	var number uint64 // of the last load; WatchChanges calls load and report on one goroutine
	load := func(snapshot *config.Snapshot) (*config.Config, error) {
		defer r.lockIfLarge()()
		number = r.loadCount.Add(1)
		if cfg := r.loadChanges(snapshot); cfg != nil {
			return cfg, nil
		}
		return r.loadFiles()
	}
	report := func(cfg *config.Config, err error) {
		defer r.lockIfLarge()()
		c := &Candidate{number: number, Origin: "file change", watched: true, files: cfg, err: err}
		if err == nil && !r.compileChanges(c) {
			c.err = r.compileFiles(c)
		}
		r.loop.Do(ctx, func() { r.handleLoad(c) })
	}
	warn := control.WarnPolling(r.log, "configuration files")
	for failures := 1; ; failures++ {
		err := panics.Catch(func() error { return config.WatchChanges(ctx, files, load, report, warn) })
		if err == nil {
			return
		}
		r.log.Error("cannot watch configuration files", "error", err, panics.Stack(err))
		_, crashed := errors.AsType[*panics.Error](err)
		if !crashed || backoff.Sleep(ctx, backoff.Delay(failures, time.Second, time.Minute)) != nil {
			return
		}
	}
}

// loadChanges loads only the files that have changed. It returns nil if all files have to be loaded.
func (r *Reloader) loadChanges(snapshot *config.Snapshot) (cfg *config.Config) {
	if active := r.activeCompilation(); r.options.LoadChanges != nil && active != nil && !active.IsSmall() {
		r.tryIncrementally(func() { cfg = r.options.LoadChanges(r.Active(), snapshot) })
	}
	return cfg
}

// activeCompilation returns nil if weir is stopping. The control goroutine must not call it.
func (r *Reloader) activeCompilation() (active *providers.Compilation) {
	r.loop.Call(func() { active = r.compiled })
	return active
}

// compileChanges compiles only the objects that have changed in c.files. It reports whether that was possible.
func (r *Reloader) compileChanges(c *Candidate) bool {
	active := r.activeCompilation()
	if ignored, _ := r.options.History.OverrideOf(c.files); ignored != nil || active == nil {
		return false
	}
	if c.files.Providers != nil {
		c.results = r.options.Providers.Latest()
	}
	if c.Config = c.files; !r.compileEdit(c, active) {
		return false
	}
	if c.Config.Rollout.Trial > 0 {
		c.ensureHash()
	}
	return true
}

// compileEdit compiles a candidate as a change to the files of base. It reports whether that was possible.
func (r *Reloader) compileEdit(c *Candidate, base *providers.Compilation) (ok bool) {
	r.tryIncrementally(func() {
		if edited := base.Edit(c.Config, c.results.Objects(), r.compilePlan); edited != nil {
			c.compiled, c.Plan, ok = edited, edited.Plan, true
		}
	})
	return ok
}

// tryIncrementally logs a panic of step, after which a full reload may still succeed.
func (r *Reloader) tryIncrementally(step func()) {
	if err := panics.Catch(func() error { step(); return nil }); err != nil {
		r.log.Error("cannot reload only the changed files; reloading all files", "error", err, panics.Stack(err))
	}
}
