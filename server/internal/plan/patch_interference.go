package plan

import (
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/interference"
	"github.com/weirlb/weir/internal/provider/sorted"
	"github.com/weirlb/weir/server/internal/control"
)

// interference replaces the warnings about routers without entryPoints. They depend on all routers of an entrypoint, so
// the excerpts do not have them.
func (x *patcher) interference() {
	pathOf := func(r *interference.Router) string { return r.Path }
	removed, added := withPaths(x.old.summaries, x.paths, pathOf), withPaths(x.now.summaries, x.paths, pathOf)
	if control.Equal(removed, added) {
		return
	}
	x.next.summaries = sorted.Patch(x.base.summaries, removed, added, interference.Compare)
	kept := withoutWarnings(x.next.Warnings, x.base.interferenceWarnings())
	x.next.Warnings = append(kept, x.next.interferenceWarnings()...)
}

func (p *Plan) interferenceWarnings() (all config.Problems) {
	for _, w := range interference.Find(p.summaries) {
		all = append(all, config.Problem(w))
	}
	return all
}
