//go:build system

package e2e_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestVarnishtest runs the cases in testdata/vtc: varnishtest is client and server, weir is in between. Clients connect to
// ${weir_addr} and ${weir_port}; the server must listen on ${server_addr}:${server_port}, which gets all requests.
func TestVarnishtest(t *testing.T) {
	t.Parallel()
	cases, err := filepath.Glob("testdata/vtc/*.vtc")
	if err != nil || len(cases) == 0 {
		t.Fatalf("no cases: %v", err)
	}
	for _, file := range cases {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".vtc"), func(t *testing.T) {
			t.Parallel()
			server := weirtest.FreeAddr(t)
			w := weirtest.Weir(t, "engine: { loops: 1 }\n"+site("", ", connect: { retries: 0 }", server))
			weirAddr := addressOf(t, w, "web")
			out, err := weirtest.TryRun(t, "varnishtest", "-t", "30", "-b", "4M",
				"-D", "weir_addr=127.0.0.1", "-D", "weir_port="+portOf(weirAddr), "-D", "server_addr=127.0.0.1", "-D", "server_port="+portOf(server), file)
			if err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}
