package kubernetes

import (
	"context"
	"net/http"
)

// EnsureSecret creates a Secret in the client's namespace. An existing Secret keeps its entries, and is protected from
// deployment tools, which delete an object when it disappears from their manifests.
func (c *Client) EnsureSecret(ctx context.Context, name string, entries map[string]string) error {
	path := "/api/v1/namespaces/" + c.config.Namespace + "/secrets"
	err := c.Create(ctx, path, map[string]any{
		"apiVersion": "v1", "kind": "Secret", "metadata": map[string]string{"name": name}, "stringData": entries,
	})
	if codeOf(err) != http.StatusConflict {
		return err
	}
	annotations := map[string]any{
		"helm.sh/resource-policy":                          "keep",
		"argocd.argoproj.io/sync-options":                  "Prune=false",
		"argocd.argoproj.io/compare-options":               "IgnoreExtraneous",
		"kustomize.toolkit.fluxcd.io/prune":                "disabled",
		"kubectl.kubernetes.io/last-applied-configuration": nil,
	}
	return c.Patch(ctx, path+"/"+name, map[string]any{"metadata": map[string]any{"annotations": annotations}})
}
