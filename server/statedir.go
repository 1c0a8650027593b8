package server

import (
	"cmp"
	"os"
	"path/filepath"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/server/internal/instance"
	"github.com/weirlb/weir/server/internal/kernel"
	"github.com/weirlb/weir/server/internal/plan"
)

// instanceOptions describes the server that starts with a configuration and its plan.
func (o *Options) instanceOptions(cfg *config.Config, p *plan.Plan) instance.Options {
	named := cmp.Or(o.StateDir, o.stateDir(), statefile.NamedDir(os.Getenv))
	return instance.Options{
		Identity:  instance.Identify(o.origin(), p),
		Root:      cmp.Or(named, statefile.Dir(os.Getenv)),
		Named:     named != "",
		Upgrade:   o.predecessor != nil,
		Settings:  p.Start.Cluster,
		NamedFile: cfg.Cluster != nil && cfg.Cluster.StateFile != "",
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
