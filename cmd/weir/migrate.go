package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/internal/file/textfile"
	"github.com/weirlb/weir/internal/provider/gateway"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

func newMigrate() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "migrate",
		Short: "Say what another load balancer's configuration becomes in weir",
		Args:  noArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },

		SuggestionsMinimumDistance: 2,
	}
	cmd.AddCommand(newMigrateIngress())
	return cmd
}

func newMigrateIngress() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ingress [FILE...]",
		Short: "Say which annotations of ingress-nginx weir translates",
		Long: `Say what becomes of each annotation of ingress-nginx and Traefik when weir serves the ingresses of a cluster: translated, not needed,
not supported, or wrong. It reads manifests from files, - for the standard input, or else from the cluster, and changes nothing.

Exit codes: 0 nothing is lost, 1 something is, or the ingresses cannot be read, 2 wrong command line.`,
		Example: `  weir migrate ingress
  weir migrate ingress shop.yaml
  kubectl get ingress -A -o yaml | weir migrate ingress -`,
	}
	kubeconfig := cmd.Flags().String("kubeconfig", "", "kubectl's configuration `file` (default $KUBECONFIG, else ~/.kube/config)")
	namespace := cmd.Flags().StringP("namespace", "n", "", "only this namespace of the cluster")
	all := cmd.Flags().Bool("all", false, "also print what is translated")
	cmd.RunE = func(cmd *cobra.Command, files []string) error {
		cluster, err := readManifests(cmd, files)
		if len(files) == 0 {
			cluster, err = readCluster(cmd.Context(), *kubeconfig, *namespace)
		}
		if err != nil {
			return err
		}
		return reportNotes(cmd, cluster, *all)
	}
	return cmd
}

func readManifests(cmd *cobra.Command, files []string) (*gateway.Cluster, error) {
	c := new(gateway.Cluster)
	for _, name := range files {
		in := cmd.InOrStdin()
		if name != "-" {
			f, err := os.Open(name)
			if err != nil {
				return nil, err
			}
			defer f.Close()
			in = f
		}
		text, err := io.ReadAll(in)
		if err == nil {
			err = c.ReadManifests(bytes.NewReader(textfile.Decode(text)))
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return c, nil
}

func readCluster(ctx context.Context, file, namespace string) (*gateway.Cluster, error) {
	home, _ := os.UserHomeDir()
	api, err := kubernetes.FromFile(cmp.Or(file, os.Getenv("KUBECONFIG"), filepath.Join(home, ".kube", "config")))
	if err != nil {
		if own, ok := kubernetes.InCluster(); ok && file == "" {
			api, err = own, nil
		}
	}
	if err != nil {
		return nil, err
	}
	if ctx == nil {
		ctx = context.Background()
	}
	within, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var namespaces []string
	if namespace != "" {
		namespaces = []string{namespace}
	}
	return gateway.FetchIngresses(within, kubernetes.New(api), namespaces)
}

// reportNotes prints a table and a summary.
func reportNotes(cmd *cobra.Command, c *gateway.Cluster, all bool) error {
	if len(c.Ingresses) == 0 {
		return errors.New("there are no ingresses")
	}
	total, lines := make(map[gateway.Effect]int), 0
	w := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 0, 2, ' ', 0)
	for _, n := range gateway.Notes(c) {
		total[n.Effect]++
		if !all && n.Effect != gateway.Unsupported && n.Effect != gateway.Invalid {
			continue
		}
		if lines++; lines == 1 {
			fmt.Fprintln(w, "INGRESS\tANNOTATION\tRESULT\tREASON")
		}
		fmt.Fprintf(w, "%s/%s\t%s\t%s\t%s\n", cmp.Or(n.Ingress.Metadata.Namespace, "default"), n.Ingress.Metadata.Name, n.Annotation, n.Effect, n.Text)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%d ingresses; annotations: %d translated, %d not needed, %d not supported, %d wrong\n",
		len(c.Ingresses), total[gateway.Translated], total[gateway.Unneeded], total[gateway.Unsupported], total[gateway.Invalid])
	if total[gateway.Unsupported]+total[gateway.Invalid] > 0 {
		return reportedError{}
	}
	return nil
}
