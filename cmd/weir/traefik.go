package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	_ "time/tzdata" // Traefik's image honors TZ, and weir's images have no time zone files

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirlb/weir/cmd/weir/internal/toolbox"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/httpclient"
)

// This file lets weir run in Traefik's place: with Traefik's command line, and under the names that Traefik's image
// has.

const traefikHelp = `weir also starts as Traefik does: with flags such as --entryPoints.web.address=:80 or --configFile,
with TRAEFIK_ environment variables, or with a traefik.yml, .yaml or .toml in one of Traefik's locations.`

// executeAs runs the program under the name with which it was started, and returns the exit code.
func executeAs(name string, args []string, s toolbox.Streams) int {
	if code, ok := toolbox.Run(name, args, s); ok {
		return code
	}
	switch {
	case name == "entrypoint.sh":
		return executeEntrypoint(args, s.Err)
	case name != "traefik":
		return execute(args, s.Out, s.Err)
	case len(args) > 0 && args[0] == "traefik":
		args = args[1:]
	}
	switch {
	case len(args) > 0 && args[0] == "healthcheck":
		return report(healthcheck(config.FindTraefik(args[1:], os.Environ()), s.Out), s.Err)
	case slices.Equal(args, []string{"version"}):
		fmt.Fprintf(s.Out, "Version:      %s\nCodename:     weir\nGo version:   %s\nOS/Arch:      %s/%s\n",
			build().Version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
		return exitOK
	case len(args) == 0 || (strings.HasPrefix(args[0], "-") && !slices.ContainsFunc(args, isHelpFlag)):
		args = append([]string{"run", "--"}, args...)
	}
	return execute(args, s.Out, s.Err)
}

func isHelpFlag(arg string) bool { return arg == "-h" || arg == "--help" || arg == "--version" }

// executeEntrypoint replaces this process by a container's command. The default program is traefik.
func executeEntrypoint(args []string, stderr io.Writer) int {
	if len(args) == 0 || !isProgram(args[0]) {
		args = append([]string{"traefik"}, args...)
	}
	path, err := exec.LookPath(args[0])
	if err == nil {
		err = syscall.Exec(path, args, os.Environ())
	}
	return report(fmt.Errorf("start %s: %w", args[0], err), stderr)
}

func isProgram(name string) bool {
	_, err := exec.LookPath(name)
	return err == nil || filepath.IsAbs(name)
}

// healthcheck implements Traefik's command of that name.
func healthcheck(start *config.TraefikStart, stdout io.Writer) error {
	url, err := start.PingURL()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), healthTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, url, nil)
	if err != nil {
		return err
	}
	resp, err := httpclient.FollowingRedirects(&http.Transport{DisableKeepAlives: true}).Do(req)
	if err != nil {
		return err
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s returned %s", url, resp.Status)
	}
	fmt.Fprintln(stdout, "OK:", url)
	return nil
}

// traefikArgsKey is the context key for the arguments that splitTraefikArgs has removed.
type traefikArgsKey struct{}

// splitTraefikArgs separates Traefik's arguments from weir's. theirs is nil unless the command line is Traefik's. That
// is the case in these forms:
//
//   - weir FLAG..., if one of the flags is Traefik's
//   - weir without arguments, if Traefik would find a configuration and the output is not a terminal
//   - weir COMMAND FLAG..., if the command loads a configuration, no file is named, and only Traefik has one of the
//     flags
//   - weir COMMAND -- FLAG...
func splitTraefikArgs(args []string, stdout io.Writer) (own, theirs []string) {
	switch {
	case len(args) == 0 && screenOf(stdout).width == 0 && !config.FindTraefik(nil, os.Environ()).IsEmpty():
		return []string{"run"}, []string{}
	case len(args) == 0 || slices.ContainsFunc(args, isHelpFlag):
		return args, nil
	}
	cmd, rest, err := newRoot().Find(args)
	onlyTraefiks := func(arg string) bool { return config.IsTraefikFlag(arg) && lookupFlag(cmd.Flags(), arg) == nil }
	if strings.HasPrefix(args[0], "-") && slices.ContainsFunc(args, onlyTraefiks) {
		return splitTraefikArgs(append([]string{"run", "--"}, args...), stdout)
	}
	if err != nil || cmd.Flags().Lookup("config") == nil || cmd.Flags().Lookup("log.level") == nil {
		return args, nil
	}
	own = strings.Fields(cmd.CommandPath())[1:]
	if dash := slices.Index(rest, "--"); dash >= 0 && (dash+1 == len(rest) || strings.HasPrefix(rest[dash+1], "-")) {
		settings, theirs := partitionFlags(rest[dash+1:], cmd.Flags(), false)
		return slices.Concat(own, rest[:dash], settings), theirs
	}
	settings, theirs := partitionFlags(rest, cmd.Flags(), true)
	namesFile := func(arg string) bool { return lookupFlag(cmd.Flags(), arg) == cmd.Flags().Lookup("config") }
	if !slices.ContainsFunc(theirs, onlyTraefiks) || slices.ContainsFunc(rest, namesFile) ||
		!strings.HasPrefix(theirs[0], "-") {
		return args, nil
	}
	return append(own, settings...), theirs
}

// partitionFlags separates the flags that only weir has, with their values, from the other arguments. Unless short is
// true, flags with a single dash are among the other arguments.
func partitionFlags(args []string, known *pflag.FlagSet, short bool) (own, others []string) {
	others = []string{}
	for i := 0; i < len(args); i++ {
		f := lookupFlag(known, args[i])
		if f == nil || config.IsTraefikFlag(args[i]) || (!short && !strings.HasPrefix(args[i], "--")) {
			others = append(others, args[i])
			continue
		}
		own = append(own, args[i])
		if f.NoOptDefVal == "" && !strings.Contains(args[i], "=") && i+1 < len(args) {
			i++
			own = append(own, args[i])
		}
	}
	return own, others
}

// lookupFlag returns the flag that an argument names, or nil.
func lookupFlag(known *pflag.FlagSet, arg string) *pflag.Flag {
	name, _, _ := strings.Cut(arg, "=")
	if long, ok := strings.CutPrefix(name, "--"); ok {
		return known.Lookup(long)
	}
	if len(name) == 2 && name[0] == '-' {
		return known.ShorthandLookup(name[1:])
	}
	return nil
}

// traefikLoader returns a loader for the configuration that Traefik would use. ok is false if the command line is not
// Traefik's, and either it has no fallback or Traefik would find no configuration.
func traefikLoader(cmd *cobra.Command, fallback bool) (l config.Loader, ok bool) {
	args, _ := cmd.Context().Value(traefikArgsKey{}).([]string)
	if args == nil && !fallback {
		return l, false
	}
	start := config.FindTraefik(args, os.Environ())
	if args == nil && start.IsEmpty() {
		return l, false
	}
	for _, warning := range start.Warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "weir:", warning)
	}
	return config.Loader{Traefik: start, Flags: cmd.Flags()}, true
}
