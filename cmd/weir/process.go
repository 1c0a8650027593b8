package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/flavor"
	"github.com/weirlb/weir/internal/versioninfo"
	"github.com/weirlb/weir/server"
)

// version and commit are set by the linker, as in -X main.version=v1.2.3. If they are empty, the source's version
// and the binary's build information are used.
var version, commit string

// build returns the version and commit of this binary.
func build() server.Build {
	b := server.Build{Version: cmp.Or(version, versioninfo.Number), Commit: commit}
	if info, ok := debug.ReadBuildInfo(); ok {
		b.Commit = cmp.Or(b.Commit, revision(info.Settings))
	}
	b.Commit = cmp.Or(b.Commit, "unknown")
	return b
}

// sourceVersion returns the query with which the go command finds this binary's source. The version number would not
// do, because it needs no tag.
func sourceVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok && strings.HasPrefix(info.Main.Version, "v") {
		return info.Main.Version
	}
	return build().Commit
}

// revision returns the commit from the build settings, or an empty string if it is unknown.
func revision(settings []debug.BuildSetting) string {
	hash, modified := "", ""
	for _, s := range settings {
		switch {
		case s.Key == "vcs.revision":
			hash = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			modified = "-modified"
		}
	}
	if hash == "" {
		return ""
	}
	return hash + modified
}

// versionLine is what `weir version` and `weir --version` print.
func versionLine() string {
	b := build()
	return fmt.Sprintf("weir %s, commit %s, %s %s/%s, %s build\n",
		b.Version, b.Commit, runtime.Version(), runtime.GOOS, runtime.GOARCH, flavor.Name)
}

func newVersion() *cobra.Command {
	cmd := &cobra.Command{Use: "version", Short: "Print the version", Args: noArgs}
	addOutputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		b := build()
		v := admin.Version{Version: b.Version, Commit: b.Commit, GoVersion: runtime.Version(), Flavor: flavor.Name}
		return printResult(cmd, v, "%s", versionLine())
	}
	return cmd
}

func newUpgrade() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "upgrade",
		Short: "Replace the weir process with zero downtime",
		Long: `Start a new weir process from the same path with the same arguments, and wait until it serves
traffic. The new process takes over all listening sockets and UDP flows. After the probation, it also
takes over TCP connections in plaintext or with TLS passthrough, unless engine.upgradeConnections is
drain. The old process finishes its other connections and then exits.

If the new process does not become ready, the old process continues, and the command prints the
reason and exits with 1. SIGUSR2 starts the same upgrade and logs the result.

` + localHelp,
		Example: `  weir upgrade
  weir upgrade --timeout 5m`,
		Args: noArgs,
	}
	addAdminFlags(cmd)
	addPIDFlag(cmd)
	timeout := cmd.Flags().Duration("timeout", admin.DefaultUpgradeTimeout,
		"maximum `time` until the new process is ready, at most 1h")
	probation := cmd.Flags().Duration("probation", admin.DefaultProbation,
		"`time` during which the old process takes over again if the new one exits, at most 1h")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := resolvePID(cmd); err != nil {
			return err
		}
		return callWithin(cmd, *timeout+callTimeout, func(ctx context.Context, c *admin.Client) error {
			result, err := c.Upgrade(ctx, *timeout, *probation)
			if err != nil {
				return err
			}
			return printResult(cmd, result, "process %d serves, version %s\n", result.PID, result.Version)
		})
	}
	return cmd
}

func newLogLevel() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "log-level [debug|info|warn|error]",
		Short: "Show or set the log level of a running weir",
		Long: "Set the log level until weir restarts or log.level changes in its configuration. With --for,\n" +
			"the configured level returns after that time. To record every connection, enable the access log.\n" +
			"Without a level, print the current one.",
		Example:   "  weir log-level debug --for 10m",
		Args:      argCount(0, 1),
		ValidArgs: []string{"debug", "info", "warn", "error"},
	}
	addAdminFlags(cmd)
	limit := cmd.Flags().Duration("for", 0, "`time` after which the configured level returns, at most 24h; 0 means never")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 && *limit != 0 {
			return usage(cmd, errors.New("--for needs a level"))
		}
		if len(args) == 0 {
			return printLogLevel(cmd)
		}
		if !slices.Contains(cmd.ValidArgs, args[0]) {
			return usage(cmd, fmt.Errorf("level %q is not one of %s", args[0], strings.Join(cmd.ValidArgs, ", ")))
		}
		return call(cmd, func(ctx context.Context, c *admin.Client) error {
			if err := c.SetLogLevelFor(ctx, args[0], *limit); err != nil {
				return err
			}
			return printResult(cmd, admin.LogLevel{Level: args[0], Seconds: limit.Seconds()}, "")
		})
	}
	return cmd
}

func printLogLevel(cmd *cobra.Command) error {
	status, err := fetch(cmd, (*admin.Client).Status)
	if err != nil {
		return err
	}
	return printResult(cmd, admin.LogLevel{Level: status.LogLevel}, "%s\n", printable(status.LogLevel))
}
