package repo_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/provider/ingressnginx"
	"github.com/weirlb/weir/internal/provider/ingressnginx/snippet"
)

// TestIngressNginxReference compares the tables in the manual with the tables that the translation uses.
func TestIngressNginxReference(t *testing.T) {
	quoted := func(names []string) string { return "`" + strings.Join(names, "`, `") + "`" }
	table := func(all []ingressnginx.Annotation) string {
		text := "| Name | Result | Notes |\n|---|---|---|\n"
		for _, a := range all {
			text += fmt.Sprintf("| %s | %s | %s |\n", quoted(strings.Fields(a.Names)), a.Effect, a.Doc)
		}
		return text + "\n"
	}
	checkGenerated(t, "docs/reference/ingress-nginx.md", "## Annotations\n\n"+table(ingressnginx.Annotations)+
		"## ConfigMap\n\n"+table(ingressnginx.ConfigMapKeys)+
		"## Snippets\n\nweir translates these directives: "+quoted(snippet.Directives())+".\n\n")
}
