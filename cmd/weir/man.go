package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/reference"
)

// newMan returns the command with which `make dist` generates the man pages.
func newMan() *cobra.Command {
	pages := []string{"weir", "weir.yaml"}
	return &cobra.Command{
		Use:       "man weir|weir.yaml",
		Short:     "Print a man page",
		Long:      "Print the man page for weir's commands or for its configuration, in roff format.",
		Example:   "  weir man weir.yaml | man -l -",
		Hidden:    true,
		Args:      argCount(1, 1),
		ValidArgs: pages,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch args[0] {
			case pages[0]:
				return write(cmd.OutOrStdout(), commandsPage(cmd.Root()))
			case pages[1]:
				schema, err := config.Schema()
				if err != nil {
					return err
				}
				page, err := configurationPage(schema)
				if err != nil {
					return err
				}
				return write(cmd.OutOrStdout(), page)
			}
			return usage(cmd, fmt.Errorf("unknown man page %q", args[0]))
		},
	}
}

func write(out io.Writer, text string) error {
	_, err := io.WriteString(out, text)
	return err
}

// commandsPage returns weir(1), generated from the help of the commands.
func commandsPage(root *cobra.Command) string {
	root.InitDefaultCompletionCmd()
	p := newManPage("weir", 1, root.Short)
	p.section("SYNOPSIS")
	p.paragraphs("weir COMMAND [flags]")
	p.section("DESCRIPTION")
	p.paragraphs(root.Long)
	p.verbatim(root.Example)
	for _, group := range root.Groups() {
		p.section(strings.ToUpper(strings.TrimSuffix(group.Title, ":")))
		for _, c := range root.Commands() {
			if c.GroupID == group.ID {
				p.command(c)
			}
		}
	}
	p.section("OTHER COMMANDS")
	for _, c := range root.Commands() {
		if c.GroupID == "" {
			p.command(c)
		}
	}
	p.section("FILES")
	p.item(defaultConfigPaths[0], "The configuration, see weir.yaml(5).")
	p.section("SEE ALSO")
	p.paragraphs("weir.yaml(5)")
	return p.String()
}

// command adds a command and its subcommands.
func (p *manPage) command(c *cobra.Command) {
	if c.Hidden {
		return
	}
	p.subsection(strings.TrimSuffix(c.UseLine(), " [flags]"))
	p.paragraphs(cmp.Or(c.Long, c.Short+"."))
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && f.Name != "help" {
			p.item(flagTerm(f))
		}
	})
	if c.Example != "" {
		p.verbatim(c.Example)
	}
	for _, sub := range c.Commands() {
		p.command(sub)
	}
}

// flagTerm returns a flag with its argument, and its description.
func flagTerm(f *pflag.Flag) (term, description string) {
	argument, description := pflag.UnquoteUsage(f)
	term = "--" + f.Name
	if f.Shorthand != "" {
		term = "-" + f.Shorthand + ", " + term
	}
	if argument != "" {
		term += " " + argument
	}
	if f.Value.Type() != "bool" && f.DefValue != "" && f.DefValue != "[]" && f.DefValue != "0" {
		description += " (default " + f.DefValue + ")"
	}
	return term, description
}

// configurationPage returns weir.yaml(5), generated from the JSON Schema of the configuration.
func configurationPage(schema []byte) (string, error) {
	sections, err := reference.Sections(schema)
	if err != nil {
		return "", err
	}
	p := newManPage("weir.yaml", 5, "configuration of weir")
	p.section("DESCRIPTION")
	p.paragraphs(`Each key is shown with its path below its section. NAME stands for a name that you choose,
and [] for a list item.

To validate a configuration, run "weir check"; see weir(1).`)
	p.section("listen")
	p.paragraphs(`Each entry NAME expands to an entrypoint, a TCP or UDP router and a service of that name. It takes
the entrypoint's address and limits, the router's middlewares, and the keys of the service's
loadBalancer. A server can be a host name, whose port defaults to that of the address.`)
	for _, s := range sections {
		p.section(s.Name)
		if s.Description != "" {
			p.paragraphs(s.Description)
		}
		for _, row := range s.Rows {
			p.key(row)
		}
	}
	p.section("SEE ALSO")
	p.paragraphs("weir(1)")
	return p.String(), nil
}

// key adds a configuration key.
func (p *manPage) key(row reference.Row) {
	if row.Same != "" {
		p.item(row.Key+".*", "Same as "+row.Same+".*")
		return
	}
	meaning := []string{row.Meaning}
	if len(row.Values) > 0 {
		meaning = append(meaning, "One of "+strings.Join(row.Values, ", ")+".")
	}
	switch {
	case row.Required:
		meaning = append(meaning, "Required.")
	case row.Default != "":
		meaning = append(meaning, fmt.Sprintf("Default: %s.", row.Default))
	}
	p.item(row.Key, strings.Join(meaning, " "))
}
