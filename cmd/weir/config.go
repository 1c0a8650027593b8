package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server"
)

// settingFlagsHelp ends the help of commands that have the hidden flags of addSettingFlags.
const settingFlagsHelp = `The flags of "weir run", such as --log.level, also work here.`

func newCheck() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "check [FILE|DIR...]",
		Aliases: []string{"validate"},
		Short:   "Validate a configuration",
		Long: `Validate a configuration and the certificates and other files that it names, and print all errors
and warnings. The command does not listen on the entrypoints or connect to servers or providers, so
it is safe to use while weir runs. It does not detect a server that is down.

--host also reports low limits, old versions of Linux and systemd, ports that other programs use,
and addresses and directories that this host lacks. As root, it tries the files with the user and
the mounts of the systemd service. After such a finding, the summary says "valid" instead of "ok".

In a script that deploys, add --strict, which also fails on warnings and on findings of --host. In
CI, --no-secrets skips the named files that are missing or unreadable, and unset passwordEnv variables.

` + configPathsHelp + "\n" + settingFlagsHelp + `

Exit codes: 0 valid, even with warnings; 1 invalid, or --strict has failed; 2 usage error.`,
		Example: `  weir check weir.yaml
  weir check /etc/weir -o json
  weir check weir.yaml --host
  weir check weir.yaml --no-secrets --strict`,
	}
	addConfigFlag(cmd)
	addSettingFlags(cmd)
	addOutputFlag(cmd)
	var o checkOptions
	cmd.Flags().BoolVar(&o.strict, "strict", false, "also fail on warnings and on findings of --host")
	cmd.Flags().BoolVar(&o.noSecrets, "no-secrets", false, "skip missing certificates, keys and passwords")
	cmd.Flags().BoolVar(&o.host, "host", false, "also check this host, and the permissions of the systemd service")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		l, err := configLoader(cmd, args)
		if err != nil {
			return err
		}
		if o.host && o.noSecrets {
			return usage(cmd, errors.New("--host needs the secrets: omit --no-secrets"))
		}
		return check(cmd, l, o)
	}
	return cmd
}

type checkOptions struct{ host, strict, noSecrets bool }

// checkResult is the JSON output of "weir check".
type checkResult struct {
	OK       bool            `json:"ok"`
	Problems config.Problems `json:"problems"`
	Warnings config.Problems `json:"warnings"`

	Files      []string                  `json:"files,omitempty"`   // the configuration files that were read
	Skipped    []string                  `json:"skipped,omitempty"` // named files; only with --no-secrets
	Hints      []string                  `json:"hints,omitempty"`
	Host       []server.HostFinding      `json:"host,omitempty"`       // only with --host
	Forwarding []config.ForwardingChoice `json:"forwarding,omitempty"` // for entrypoints with forwarding: auto
}

// check validates a configuration and prints the result.
func check(cmd *cobra.Command, l config.Loader, o checkOptions) error {
	l.Strict = true
	cfg, err := l.Load()
	var skipped []string
	if err == nil && o.noSecrets {
		skipped, err = server.CheckWithoutSecrets(cfg)
	} else if err == nil {
		err = server.Check(cfg)
	}
	r := checkResult{OK: err == nil, Skipped: skipped, Problems: config.Problems{}, Warnings: config.Problems{}}
	if err != nil && !errors.As(err, &r.Problems) {
		return err
	}
	if cfg != nil {
		r.Warnings, r.Forwarding = append(r.Warnings, cfg.Warnings()...), cfg.ForwardingChoices()
		for _, text := range cfg.Texts() {
			r.Files = append(r.Files, text.File)
		}
	}
	if r.OK {
		r.Hints = slices.Concat(keyHints(cfg), metricsHints(cfg), serverHints(cfg), recursionHints(cfg),
			providerHints(cfg), pathHints(cfg), unreadHints(cmd, l), endingHints(l))
	}
	if o.host && r.OK {
		r.Host = append(server.CheckHost(cfg), server.CheckServiceFiles(cfg, l)...)
	}
	if o.strict && len(r.Warnings)+len(r.Host) > 0 {
		r.OK = false
	}
	if !wantsJSON(cmd) {
		printCheck(cmd, r, cfg)
	} else if err := printJSON(cmd, r); err != nil {
		return err
	}
	if !r.OK {
		return reportedError{}
	}
	return nil
}

func printCheck(cmd *cobra.Command, r checkResult, cfg *config.Config) {
	out, errs := cmd.OutOrStdout(), cmd.ErrOrStderr()
	for _, p := range r.Problems {
		fmt.Fprintln(errs, p)
	}
	for _, p := range r.Warnings {
		fmt.Fprintln(errs, "warning:", p)
	}
	for _, hint := range r.Hints {
		fmt.Fprintln(errs, "hint:", hint)
	}
	for _, f := range r.Host {
		fmt.Fprintf(errs, "host: %s (%s)\n", f.Text, f.Mend)
	}
	for _, c := range r.Forwarding {
		if c.Kernel {
			fmt.Fprintf(out, "entryPoints.%s: the kernel forwards\n", c.EntryPoint)
		} else {
			fmt.Fprintf(out, "entryPoints.%s: weir relays, because of %s\n", c.EntryPoint, c.Why)
		}
	}
	if len(r.Problems) > 0 {
		return
	}
	summary := "ok"
	if !r.OK || len(r.Host) > 0 {
		summary = "valid"
	}
	routers, services := countObjects(cfg)
	fmt.Fprintf(out, "%s: %s, %s, %s\n", summary,
		count(len(cfg.EntryPoints), "entrypoint"), count(routers, "router"), count(services, "service"))
	if len(r.Files) > 0 {
		fmt.Fprintln(out, "read:", firstOf(r.Files, maxShown))
	}
	if len(r.Skipped) > 0 {
		fmt.Fprintln(out, "skipped:", firstOf(r.Skipped, maxShown))
	}
	if len(r.Host) > 0 {
		fmt.Fprintf(out, "this host has %s, which may limit weir or prevent its start\n", count(len(r.Host), "finding"))
	} else if !r.OK {
		fmt.Fprintf(out, "--strict fails because of %s\n", count(len(r.Warnings), "warning"))
	}
}

// unreadHints names the configurations that a check without arguments has not read, but that the user may have meant.
func unreadHints(cmd *cobra.Command, l config.Loader) (hints []string) {
	if cmd.Flags().NArg() > 0 || cmd.Flags().Changed("config") || len(l.Paths) == 0 {
		return nil
	}
	read, _ := os.Stat(l.Paths[0]) // the loader has read it
	for _, path := range defaultConfigPaths {
		if other, err := os.Stat(path); err == nil && !os.SameFile(read, other) {
			hints = append(hints, fmt.Sprintf(`%s is not the default configuration; run "weir check %[1]s"`, path))
		}
	}
	dir := filepath.Dir(l.Paths[0])
	if entries, _ := os.ReadDir(dir); filepath.IsAbs(dir) && len(entries) > 1 {
		hints = append(hints, fmt.Sprintf(`the systemd service reads the whole directory; run "weir check %s"`, dir))
	}
	return hints
}

// countObjects returns the numbers of routers and services of all protocols.
func countObjects(cfg *config.Config) (routers, services int) {
	routers, services = len(cfg.TCP.Routers), len(cfg.TCP.Services)
	if cfg.UDP != nil {
		routers, services = routers+len(cfg.UDP.Routers), services+len(cfg.UDP.Services)
	}
	if cfg.HTTP != nil {
		routers, services = routers+len(cfg.HTTP.Routers), services+len(cfg.HTTP.Services)
	}
	return routers, services
}

func newConfig() *cobra.Command {
	return newParent(&cobra.Command{Use: "config", Short: "Print, apply or roll back a configuration"},
		newConfigDump(), inspection(newConfigShow()), newConfigDiff(), newConfigSchema(), withReason(newApply()),
		inspection(newConfigHistory()), withReason(newRollback()))
}

func newConfigSchema() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "schema",
		Short:   "Print the JSON Schema of the configuration",
		Long:    "Print the JSON Schema of the configuration, for completion and validation in editors.",
		Example: "  weir config schema > weir.schema.json",
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			text, err := config.Schema()
			if err == nil {
				_, err = cmd.OutOrStdout().Write(text)
			}
			return err
		},
	}
	addOutputFlag(cmd) // both formats are JSON
	return cmd
}

func newConfigDump() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "dump [FILE|DIR...]",
		Short: "Print the effective configuration",
		Long: `Print the configuration that results from the files, defaults, environment variables and flags.
Secrets are replaced by (hidden). For output that weir can load, use --secrets.

` + configPathsHelp + "\n" + settingFlagsHelp,
		Example: `  weir config dump weir.yaml
  weir config dump weir.yaml --secrets -o json`,
	}
	addConfigFlag(cmd)
	addSettingFlags(cmd)
	addOutputFlag(cmd)
	secrets := cmd.Flags().Bool("secrets", false, "print secrets")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cfg, err := loadConfig(cmd, args)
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
		return printYAML(cmd, text)
	}
	return cmd
}

func loadConfig(cmd *cobra.Command, args []string) (*config.Config, error) {
	l, err := configLoader(cmd, args)
	if err != nil {
		return nil, err
	}
	return l.Load()
}
