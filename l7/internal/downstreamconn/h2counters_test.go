package downstreamconn

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/l7/http2"
)

// TestManualListsTheWords holds the manual against the words that there are.
func TestManualListsTheWords(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "reference", "metrics.md"))
	if err != nil {
		t.Fatal(err)
	}
	words := append(append(goAwayWords[goAwayShutdown:], resetWords[:]...), http2.Reasons[:]...)
	for _, word := range words {
		if label := "`" + strings.ReplaceAll(word, "-", "_") + "`"; !strings.Contains(string(text), label) {
			t.Errorf("docs/reference/metrics.md does not explain %s", label)
		}
	}
}
