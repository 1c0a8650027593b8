package main

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server"
)

func newCheck() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check [FILE|DIR...]",
		Short: "Validate a configuration",
		Long: `Validate a configuration, with the certificates and keys that it names, and print all errors.
It opens no sockets, so it is safe to use next to a running weir. Warnings do not change the exit code.
--host also says what limits this machine sets: open files, ports, buffers, the kernel's table of connections.

Exit codes: 0 valid, 1 errors, 2 wrong command line.`,
		Example: `  weir check -c weir.yaml
  weir check -c /etc/weir --json
  weir check -c weir.yaml --host`,
	}
	addConfigFlag(cmd)
	addSettingFlags(cmd)
	asJSON := cmd.Flags().Bool("json", false, "print errors and warnings as JSON")
	host := cmd.Flags().Bool("host", false, "also check the limits of this machine")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		l, err := configLoader(cmd, args)
		if err != nil {
			return err
		}
		return check(cmd, l, *asJSON, *host)
	}
	return cmd
}

// checkResult is what check --json prints.
type checkResult struct {
	OK       bool            `json:"ok"`
	Problems config.Problems `json:"problems"`
	Warnings config.Problems `json:"warnings"`

	Host       []server.HostFinding      `json:"host,omitempty"`       // with --host
	Forwarding []config.ForwardingChoice `json:"forwarding,omitempty"` // of entrypoints with forwarding: auto
}

// check validates the configuration and prints the result.
func check(cmd *cobra.Command, l config.Loader, asJSON, host bool) error {
	l.Strict = true
	cfg, err := l.Load()
	if err == nil {
		err = server.Check(cfg)
	}
	var problems, warnings config.Problems
	if err != nil && !errors.As(err, &problems) {
		return err
	}
	var choices []config.ForwardingChoice
	if cfg != nil {
		warnings, choices = cfg.Warnings(), cfg.ForwardingChoices()
	}
	var findings []server.HostFinding
	if host && err == nil {
		findings = server.CheckHost(cfg)
	}
	out := cmd.OutOrStdout()
	if asJSON {
		enc := json.NewEncoder(out)
		enc.SetIndent("", "  ")
		if err := enc.Encode(checkResult{err == nil, append(config.Problems{}, problems...), append(config.Problems{}, warnings...), findings, choices}); err != nil {
			return err
		}
		return failed(err)
	}
	for _, p := range problems {
		fmt.Fprintln(cmd.ErrOrStderr(), p)
	}
	for _, p := range warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", p)
	}
	for _, f := range findings {
		fmt.Fprintf(cmd.ErrOrStderr(), "host: %s (%s)\n", f.Text, f.Mend)
	}
	for _, c := range choices {
		if c.Kernel {
			fmt.Fprintf(out, "entryPoints.%s: the kernel forwards\n", c.EntryPoint)
		} else {
			fmt.Fprintf(out, "entryPoints.%s: weir relays, because of %s\n", c.EntryPoint, c.Why)
		}
	}
	if err == nil {
		routers, services := len(cfg.TCP.Routers), len(cfg.TCP.Services)
		if cfg.UDP != nil {
			routers, services = routers+len(cfg.UDP.Routers), services+len(cfg.UDP.Services)
		}
		if cfg.HTTP != nil {
			routers, services = routers+len(cfg.HTTP.Routers), services+len(cfg.HTTP.Services)
		}
		fmt.Fprintf(out, "ok: %s, %s, %s\n", count(len(cfg.EntryPoints), "entrypoint"), count(routers, "router"), count(services, "service"))
	}
	return failed(err)
}

// failed returns a reportedError in place of err, which has been printed.
func failed(err error) error {
	if err == nil {
		return nil
	}
	return reportedError{}
}
