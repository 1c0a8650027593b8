package flow

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestManualListsTheCauses checks that the manual's table of dropped datagrams has all drop reasons.
func TestManualListsTheCauses(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("..", "..", "docs", "reference", "metrics.md"))
	if err != nil {
		t.Fatal(err)
	}
	for cause := NotDropped + 1; cause < dropReasonEnd; cause++ {
		if row := fmt.Sprintf("\n| `%s` | ", cause); !strings.Contains(string(text), row) {
			t.Errorf("docs/reference/metrics.md has no row for %s", cause)
		}
	}
}
