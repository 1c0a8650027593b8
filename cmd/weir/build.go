package main

import (
	"errors"

	"github.com/spf13/cobra"
)

func newBuild() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "build",
		Short: "Compile a weir binary with Traefik Go plugins",
		Long: `Compile a weir binary that contains Traefik Go plugins. The command needs Go. It downloads the
plugins, and the source of this version of weir unless --source is set.

The new binary has only the plugins that --with names. They run with all of weir's permissions.`,
		Example: `  weir build --with github.com/traefik/plugindemo@v0.2.2
  weir build --with example.com/tenant=./tenant --binary /usr/local/bin/weir`,
		Args: noArgs,
	}
	var o buildOptions
	with := cmd.Flags().StringArray("with", nil,
		"`module` of a plugin, optionally with @VERSION or =DIRECTORY; may be repeated")
	cmd.Flags().StringVar(&o.Source, "source", "", "`directory` with weir's source")
	cmd.Flags().StringVar(&o.Output, "binary", "weir", "`path` of the new binary")
	addOutputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if len(*with) == 0 {
			return usage(cmd, errors.New("name a plugin with --with MODULE"))
		}
		for _, text := range *with {
			p, err := parseGoPlugin(text)
			if err != nil {
				return usage(cmd, err)
			}
			o.Plugins = append(o.Plugins, p)
		}
		o.Version, o.Log = sourceVersion(), cmd.ErrOrStderr()
		if err := buildWithPlugins(cmd.Context(), o); err != nil {
			return err
		}
		result := map[string]any{"binary": o.Output, "plugins": *with}
		return printResult(cmd, result, "built %s with %s\n", o.Output, count(len(o.Plugins), "plugin"))
	}
	return cmd
}
