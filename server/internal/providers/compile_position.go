package providers

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/plan"
)

// relocation updates the positions in the problems of a plan after an edit has moved lines in the files.
type relocation struct {
	before, after *config.Config
	warnings      map[string]string            // of the files: the new text by the old or new text; empty if removed
	added         []string                     // warnings that only the new files have
	missing       map[[2]string]config.Problem // of the new files, by path and message
}

func newRelocation(before, after *config.Config) *relocation {
	r := &relocation{before: before, after: after, warnings: map[string]string{}, missing: map[[2]string]config.Problem{}}
	find := func(all config.Problems, w config.Problem) int {
		return slices.IndexFunc(all, func(p config.Problem) bool { return p.Path == w.Path && p.Message == w.Message })
	}
	old, now := before.Warnings(), after.Warnings()
	for _, w := range old {
		r.warnings[w.Error()] = ""
		if i := find(now, w); i >= 0 {
			r.warnings[w.Error()] = now[i].Error()
		}
	}
	for _, w := range now {
		if r.warnings[w.Error()] = w.Error(); find(old, w) < 0 {
			r.added = append(r.added, w.Error())
		}
	}
	for _, m := range after.Missing() {
		r.missing[[2]string{m.Path, m.Message}] = m.Problem
	}
	return r
}

// warning returns the current text of a warning, or "" if the files no longer have that warning.
func (r *relocation) warning(text string) string {
	if current, ok := r.warnings[text]; ok {
		return current
	}
	// The warning depends on a provider's object, but may be about a key in the files.
	shown, rest, _ := strings.Cut(text, ": ")
	path, _, _ := strings.Cut(rest, ": ")
	position := func(cfg *config.Config) string {
		file, line, column := cfg.Position(path)
		return fmt.Sprintf("%s:%d:%d", file, line, column)
	}
	if shown != position(r.before) {
		return text
	}
	return position(r.after) + ": " + rest
}

func (r *relocation) moveMissing(p *plan.Plan) {
	p.Missing = slices.Clone(p.Missing)
	for i := range p.Missing {
		m := &p.Missing[i]
		if current, ok := r.missing[[2]string{m.Path, m.Message}]; ok {
			m.File, m.Line, m.Col = current.File, current.Line, current.Col
		}
	}
}

// hide removes the differences in positions between the plans of two excerpts, because Patch rejects differences in
// objects that it does not replace.
func (r *relocation) hide(old, now *plan.Plan) {
	r.moveMissing(old)
	for _, text := range old.Warnings {
		if i := slices.Index(now.Warnings, r.warning(text)); i >= 0 {
			now.Warnings[i] = text
		}
	}
}

// apply updates a patched plan. It reports false if a warning appears or disappears that the excerpts did not show,
// because that may depend on the providers.
func (r *relocation) apply(p *plan.Plan) bool {
	r.moveMissing(p)
	for i, text := range p.Warnings {
		p.Warnings[i] = r.warning(text)
	}
	isHidden := func(text string) bool { return !slices.Contains(p.Warnings, text) }
	return !slices.Contains(p.Warnings, "") && !slices.ContainsFunc(r.added, isHidden)
}
