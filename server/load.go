package server

import (
	"cmp"
	"encoding/hex"

	"github.com/weirlb/weir/config"
)

// loadResult is a loaded and compiled configuration, or the error.
type loadResult struct {
	number  uint64 // loads that began later have higher numbers
	origin  string // for the log
	watched bool   // caused by a file change; no one waits for the outcome

	confirmed bool // it may take away most of what runs
	custom    *customMiddlewares
	cfg       *config.Config
	found     *found     // by providers; nil = nothing
	refused   []omission // why parts of that are not in the plan
	plan      *plan      // of cfg and what providers have found
	hash      string
	err       error

	files   *config.Config // as loaded from this node's files; nil = cfg is from elsewhere
	ignored *ignoredFiles  // cfg is in the place of these files; nil = the files count
	by      string         // the operator who asked for it
	trial   bool           // it may be taken back soon: do not record it

	takesBack bool // the configuration in force was a mistake

	addresses map[string]string // see snapshot
	revision  *revision         // of a rollout; nil = it concerns only this node
}

// load loads and compiles a configuration. It runs on any goroutine.
func (s *Server) load(origin string, confirmed bool, from func() (*config.Config, error)) loadResult {
	r := loadResult{number: s.loadCount.Add(1), origin: origin, confirmed: confirmed, custom: s.custom, found: s.providers.found.Load()}
	if r.cfg, r.err = from(); r.err == nil {
		r.err = r.prepare(s.history)
	}
	return r
}

// prepare compiles a configuration from this node's files, or the one that an operator has put in their place.
func (r *loadResult) prepare(h *configHistory) (err error) {
	r.files = r.cfg
	if !r.confirmed {
		if ignored, n := h.inPlaceOf(r.cfg); ignored != nil {
			r.ignored = ignored
			if r.cfg, err = n.config(r.files); err != nil {
				return err
			}
		}
	}
	return r.compile()
}

func (r *loadResult) compile() (err error) {
	r.hash = hashOf(r.cfg)
	if r.cfg.Providers == nil {
		r.found = nil
	}
	for cfg := r.cfg; ; {
		r.plan, r.refused, err = compileProvided(cfg, r.found.all(), func(cfg *config.Config) (*plan, error) {
			contents, err := readFiles(cfg)
			if err != nil {
				return nil, err
			}
			return compileWith(cmp.Or(r.custom, new(customMiddlewares)), cfg, contents)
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

// hashOf returns the checksum of a configuration in hexadecimal.
func hashOf(cfg *config.Config) string {
	sum := cfg.Sum()
	return hex.EncodeToString(sum[:])
}
