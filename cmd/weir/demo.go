package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/cmd/weir/internal/demo"
)

func newDemo() *cobra.Command {
	scenes := demo.Scenes()
	var names []string
	summaries := ""
	for _, s := range scenes {
		names, summaries = append(names, s.Name), summaries+fmt.Sprintf("\n  %-8s %s", s.Name, s.Summary)
	}
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run a demo with sample servers, traffic and a failure",
		Long: `Run weir and sample servers on free loopback ports. The demo sends traffic, stops one server, and
prints the dashboard's URL and commands to try. It installs nothing and leaves no files. Ctrl-C ends
it.

--scene shows a scenario under load instead, in about a minute. The first two leave a log file:` + summaries,
		Example: `  weir demo
  weir demo --scene tier
  weir demo --nodes 3`,
		Args: noArgs,
	}
	scene := cmd.Flags().String("scene", "", "`name` of a scene to show")
	completeFlag(cmd, "scene", names...)
	nodes := cmd.Flags().Int("nodes", 1,
		fmt.Sprintf("`number` of nodes, 1 to %d; several form a cluster", demo.MaxNodes))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *nodes < 1 || *nodes > demo.MaxNodes {
			return usage(cmd, fmt.Errorf("--nodes %d: use 1 to %d", *nodes, demo.MaxNodes))
		}
		ctx, stop := untilSignal()
		defer stop()
		o := demo.Options{Out: cmd.OutOrStdout(), Log: cmd.ErrOrStderr(), Build: build(), Program: shellCommand()}
		if *scene == "" {
			return demo.Run(ctx, *nodes, o)
		}
		i := slices.Index(names, *scene)
		if i < 0 {
			return usage(cmd, fmt.Errorf("unknown scene %q: use one of %s", *scene, strings.Join(names, ", ")))
		}
		o.Log = io.Discard
		if err := scenes[i].Run(ctx, o); err != nil {
			return fmt.Errorf("demo %s: %w", *scene, err)
		}
		return nil
	}
	cmd.AddCommand(newDemoServer())
	return cmd
}

// newDemoServer returns the command that runs a sample server.
func newDemoServer() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "server NAME [ADDRESS]",
		Short: "Run a sample server",
		Long: `Run an HTTP server that responds to every request with its name, and print its address. Without a
host in ADDRESS, it listens on 127.0.0.1. Without ADDRESS, it selects a free port.`,
		Example: "  weir demo server blue :3000",
		Args:    argCount(1, 2),
	}
	echo := cmd.Flags().Bool("echo", false, "echo lines over TCP instead of serving HTTP")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, stop := untilSignal()
		defer stop()
		address := strings.Join(args[1:], "")
		if strings.HasPrefix(address, ":") {
			address = "127.0.0.1" + address
		}
		return demo.RunServer(ctx, args[0], address, *echo, cmd.OutOrStdout())
	}
	return cmd
}

// untilSignal returns a context that ends with SIGINT or SIGTERM.
func untilSignal() (context.Context, context.CancelFunc) {
	return signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
}

// shellCommand returns the word that runs this program in a shell: weir if PATH leads to it, otherwise its path.
func shellCommand() string {
	program, err := os.Executable()
	onPath, _ := exec.LookPath("weir")
	own, _ := os.Stat(program)
	found, _ := os.Stat(onPath)
	switch {
	case err != nil || os.SameFile(own, found):
		return "weir"
	case regexp.MustCompile(`^[\w/.-]+$`).MatchString(program):
		return program
	}
	return "'" + strings.ReplaceAll(program, "'", `'\''`) + "'"
}
