package admin

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// readAudit returns the entries of an audit log.
func readAudit(t *testing.T, path string) []auditEntry {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var all []auditEntry
	for lines := bufio.NewScanner(f); lines.Scan(); {
		var e auditEntry
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			t.Fatalf("%v in %s", err, lines.Text())
		}
		if e.Time.IsZero() {
			t.Errorf("no time in %s", lines.Text())
		}
		all = append(all, e)
	}
	return all
}

func TestAudit(t *testing.T) {
	const key = "bXkgc2VjcmV0IGtleSBvZiAzMiBieXRlcyBsb25nISE="
	path := filepath.Join(t.TempDir(), "audit.log")
	access := threeTokens()
	access.AuditLog = path
	var log strings.Builder
	s := New(Options{
		Weir: &fixed{state: busyCluster()}, Access: access,
		Log:         slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError})),
		Reload:      func(context.Context) error { return errors.New("weir.yaml:3:1: tcp: what") },
		SetLogLevel: func(string) error { return nil },
		Commands: Commands{
			Order:      func(context.Context, Order) (Ordered, error) { return Ordered{Backends: 1}, nil },
			ChangeKeys: func(context.Context, KeyChange) (Keys, error) { return Keys{}, nil },
		},
	})
	for _, request := range []struct{ token, method, path, body string }{
		{opsToken, "GET", "/api/v1/status", ""}, // no order
		{"wrong", "POST", "/api/v1/reload", ""}, // nobody
		{opsToken, "POST", "/api/v1/nothing", "{}"},
		{opsToken, "POST", "/api/v1/drain", `{"service": "app", "backend": "10.0.0.1:80", "by": "alice"}`},
		{viewToken, "POST", "/api/v1/undrain", `{"service": "app"}`},
		{opsToken, "POST", "/api/v1/weight", `{"service": "app", "weight": null}`},
		{opsToken, "POST", "/api/v1/keys", `{"do": "install", "secret": "` + key + `"}`},
		{opsToken, "POST", "/api/v1/keys", `{"do": "install", "SECRET": "` + key + `"}`},
		{opsToken, "POST", "/api/v1/keys", `{"do": "install", "ſecret": "` + key + `"}`},
		{opsToken, "POST", "/api/v1/reload", ""},
		{opsToken, "POST", "/api/v1/log-level", `{"level": "error"}`},
		{opsToken, "POST", "/api/v1/log-level", `{"level": "` + strings.Repeat("x", maxBodyBytes) + `"}`},
	} {
		call(t, s, request.method, request.path, request.body, bearer(request.token)...)
	}
	of := func(name string, role Role, order string, status int, problem string, details map[string]any) auditEntry {
		return auditEntry{User: name, Role: role, Login: "token", From: "192.0.2.1:1234", Order: order, Details: details, Status: status, Error: problem}
	}
	want := []auditEntry{
		of("ops", RoleFull, "drain", 200, "", map[string]any{"service": "app", "backend": "10.0.0.1:80", "by": "alice"}),
		of("view", RoleReadOnly, "undrain", 403, "view has the role readOnly, and this needs full", map[string]any{"service": "app"}),
		of("ops", RoleFull, "weight", 200, "", map[string]any{"service": "app", "weight": nil}),
		of("ops", RoleFull, "keys", 200, "", map[string]any{"do": "install", "secret": "(secret)"}),
		of("ops", RoleFull, "keys", 200, "", map[string]any{"do": "install", "SECRET": "(secret)"}),
		of("ops", RoleFull, "keys", 200, "", map[string]any{"do": "install"}),
		of("ops", RoleFull, "reload", 422, "weir.yaml:3:1: tcp: what", nil),
		of("ops", RoleFull, "log-level", 200, "", map[string]any{"level": "error"}),
		of("ops", RoleFull, "log-level", 400, `the body must be {"level": "debug"|"info"|"warn"|"error"}: http: request body too large`, nil),
	}
	if diff := cmp.Diff(want, readAudit(t, path), cmpopts.IgnoreFields(auditEntry{}, "Time"), cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("file (-want +got):\n%s", diff)
	}
	if n := strings.Count(log.String(), `msg="admin command"`); n != len(want) {
		t.Errorf("%d orders in the log, want %d whatever its level is:\n%s", n, len(want), &log)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm()&0o007 != 0 {
		t.Errorf("others can read the file: %v, %v", info.Mode(), err)
	}
	for name, text := range map[string]string{"log": log.String(), "file": fmt.Sprint(readAudit(t, path))} {
		if strings.Contains(text, key) || strings.Contains(text, opsToken) {
			t.Errorf("the %s contains a secret:\n%s", name, text)
		}
	}
}

// logrotate renames the file; the next order creates it anew. Without a writable file, the log has the orders.
func TestAuditFileIsRotated(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "audit.log")
	var log strings.Builder
	s := New(Options{
		Weir: &fixed{state: busy()}, Access: Access{AuditLog: path}, Log: slog.New(slog.NewTextHandler(&log, nil)),
		Reload: func(context.Context) error { return nil },
	})
	reload := func() {
		t.Helper()
		if rec := call(t, s, "POST", "/api/v1/reload", ""); rec.Code != 200 {
			t.Errorf("status %d", rec.Code)
		}
	}
	reload()
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	reload()
	if a, b := len(readAudit(t, path+".1")), len(readAudit(t, path)); a != 1 || b != 1 {
		t.Errorf("%d entries before the rotation and %d after it", a, b)
	}
	s.SetAccess(Access{AuditLog: filepath.Join(dir, "no", "audit.log")})
	reload()
	if got := strings.Count(log.String(), "cannot write audit log"); got != 2 {
		t.Errorf("%d errors, want one at once and one for the order:\n%s", got, &log)
	}
	if got := strings.Count(log.String(), `msg="admin command"`); got != 3 {
		t.Errorf("%d orders in the log, want 3:\n%s", got, &log)
	}
}

// The process at the other end of a Unix socket is known.
func TestAuditOfUnixSocket(t *testing.T) {
	dir := t.TempDir()
	path, socket := filepath.Join(dir, "audit.log"), "unix:"+filepath.Join(dir, "admin.sock")
	serve(t, socket, Options{Weir: &fixed{state: busy()}, Access: Access{AuditLog: path}, Reload: func(context.Context) error { return nil }})
	if _, err := newClient(t, socket).Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprintf("unix socket, uid %d, pid %d", os.Getuid(), os.Getpid())
	if got := readAudit(t, path); len(got) != 1 || got[0].From != want {
		t.Errorf("got %+v, want one from %s", got, want)
	}
}
