package main

import (
	"context"
	"fmt"
	"io"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/cmd/weir/internal/demo"
)

func newDemo() *cobra.Command {
	nodes, scene, scenes := 1, "", demo.Scenes()
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run a demo on loopback, with commands to try",
		Long: `Run weir with small backends on free loopback ports, and print commands to try. With --nodes it is a cluster.
It installs nothing and leaves no files. Ctrl-C ends it.

With --scene, show one feature under load instead, in about a minute:` + describeScenes(scenes),
		Example: `  weir demo
  weir demo --nodes 3`,
		Args: noArgs,
	}
	cmd.Flags().StringVar(&scene, "scene", "", "show one feature under load")
	complete := cobra.FixedCompletions(sceneCompletions(scenes), cobra.ShellCompDirectiveNoFileComp)
	_ = cmd.RegisterFlagCompletionFunc("scene", complete) // fails only for unknown flags
	cmd.Flags().IntVar(&nodes, "nodes", 1,
		fmt.Sprintf("number of nodes, 1 to %d; several form a cluster", demo.MaxNodes))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if nodes < 1 || nodes > demo.MaxNodes {
			return usage(cmd, fmt.Errorf("--nodes %d: use 1 to %d", nodes, demo.MaxNodes))
		}
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
		defer stop()
		o := demo.Options{Out: cmd.OutOrStdout(), Log: cmd.ErrOrStderr(), Build: build()}
		if scene != "" {
			s, err := findScene(scenes, scene)
			if err != nil {
				return usage(cmd, err)
			}
			o.Log = io.Discard
			if err := s.Run(ctx, o); err != nil {
				return fmt.Errorf("demo %s: %w", s.Name, err)
			}
			return nil
		}
		return demo.Run(ctx, nodes, o)
	}
	return cmd
}

// findScene returns the scene with a name.
func findScene(scenes []demo.Scene, name string) (demo.Scene, error) {
	var names []string
	for _, s := range scenes {
		if s.Name == name {
			return s, nil
		}
		names = append(names, s.Name)
	}
	return demo.Scene{}, fmt.Errorf("--scene %s: no such scene, there are: %s", name, strings.Join(names, ", "))
}

// describeScenes returns a line for each scene, for the help.
func describeScenes(scenes []demo.Scene) string {
	var b strings.Builder
	for _, s := range scenes {
		fmt.Fprintf(&b, "\n  %-8s %s", s.Name, s.Summary)
	}
	return b.String()
}

func sceneCompletions(scenes []demo.Scene) []cobra.Completion {
	var names []cobra.Completion
	for _, s := range scenes {
		names = append(names, cobra.CompletionWithDesc(s.Name, s.Summary))
	}
	return names
}

// newDemoBackend returns the command that runs a backend of the demo as its own process, so that the user can kill it.
func newDemoBackend() *cobra.Command {
	return &cobra.Command{
		Use:    "demo-backend NAME [ADDRESS]",
		Short:  "Run an echo backend of the demo",
		Hidden: true,
		Args:   argCount(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			addr := ""
			if len(args) == 2 {
				addr = args[1]
			}
			return demo.RunBackend(ctx, args[0], addr, cmd.OutOrStdout())
		},
	}
}
