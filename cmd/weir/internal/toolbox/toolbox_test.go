package toolbox

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestHealthChecks(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/ping" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, "OK ", r.Host == "a.test")
	}))
	defer server.Close()
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	t.Setenv("PORT", port)
	for _, tt := range []struct {
		script string
		code   int
		output string // a prefix; empty means no output
	}{
		{"wget --quiet --tries=1 --spider http://127.0.0.1:$PORT/ping || exit 1", 0, ""},
		{"wget -nv -t1 --spider 127.0.0.1:${PORT}/down >/dev/null 2>&1 || exit 7", 7, ""},
		{"wget -q -O /dev/null 127.0.0.1:$PORT/down", 1, "wget: http://127.0.0.1:" + port + "/down returned 503"},
		{`wget -qO- --header "Host: a.test" "127.0.0.1:${UNSET_PORT:-` + port + `}/ping"`, 0, "OK true"},
		{"wget -qO- 127.0.0.1:$PORT/ping | grep -qi '^ok' && echo up; exit", 0, "up\n"},
		{"wget -qO- 127.0.0.1:$PORT/ping | grep -q down && echo up | grep up", 1, ""},
		{"nc -z 127.0.0.1 $PORT\nfalse || true", 0, ""},
		{`echo '$PORT' a\ b`, 0, "$PORT a b\n"},
		{"no-such-program 2> /dev/null", 127, ""},
		{"wget --post-data=x 127.0.0.1", 1, "wget: unknown flag"},
		{"echo $(true)", 1, `sh: "$(true)" is not supported`},
		{"if true; then exit 0; fi", 1, `sh: "if" is not supported`},
		{"echo a > file", 1, `sh: "> file" is not supported`},
		{"true &", 1, `sh: "&" is not supported`},
		{"true ||", 1, "sh: no command after ||"},
		{"echo 'a", 1, "sh: a quote is not closed"},
	} {
		var out strings.Builder
		code, _ := Run("sh", []string{"-c", tt.script}, Streams{Out: &out, Err: &out})
		if code != tt.code || !strings.HasPrefix(out.String(), tt.output) || (tt.output == "" && out.Len() > 0) {
			t.Errorf("%s: exit code %d, output %q", tt.script, code, &out)
		}
	}
}
