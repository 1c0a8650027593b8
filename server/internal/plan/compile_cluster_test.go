package plan

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/server/internal/parttest"
)

func TestCheckReadsTheClustersKeys(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cluster.key")
	cfg := parttest.Parse(t, fmt.Sprintf(`cluster: { name: prod, bind: "10.0.0.1:7946", keyFile: %q }`, file))
	const good = "c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0"
	tests := []struct {
		name, text string // empty = no file
		want       string // empty = no error
	}{
		{"good", good + "\n", ""},
		{"not there", "", "cluster.keyFile: " + file + " cannot be read: no such file or directory"},
		{"bad", good + "\nhush?\n", file + ":2:5: not base64 (make a key with: openssl rand -base64 32)"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if tt.text == "" {
				_ = os.Remove(file)
			} else if err := os.WriteFile(file, []byte(tt.text), 0o600); err != nil {
				t.Fatal(err)
			}
			got := ""
			if err := Check(nil, cfg); err != nil {
				got = err.Error()
			}
			if (tt.want == "" && got != "") || !strings.HasSuffix(got, tt.want) || strings.Contains(got, "hush") {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestDefaultStateFile(t *testing.T) {
	env := func(values ...string) func(string) string {
		return func(key string) string {
			for i := 0; i < len(values); i += 2 {
				if values[i] == key {
					return values[i+1]
				}
			}
			return ""
		}
	}
	if got, want := defaultStateFile("a/b", "n", env("STATE_DIRECTORY", "/s:/t")), "/s/cluster-a%2Fb-n.json"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
