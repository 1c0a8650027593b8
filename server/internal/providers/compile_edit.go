package providers

import (
	"slices"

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
	return c.update(cfg, edit, objects, compile, mayReject)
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
	next.Plan.Missing = cfg.Missing()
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
