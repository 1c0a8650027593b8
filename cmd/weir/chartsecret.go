package main

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// secretAttempts allows for the delay until a new pod's network and permissions work.
const secretAttempts = 15

// newChartSecret returns the command for the hook of the Helm charts.
func newChartSecret() *cobra.Command {
	cmd := &cobra.Command{
		Use:    "chart-secret NAME TOKEN...",
		Short:  "Create a Kubernetes Secret with a cluster key and tokens, unless it exists",
		Hidden: true,
		Args:   argCount(2, 3),
		RunE:   ensureChartSecret,
	}
	addOutputFlag(cmd)
	return cmd
}

func ensureChartSecret(cmd *cobra.Command, args []string) error {
	api, ok := kubernetes.InCluster()
	if !ok {
		return errors.New("cannot find the Kubernetes API server; run this command in a pod, with the full build of weir")
	}
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	entries := map[string]string{"key": base64.StdEncoding.EncodeToString(key)}
	for _, token := range args[1:] {
		entries[token] = rand.Text() + rand.Text()
	}
	client := kubernetes.New(api)
	for attempt := 1; ; attempt++ {
		err := client.EnsureSecret(cmd.Context(), args[0], entries)
		if err == nil {
			return printResult(cmd, map[string]string{"secret": args[0]}, "the Secret %s exists\n", args[0])
		}
		if attempt == secretAttempts || backoff.Sleep(cmd.Context(), 2*time.Second) != nil {
			return fmt.Errorf("create the Secret %s: %w", args[0], err)
		}
	}
}
