//go:build system

package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/localsocket"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestLocalSocket checks who may do what without a token, when the endpoint requires a login.
func TestLocalSocket(t *testing.T) {
	t.Parallel()
	token := t.TempDir() + "/token"
	if err := os.WriteFile(token, []byte("0123456789abcdef0123456789abcdef"), 0o600); err != nil {
		t.Fatal(err)
	}
	config := fmt.Sprintf("admin: {address: %q, login: always, tokens: {ops: {file: %s, role: full}}}\n",
		weirtest.FreeAddr(t), token)
	w := weirtest.Weir(t, config)
	name := strings.TrimSpace(weirtest.Run(t, "curl", "-s", "-X", "POST", "--noproxy", "*", "-o", "/dev/null",
		"-w", "%header{Weir-Local-Socket}", w.Admin+"/api/v1/reload"))
	if !localsocket.IsName(name) {
		t.Fatalf("the refusal names the socket %q, want a local socket", name)
	}
	expand := strings.NewReplacer("weir", weirtest.Binary(t), "ADMIN", w.Admin, "PID", fmt.Sprint(w.PID()), "NAME", name,
		"POST", "curl -s -X POST -w status=%{http_code} --noproxy *",
		"LOCAL", "--abstract-unix-socket "+strings.TrimPrefix(name, "@")+" localhost")
	expect := func(command, want string) {
		t.Helper()
		words := strings.Fields(expand.Replace(command))
		out, err := exec.Command(words[0], words[1:]...).CombinedOutput()
		if got := fmt.Sprint(string(out), err); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
	expect("weir reload --admin ADMIN", "is active")
	expect("weir reload --pid PID", "is active")
	expect("POST LOCAL/api/v1/reload", "status=200")
	expect("POST ADMIN/api/v1/reload", "status=401") // as through a proxy that runs as root
	expect("POST LOCAL/api/v1/rollback", "status=403")
	expect("weir status --admin ADMIN", "log in")
	expect("weir status --admin unix:NAME", "only reload and upgrade")
	expect("setpriv --reuid 65534 POST LOCAL/api/v1/reload", "status=000")
	expect("unshare --pid --fork weir reload --admin ADMIN", "log in")

	w.Write(config + fmt.Sprintf("entryPoints: {taken: {address: %q}}", weirtest.Serve(t, weirtest.Echo).Addr))
	expect("weir reload --pid PID", "address already in use")
	expect("weir reload --pid PID", "exit status 1")
}
