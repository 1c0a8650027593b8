package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/file/textfile"
	"github.com/weirlb/weir/internal/provider/gateway"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

func newMigrate() *cobra.Command {
	cmd := &cobra.Command{Use: "migrate", Short: "Migrate from HAProxy, keepalived, nginx, Traefik or ingress-nginx"}
	return newParent(cmd,
		newMigrateHAProxy(), newMigrateKeepalived(), newMigrateNginx(), newMigrateTraefik(), newMigrateIngress())
}

func newMigrateIngress() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ingress [FILE...]",
		Short: "Report which Ingress annotations weir supports",
		Long: `Report how weir handles each annotation of ingress-nginx and Traefik: translated, not needed, not
supported, or wrong. The command reads manifests from files or from standard input (-). Without
arguments, it reads the Ingresses of the Kubernetes cluster. It changes nothing. The report
assumes providers.kubernetesIngressNGINX with allowSnippetAnnotations.

Exit codes: 0 all annotations work, 1 some do not or the Ingresses cannot be read, 2 usage error.`,
		Example: `  weir migrate ingress
  weir migrate ingress shop.yaml
  kubectl get ingress -A -o yaml | weir migrate ingress -`,
	}
	kubeconfig := cmd.Flags().String("kubeconfig", "", "kubeconfig `file` (default: $KUBECONFIG or ~/.kube/config)")
	namespace := cmd.Flags().StringP("namespace", "n", "", "only the namespace with this `name`")
	all := cmd.Flags().Bool("all", false, "also list annotations that work")
	configMap := cmd.Flags().String("configmap", "",
		"also check the ConfigMap of ingress-nginx with this `namespace/name`")
	addOutputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, files []string) error {
		cluster, err := readManifests(cmd, files)
		if len(files) == 0 {
			cluster, err = readCluster(cmd.Context(), *kubeconfig, *namespace, *configMap)
		}
		if err != nil {
			return err
		}
		return reportAnnotations(cmd, cluster, *configMap, *all)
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

func readCluster(ctx context.Context, file, namespace, configMap string) (*gateway.Cluster, error) {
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
	within, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var namespaces []string
	if namespace != "" {
		namespaces = []string{namespace}
		if other, _, ok := strings.Cut(configMap, "/"); ok && other != namespace {
			namespaces = append(namespaces, other)
		}
	}
	c, err := gateway.FetchIngresses(within, kubernetes.New(api), namespaces)
	if err == nil && namespace != "" {
		c.Ingresses = slices.DeleteFunc(c.Ingresses,
			func(i *gateway.Ingress) bool { return i.Metadata.Namespace != namespace })
	}
	return c, err
}

// validator returns a function that checks a provider's objects, and returns the errors by path.
func validator(base *config.Config) func(map[string]any) map[string]string {
	return func(objects map[string]any) map[string]string {
		var all []config.Provided
		for _, path := range slices.Sorted(maps.Keys(objects)) {
			all = append(all, config.Provided{Path: path, Value: objects[path]})
		}
		_, problems := base.With(all)
		messages := make(map[string]string)
		for _, p := range problems {
			messages[p.Path] = p.Message
		}
		return messages
	}
}

// reportAnnotations prints a table and a summary. It returns an error if an annotation does not work.
func reportAnnotations(cmd *cobra.Command, c *gateway.Cluster, configMap string, all bool) error {
	if len(c.Ingresses) == 0 {
		return errors.New("there are no ingresses")
	}
	base, err := config.Parse("weir.yaml", []byte("providers: {kubernetesIngressNGINX: {}}"))
	if err != nil {
		return err
	}
	total, items := map[gateway.Effect]int{}, []map[string]string{}
	t := table{annotationHeadings}
	for _, n := range gateway.Notes(c, configMap, validator(base)) {
		total[n.Effect]++
		if all || n.Effect == gateway.Unsupported || n.Effect == gateway.Invalid {
			name := "ConfigMap " + configMap
			if n.Ingress != nil {
				name = cmp.Or(n.Ingress.Metadata.Namespace, "default") + "/" + n.Ingress.Metadata.Name
			}
			result := fmt.Sprint(n.Effect)
			t = append(t, []string{name, n.Annotation, result, n.Text})
			items = append(items,
				map[string]string{"ingress": name, "annotation": n.Annotation, "result": result, "reason": n.Text})
		}
	}
	text := ""
	if len(items) > 0 {
		text, _ = t.format(screenOf(cmd.OutOrStdout()))
	}
	const note = "Note: weir does not follow X-Accel-Redirect. Check whether your applications send this header.\n"
	err = printResult(cmd, items, "%s%s; annotations: %d translated, %d not needed, %d not supported, %d wrong\n"+note,
		text, count(len(c.Ingresses), "ingress"),
		total[gateway.Translated], total[gateway.Unneeded], total[gateway.Unsupported], total[gateway.Invalid])
	if err == nil && total[gateway.Unsupported]+total[gateway.Invalid] > 0 {
		return reportedError{}
	}
	return err
}
