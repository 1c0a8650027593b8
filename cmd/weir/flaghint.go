package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/spelling"
)

// maxFlagHints limits the flags or commands in a hint.
const maxFlagHints = 3

// explainFlag adds the likely intention to the error for an unknown flag: a subcommand with its name, a similar flag,
// or another command that has the flag.
func explainFlag(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if ok {
		if hint := recipeForFlag(cmd, unknown.GetSpecifiedName()); hint != "" {
			return fmt.Errorf("%w: %s", err, hint)
		}
	}
	if !ok || unknown.GetSpecifiedShortnames() != "" || config.IsTraefikFlag("--"+unknown.GetSpecifiedName()) {
		return explainTraefikFlag(err)
	}
	name := unknown.GetSpecifiedName()
	if sub, _, _ := cmd.Find([]string{name}); sub != nil && sub != cmd {
		return fmt.Errorf("%w: use %q", err, sub.CommandPath())
	}
	var similar []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && (spelling.IsMisspelling(name, f.Name) || (len(name) > 2 && strings.Contains(f.Name, name))) {
			similar = append(similar, "--"+f.Name)
		}
	})
	if len(similar) > 0 {
		return fmt.Errorf("%w: use %s", err, strings.Join(similar[:min(len(similar), maxFlagHints)], " or "))
	}
	if others := commandsWithFlag(cmd.Root(), name); len(others) > 0 {
		return fmt.Errorf("%w: it is a flag of %s", err, firstOf(others, maxFlagHints))
	}
	return err
}

// commandsWithFlag returns the quoted paths of the commands below parent whose help lists a flag.
func commandsWithFlag(parent *cobra.Command, name string) (paths []string) {
	for _, c := range parent.Commands() {
		if c.Hidden {
			continue
		}
		if f := c.Flags().Lookup(name); f != nil && !f.Hidden {
			paths = append(paths, `"`+c.CommandPath()+`"`)
		}
		paths = append(paths, commandsWithFlag(c, name)...)
	}
	return paths
}
