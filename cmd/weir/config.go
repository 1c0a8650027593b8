package main

import (
	"github.com/spf13/cobra"

	"github.com/weirlb/weir/config"
)

func newConfig() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Print the JSON Schema, the effective configuration or its history",
		Args:  noArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },

		SuggestionsMinimumDistance: 2,
	}
	cmd.AddCommand(newConfigSchema(), newConfigDump(), newConfigHistory())
	return cmd
}

func newConfigSchema() *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema of the configuration file",
		Long:  "Print the JSON Schema of the configuration file, for completion and validation in editors.",

		Example: "  weir config schema > weir.schema.json",
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			text, err := config.Schema()
			if err != nil {
				return err
			}
			_, err = cmd.OutOrStdout().Write(text)
			return err
		},
	}
}

func newConfigDump() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "dump [FILE|DIR...]",
		Short: "Print the effective configuration",
		Long: `Print the effective configuration: files, defaults, environment variables and flags merged.
Secrets are printed as (hidden), which weir does not load. Use --secrets for output that it loads.`,
		Example: `  weir config dump -c weir.yaml
  weir config dump -c weir.yaml --secrets`,
	}
	addConfigFlag(cmd)
	addSettingFlags(cmd)
	secrets := cmd.Flags().Bool("secrets", false, "print secrets")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		l, err := configLoader(cmd, args)
		if err != nil {
			return err
		}
		cfg, err := l.Load()
		if err != nil {
			return err
		}
		dump := cfg.DumpHidden
		if *secrets {
			dump = cfg.Dump
		}
		text, err := dump()
		if err != nil {
			return err
		}
		_, err = cmd.OutOrStdout().Write(text)
		return err
	}
	return cmd
}
