//go:build system

package l4

import (
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestLoadingRedisRefusesTheListedCommands(t *testing.T) {
	t.Parallel()
	host, port, _ := net.SplitHostPort(weirtest.Redis(t, weirtest.RedisOptions{}).Addr)
	query := append([]string{"-h", host, "-p", port, "--raw", "COMMAND", "INFO"}, refusedWhileLoading...)
	out, err := weirtest.TryRun(t, "redis-cli", query...)
	if err != nil {
		t.Fatal(err, out)
	}
	words := strings.Fields(out)
	if slices.Contains(words, "loading") {
		t.Error("a listed command has the flag loading")
	}
	for _, name := range refusedWhileLoading {
		if !slices.Contains(words, name) || !isRefusedWhileLoading([]byte(name)) {
			t.Errorf("Redis does not know %s, or the list is not sorted", name)
		}
	}
}
