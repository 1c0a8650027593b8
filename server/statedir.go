package server

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/instance"
	"github.com/weirlb/weir/server/internal/kernel"
	"github.com/weirlb/weir/server/internal/plan"
)

// instanceOptions describes the server that starts with a configuration and its plan.
func (o *Options) instanceOptions(cfg *config.Config, p *plan.Plan) instance.Options {
	named := cmp.Or(o.StateDir, statefile.NamedDir(os.Getenv))
	return instance.Options{
		Identity:  instance.Identify(o.origin(), p),
		Root:      cmp.Or(named, statefile.Dir(os.Getenv)),
		Named:     named != "",
		Upgrade:   o.predecessor != nil,
		Settings:  p.Start.Cluster,
		NamedFile: cfg.Cluster != nil && cfg.Cluster.StateFile != "",
	}
}

// historyOptions describes a server whose files are not loaded yet.
func (o *Options) historyOptions() instance.Options {
	named := cmp.Or(statefile.NamedDir(os.Getenv), o.StateDir)
	return instance.Options{
		Identity: instance.Identity{Origin: o.origin()},
		Root:     cmp.Or(named, statefile.Dir(os.Getenv)),
		Named:    named != "",
		Upgrade:  o.predecessor != nil,

		HistoryFile: history.FileName,
	}
}

// contentBeforeStart returns config.Loader.Previous for the first load.
func (o *Options) contentBeforeStart() func(file string) []byte {
	likely := sync.OnceValue(func() (all []*history.History) {
		for _, dir := range o.historyOptions().LikelyHistories() {
			all = append(all, history.Peek(filepath.Join(dir, history.FileName)))
		}
		return all
	})
	return func(file string) []byte {
		for _, h := range likely() {
			if content := h.PreviousContent(file); content != nil {
				return content
			}
		}
		return nil
	}
}

// openHistory opens the history of the server that starts with these files. The caller must release historyDir.
func (o *Options) openHistory(files *config.Config) {
	options := o.historyOptions()
	options.Admin = files.Admin.Address
	options.Host, _ = os.Hostname() // the other settings are enough
	for _, e := range files.EntryPoints {
		options.Listen = append(options.Listen, e.Address)
	}
	slices.Sort(options.Listen)
	o.historyDir = options.OpenHistory(func(dir string) bool {
		return history.Peek(filepath.Join(dir, history.FileName)).BelongsTo(files)
	})
	statefile.RemoveLeftovers(o.historyDir.Dir)
	o.history = history.Open(filepath.Join(o.historyDir.Dir, history.FileName), o.Log.Logger)
	// Release 0.6.0 saves an override there, whichever instance it is. Root may start with the files of the service's user.
	if options.Named && (options.Upgrade || options.FirstHistoryIsForeign()) {
		o.history.Inherit(filepath.Join(options.Root, history.FileName), files)
	}
}

// kernelName returns the name by which the next process finds this server's connections in the kernel.
func (o *Options) kernelName() string {
	if o.Instance != "" { // its configuration may be a temporary file
		return kernel.TableName([]string{"/instance/" + o.Instance}, o.Config)
	}
	return kernel.TableName(o.paths, o.Config)
}

// origin returns where the configuration comes from. It is empty for an embedded server without a name.
func (o *Options) origin() (origin []string) {
	if o.Instance != "" {
		return []string{o.Instance}
	}
	for _, path := range o.paths {
		if absolute, err := filepath.Abs(path); err == nil {
			path = absolute
		}
		origin = append(origin, path)
	}
	return origin
}
