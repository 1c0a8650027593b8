package reload

import (
	"context"
	"errors"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/server/internal/control"
)

// watch reloads the configuration when its files change, until ctx ends.
func (r *Reloader) watch(ctx context.Context, files *config.Config) {
	var number uint64 // of the last load; WatchOrPoll calls load and report on one goroutine
	load := func() (*config.Config, error) {
		defer r.lockIfLarge()()
		number = r.loadCount.Add(1)
		return r.loadFiles()
	}
	report := func(cfg *config.Config, err error) {
		defer r.lockIfLarge()()
		c := &Candidate{number: number, Origin: "file change", watched: true, files: cfg, err: err}
		if err == nil {
			c.err = r.compileFiles(c)
		}
		r.catchUpAndDo(ctx, c, func() { r.handleLoad(c) })
	}
	warn := control.WarnPolling(r.log, "configuration files")
	for failures := 1; ; failures++ {
		err := panics.Catch(func() error { return config.WatchOrPoll(ctx, files, load, report, warn) })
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
