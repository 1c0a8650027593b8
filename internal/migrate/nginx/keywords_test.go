package nginx

import (
	"slices"
	"testing"

	"github.com/weirlb/weir/internal/migrate/internal/grammar"
)

func TestGrammarHasAllKeywords(t *testing.T) {
	for _, k := range slices.Concat(serverKeywords[:2], upstreamKeywords[:1], serverParameters) {
		if missing := grammar.Nginx().Missing(k.Names); missing != nil {
			t.Errorf("nginx.txt lacks %q", missing)
		}
	}
}
