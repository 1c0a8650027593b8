package rule

import (
	"strings"
	"testing"
)

func FuzzAnyItem(f *testing.F) {
	for _, line := range []string{"", "a, b,", `"a,\",b", c`, `"\`} {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		var items []string
		AnyItem([]byte(line), func(item []byte) bool {
			items = append(items, string(item))
			return false
		})
		compact := strings.NewReplacer(" ", "", "\t", "").Replace
		if compact(strings.Join(items, ",")) != compact(line) {
			t.Errorf("got the items %q for %q", items, line)
		}
	})
}

func TestHideRawQuery(t *testing.T) {
	if got, want := Hide("RawQueryRegexp(`secret`)"), "RawQueryRegexp((hidden))"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
