package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestAdminLogin runs the commands against an admin endpoint that requires a login, and replaces a token.
func TestAdminLogin(t *testing.T) {
	t.Parallel()
	ca, dir := weirtest.CA(t), t.TempDir()
	own, alice := ca.Server("127.0.0.1"), ca.Client("alice")
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	token, audit := file("view.token", strings.Repeat("v", 32)+"\n"), filepath.Join(dir, "audit.log")
	port := weirtest.FreePort(t)
	config := file("weir.yaml", fmt.Sprintf(`
admin:
  address: "127.0.0.1:%d"
  login: always
  auditLog: %q
  tls: { certFile: %q, keyFile: %q, caFiles: [%q], roles: { alice: full } }
  tokens: { view: { file: %q } }
`, port, audit, own.CertFile, own.KeyFile, ca.File, token))
	admin := []string{"--admin", fmt.Sprintf("127.0.0.1:%d", port), "--ca-file", ca.File}
	command := func(args ...string) (string, error) {
		return weirtest.TryRun(t, weirtest.Binary(t), append(args, admin...)...)
	}
	asAlice := []string{"--cert-file", alice.CertFile, "--key-file", alice.KeyFile}
	weirtest.Start(t, weirtest.Binary(t), []string{"run", "-c", config}, func() bool {
		_, err := command(append([]string{"status"}, asAlice...)...)
		return err == nil
	})
	for _, tt := range []struct {
		name string
		args []string
		want string // part of the output of a failure; empty = success
	}{
		{"no login", []string{"status"}, "use --token-file, WEIR_TOKEN or --cert-file"},
		{"token", []string{"status", "--token-file", token}, ""},
		{"token that may only read", []string{"log-level", "debug", "--token-file", token}, "view has the role readOnly, and this needs full"},
		{"certificate", append([]string{"log-level", "debug"}, asAlice...), ""},
		{"wrong token", []string{"status", "--token-file", file("wrong", "wrong")}, "wrong token"},
	} {
		if out, err := command(tt.args...); (err == nil) != (tt.want == "") || !strings.Contains(out, tt.want) {
			t.Errorf("%s: %v\n%s", tt.name, err, out)
		}
	}
	fresh := file("fresh", strings.Repeat("n", 32))
	if err := os.Rename(fresh, token); err != nil {
		t.Fatal(err)
	}
	if out, err := command(append([]string{"reload"}, asAlice...)...); err != nil {
		t.Fatalf("reload: %v\n%s", err, out)
	}
	if out, err := command("status", "--token-file", token); err != nil {
		t.Errorf("the new token: %v\n%s", err, out)
	}
	if out, err := command("status", "--token-file", file("old", strings.Repeat("v", 32))); err == nil {
		t.Errorf("the old token still works:\n%s", out)
	}
	text, err := os.ReadFile(audit)
	if err != nil {
		t.Fatal(err)
	}
	for i, order := range []string{"log-level", "log-level", "reload"} {
		if lines := strings.Split(string(text), "\n"); len(lines) != 4 || !strings.Contains(lines[i], `"order":"`+order+`"`) {
			t.Errorf("the audit log is\n%s", text)
			break
		}
	}
}
