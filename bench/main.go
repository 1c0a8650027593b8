package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/weirlb/weir/bench/load"
)

// The load tools are this program, started with these names as hidden commands.
const (
	serverTool   = "load-server"
	clientTool   = "load-client"
	streamsTool  = "load-streams"
	requestsTool = "load-requests"
	echoTool     = "load-echo"
	flowsTool    = "load-flows"
	holdTool     = "hold-namespace"

	trialTool    = "measure-fault"
	failoverTool = "measure-failover"
	crowdTool    = "measure-failover-load"

	holdConnectionsTool = "hold-connections"
)

// errUsage is returned for a wrong command line, after the error has been printed.
var errUsage = errors.New("usage")

// options has the values of the command line.
type options struct {
	scenarios []scenario
	rounds    int
	duration  time.Duration
	weir      string
	rivals    []balancer
	json      string // file for results; empty = none
	baseline  string // path of an earlier weir; empty = none
	profiles  string // directory; empty = none
	list      bool
	command   string // command line, for the results
}

func main() {
	err := run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	switch {
	case errors.Is(err, errUsage):
		os.Exit(2)
	case err != nil:
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(args []string, in io.Reader, out, errOut io.Writer) error {
	if len(args) > 2 && strings.HasPrefix(args[0], "load-") {
		m, err := newMeter(out, args[2:])
		if err != nil {
			return err
		}
		args, out = args[:2], m
	}
	if len(args) == 2 {
		switch args[0] {
		case serverTool:
			return load.ServerTool(args[1], in, out)
		case clientTool:
			return load.ClientTool(args[1], in, out)
		case streamsTool:
			return load.StreamsTool(args[1], in, out)
		case requestsTool:
			return load.RequestsTool(args[1], in, out)
		case echoTool:
			return load.EchoTool(args[1], in, out)
		case flowsTool:
			return load.FlowsTool(args[1], in, out)
		case trialTool:
			return runTrial(args[1], out)
		case failoverTool:
			return measureFailover(args[1], out, errOut)
		case crowdTool:
			return measureCrowd(args[1], out, errOut)
		case holdConnectionsTool:
			return holdConnections(args[1], in, out)
		case holdTool:
			_, err := io.Copy(io.Discard, in)
			return err
		}
	}
	// A second interrupt exits at once. The programs that are still running then get SIGTERM from the kernel.
	ctx, restore := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer restore()
	context.AfterFunc(ctx, restore)
	err := runBench(ctx, args, out, errOut)
	if errors.Is(err, flag.ErrHelp) {
		return nil
	}
	return err
}

// benchCommand runs a command with the arguments after its name.
type benchCommand func(ctx context.Context, args []string, out, errOut io.Writer) error

// commands are the measurements beside those of the scenarios.
var commands = map[string]benchCommand{
	clusterCommand:    commandOf(parseCluster, benchCluster),
	upgradeCommand:    commandOf(parseUpgrade, benchUpgrade),
	restartCommand:    commandOf(parseRestart, benchRestart),
	mistakeCommand:    commandOf(parseMistake, benchMistake),
	providersCommand:  commandOf(parseProviders, benchProviders),
	forwardingCommand: commandOf(parseForwarding, benchForwarding),
	wanCommand:        commandOf(parseWAN, benchWAN),
	faultsCommand:     commandOf(parseFaults, benchFaults),
	failoverCommand:   commandOf(parseFailover, benchFailover),
	crowdCommand:      commandOf(parseCrowd, benchCrowd),
}

func commandOf[O any](parse func(args []string, errOut io.Writer) (O, error), run func(ctx context.Context, o O, out, errOut io.Writer) error) benchCommand {
	return func(ctx context.Context, args []string, out, errOut io.Writer) error {
		o, err := parse(args, errOut)
		if err != nil {
			return err
		}
		return run(ctx, o, out, errOut)
	}
}

func runBench(ctx context.Context, args []string, out, errOut io.Writer) error {
	if len(args) > 0 && commands[args[0]] != nil {
		return commands[args[0]](ctx, args[1:], out, errOut)
	}
	if len(args) > 0 && args[0] == reportVerb {
		return report(args[1:], out, errOut)
	}
	o, err := parse(args, errOut)
	if err != nil {
		return err
	}
	if o.list {
		for _, s := range o.scenarios {
			fmt.Fprintf(out, "%-18s %s\n", s.name, s.title)
		}
		return nil
	}
	return measure(ctx, o, out, errOut)
}

func parse(args []string, errOut io.Writer) (options, error) {
	o := options{command: commandLine(args)}
	var names, rivals string
	var described []string
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.SetOutput(errOut)
	flags.StringVar(&names, "scenario", "all", "scenarios or families (default, tcp, udp, http, https, http2, http3) to run, comma-separated; see -list")
	flags.IntVar(&o.rounds, "rounds", 21, "rounds of each scenario, 1 to 100")
	flags.DurationVar(&o.duration, "duration", 100*time.Millisecond, "time measured for each balancer in a round, 20ms to 10m")
	flags.StringVar(&o.weir, "weir", "bin/weir", "path of weir; empty = measure only the rivals")
	flags.StringVar(&o.baseline, "baseline", "", "path of an earlier weir to compare with; it does not count as a rival")
	flags.StringVar(&rivals, "rivals", defaultRivals()+",dnsdist,traefik,caddy", "balancers to compare with, comma-separated")
	flags.Func("rival", "file that describes a further balancer to compare with; may be repeated", func(path string) error {
		described = append(described, path)
		return nil
	})
	flags.StringVar(&o.json, "json", usualResults, "file for all samples; empty = none")
	flags.StringVar(&o.profiles, "profiles", "", "directory for a CPU profile of weir in each scenario; requires weir built with -tags profiling")
	flags.BoolVar(&o.list, "list", false, "list the scenarios and exit")
	if err := readFlags(flags, args); err != nil {
		return o, err
	}
	wrong := func(format string, a ...any) (options, error) { return o, misused(flags, format, a...) }
	if o.rounds < 1 || o.rounds > 100 {
		return wrong("-rounds %d: use 1 to 100", o.rounds)
	}
	if o.duration < 20*time.Millisecond || o.duration > 10*time.Minute {
		return wrong("-duration %v: use 20ms to 10m", o.duration)
	}
	var err error
	if o.rivals, err = chooseRivals(split(rivals), described); err != nil {
		return wrong("%v", err)
	}
	if o.weir == "" && len(o.rivals) == 0 {
		return wrong("nothing to measure: neither -weir nor -rivals")
	}
	var unknown string
	if o.scenarios, unknown = chooseScenarios(scenarios(), names); unknown != "" {
		return wrong("unknown scenario %q; -list shows them", unknown)
	}
	return o, nil
}

// defaultRivals returns the rivals that every comparison has by default.
func defaultRivals() string { return "haproxy,nginx" }

// pinnedRivals is where scripts/bench-rivals.sh installs the rivals. It takes precedence over PATH.
const pinnedRivals = "/opt/weir-bench-rivals/bin"

// pinned returns the path of a rival in pinnedRivals, or else its name.
func pinned(name string) string {
	if path, err := findProgram(filepath.Join(pinnedRivals, name)); err == nil {
		return path
	}
	return name
}

// chooseRivals returns the balancers to compare with, by name and by description file.
func chooseRivals(names, described []string) ([]balancer, error) {
	var chosen []balancer
	for _, name := range names {
		b, ok := findBalancer(append(rivalBalancers(), traefik(), caddy(), dnsdist()), name)
		if !ok {
			return nil, fmt.Errorf("unknown rival %q; -rival takes a file that describes it", name)
		}
		b.binary = pinned(name)
		chosen = append(chosen, b)
	}
	for _, path := range described {
		b, err := readRival(path)
		if err != nil {
			return nil, err
		}
		chosen = append(chosen, b)
	}
	seen := map[string]bool{weirName: true, baselineName: true, directName: true}
	for _, b := range chosen {
		if seen[b.name] {
			return nil, fmt.Errorf("two balancers are called %s: rename one, or remove it from -rivals", b.name)
		}
		seen[b.name] = true
	}
	return chosen, nil
}

// commandLine returns the shell command for this run.
func commandLine(args []string) string {
	line := "go run ./bench"
	for _, arg := range args {
		if arg == "" || strings.ContainsAny(arg, " '\"$*?\\") {
			arg = "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
		}
		line += " " + arg
	}
	return line
}

// chooseScenarios returns the scenarios with the given names or families, in the order of all. unknown is a name
// without a match.
func chooseScenarios(all []scenario, names string) (chosen []scenario, unknown string) {
	wanted := split(names)
	for _, name := range wanted {
		known := func(s scenario) bool { return s.called(name) }
		if name != "all" && !slices.ContainsFunc(all, known) {
			return nil, name
		}
	}
	for _, s := range all {
		if slices.Contains(wanted, "all") || slices.ContainsFunc(wanted, s.called) {
			chosen = append(chosen, s)
		}
	}
	return chosen, ""
}

// split splits a list at commas and spaces. It drops empty items.
func split(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}

// readFlags parses a command line without arguments. The error is flag.ErrHelp, or errUsage after it has been printed.
func readFlags(flags *flag.FlagSet, args []string) error {
	if err := flags.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			return err
		}
		return errUsage
	}
	if flags.NArg() > 0 {
		return misused(flags, "unexpected argument %q", flags.Arg(0))
	}
	return nil
}

// misused prints an error of the command line and returns errUsage.
func misused(flags *flag.FlagSet, format string, a ...any) error {
	fmt.Fprintf(flags.Output(), "bench: "+format+"\n", a...)
	return errUsage
}
