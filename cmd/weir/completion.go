package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

// completionTimeout is how long the shell of somebody who presses Tab waits for a running weir. Tests change it.
var completionTimeout = 500 * time.Millisecond

// addServiceCompletion completes the values of --service and --protocol.
func addServiceCompletion(cmd *cobra.Command) {
	// Both fail only for unknown flags.
	_ = cmd.RegisterFlagCompletionFunc("protocol", cobra.FixedCompletions([]string{"tcp", "udp", "http"}, cobra.ShellCompDirectiveNoFileComp))
	if cmd.Flag("service") != nil {
		_ = cmd.RegisterFlagCompletionFunc("service", func(cmd *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return serviceCompletions(knownBackends(cmd, "")), cobra.ShellCompDirectiveNoFileComp
		})
	}
}

// completeTarget completes the arguments SERVICE [BACKEND].
func completeTarget(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var names []cobra.Completion
	switch len(args) {
	case 0:
		names = serviceCompletions(knownBackends(cmd, ""))
	case 1:
		names = backendCompletions(knownBackends(cmd, args[0]))
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// knownBackends returns the backends of the running weir that the flags of cmd name, of one service or of all if service is
// empty. It returns none if weir does not answer in time.
func knownBackends(cmd *cobra.Command, service string) []admin.Backend {
	client, err := clientOf(cmd).client()
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), completionTimeout)
	defer cancel()
	backends, err := client.Backends(ctx, service, cmd.Flag("protocol").Value.String())
	if err != nil {
		return nil
	}
	return backends
}

// clientOf returns a client with the flags of cmd.
func clientOf(cmd *cobra.Command) *adminClient {
	value := func(flag string) string { return cmd.Flag(flag).Value.String() }
	return &adminClient{
		address: value("admin"), tokenFile: value("token-file"), caFile: value("ca-file"), certFile: value("cert-file"), keyFile: value("key-file"), output: "table",
	}
}

// serviceCompletions returns each service once, in the order of the backends.
func serviceCompletions(backends []admin.Backend) []cobra.Completion {
	var names []string
	servers := map[string]int{}
	for _, b := range backends {
		if servers[b.Service] == 0 {
			names = append(names, b.Service)
		}
		servers[b.Service]++
	}
	for i, name := range names {
		names[i] = cobra.CompletionWithDesc(name, fmt.Sprintf("backends: %d", servers[name]))
	}
	return names
}

func backendCompletions(backends []admin.Backend) []cobra.Completion {
	var names []cobra.Completion
	for _, b := range backends {
		state := b.Health
		if b.Draining {
			state += ", draining"
		}
		names = append(names, cobra.CompletionWithDesc(b.Address, state))
	}
	return names
}
