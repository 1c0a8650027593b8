package providers

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
)

// Edit is like Update for a configuration that config.Loader.LoadChanges has derived from the compiled configuration.
func (c *Compilation) Edit(cfg *config.Config, objects []*config.Provided, compile CompileFunc) *Compilation {
	return c.edit(cfg, objects, compile, !c.IsSmall())
}

func (c *Compilation) edit(cfg *config.Config, objects []*config.Provided, compile CompileFunc,
	mayReject bool) *Compilation {
	edit := cfg.EditOf(c.cfg)
	if edit == nil {
		return nil
	}
	if cfg.Providers == nil {
		return c.editFiles(cfg, edit, compile)
	}
	next := c.update(cfg, edit, objects, compile, mayReject)
	if next == nil || !moveWarnings(next.Plan.Warnings, c.cfg.Warnings(), cfg.Warnings()) ||
		slices.ContainsFunc(next.Plan.Warnings, func(text string) bool { return hasMoved(text, c.cfg, cfg) }) {
		return nil
	}
	return next
}

// moveWarnings updates the positions of the warnings that excerpts do not show, such as a warning about an unchanged
// object in a changed file. It reports false if such a warning appears or disappears, which may depend on the providers.
func moveWarnings(texts []string, before, after config.Problems) bool {
	find := func(all config.Problems, w config.Problem) int {
		return slices.IndexFunc(all, func(p config.Problem) bool { return p.Path == w.Path && p.Message == w.Message })
	}
	for _, w := range before {
		switch shown, moved := slices.Index(texts, w.Error()), find(after, w); {
		case shown < 0, slices.Contains(after, w):
		case moved < 0:
			return false
		default:
			texts[shown] = after[moved].Error()
		}
	}
	return !slices.ContainsFunc(after, func(w config.Problem) bool {
		return find(before, w) < 0 && !slices.Contains(texts, w.Error())
	})
}

// hasMoved reports whether a warning still has the previous position of its key. That happens to a warning about an
// unchanged object of the files that a provider's object has caused.
func hasMoved(warning string, before, after *config.Config) bool {
	shown, rest, _ := strings.Cut(warning, ": ")
	path, _, _ := strings.Cut(rest, ": ")
	position := func(cfg *config.Config) string {
		file, line, column := cfg.Position(path)
		return fmt.Sprintf("%s:%d:%d", file, line, column)
	}
	return shown == position(before) && shown != position(after)
}

// editFiles implements Edit for a configuration without providers.
func (c *Compilation) editFiles(cfg *config.Config, edit *config.Edit, compile CompileFunc) *Compilation {
	before, errBefore := compile(edit.Before)
	after, errAfter := compile(edit.After)
	if errBefore != nil || errAfter != nil {
		return nil
	}
	next := *c
	if next.cfg, next.Plan = cfg, c.Plan.Patch(edit.Paths, before, after, edit.After); next.Plan == nil {
		return nil
	}
	outdated := make(map[string]bool)
	for _, w := range c.cfg.Warnings() {
		outdated[w.Error()] = true
	}
	next.Plan.Warnings = slices.DeleteFunc(next.Plan.Warnings, func(text string) bool { return outdated[text] })
	for _, w := range cfg.Warnings() {
		next.Plan.Warnings = append(next.Plan.Warnings, w.Error())
	}
	return &next
}
