package access_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// installation is a weir with a state directory that outlives its processes.
type installation struct {
	*proxy
	t          *testing.T
	dir, admin string
	state      string // the environment variable that selects the state directory, with its value
}

func newInstallation(t *testing.T) *installation {
	i := &installation{proxy: new(world).newProxy(t), t: t, dir: t.TempDir(), admin: weirtest.FreeAddr(t)}
	for _, dir := range []string{"state", "dynamic"} {
		if err := os.Mkdir(i.path(dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	i.state = "STATE_DIRECTORY=" + i.path("state")
	return i
}

func (i *installation) path(name string) string { return filepath.Join(i.dir, name) }

func (i *installation) config(rest string) string {
	return i.entryPoints() + fmt.Sprintf("admin: { address: %q }\n", i.admin) + rest
}

// weir runs a command to its end.
func (i *installation) weir(args ...string) (output string, err error) {
	cmd := exec.CommandContext(i.t.Context(), weirtest.Binary(i.t), args...)
	cmd.Env = append(os.Environ(), i.state)
	out, err := cmd.CombinedOutput()
	weirtest.CheckPanics(i.t, string(out))
	return string(out), err
}

func (i *installation) start() *weirtest.Process {
	args := []string{"-c", `export "$1"; exec "$0" run -c "$2"`, weirtest.Binary(i.t), i.state, i.path("weir.yaml")}
	return weirtest.Start(i.t, "sh", args, func() bool { return i.status("/") != 0 })
}

func (i *installation) status(path string) int {
	return i.send(request{host: "site.test", path: path}).status
}

func (i *installation) expectLogin(when string) {
	i.t.Helper()
	if got := i.status("/admin"); got != http.StatusUnauthorized {
		i.t.Errorf("%s: /admin responds with %d", when, got)
	}
}

const openRouter = "http: { routers: { open: { rule: 'PathPrefix(`/`)', service: ping@internal } } }\n"

func protectedRouter(users string) string {
	return "http:\n  routers: { admin: { rule: 'PathPrefix(`/`)', priority: 99, service: ping@internal, middlewares: [ login ] } }\n" +
		"  middlewares: { login: { basicAuth: { " + users + " } } }\n"
}

// applyLogin starts weir with an open route, and adds a login by weir config apply. It runs before, just ahead of that command.
func (i *installation) applyLogin(before func()) (p *weirtest.Process, output string, err error) {
	writeFile(i.t, i.path("weir.yaml"), i.config(openRouter))
	writeFile(i.t, i.path("users"), userLine("alice"))
	writeFile(i.t, i.path("closed.yaml"), i.config(protectedRouter("usersFile: "+i.path("users"))))
	p = i.start()
	before()
	output, err = i.weir("config", "apply", i.path("closed.yaml"), "--trial", "0s", "--admin", i.admin)
	i.expectLogin("after weir config apply")
	return p, output, err
}

func TestRestartKeepsAnAppliedLogin(t *testing.T) {
	t.Parallel()
	i := newInstallation(t)
	p, output, err := i.applyLogin(func() {})
	if err != nil {
		t.Fatal(output)
	}
	p.Stop()
	for _, tt := range []struct{ file, damaged, want string }{
		{"users", "", "does not fall back"},
		{"state/config-history.json.gz", "", "config-override"},
		{"state/config-history.json.gz", "garbage", "config-override"},
	} {
		file := i.path(tt.file)
		if err := os.Rename(file, file+".away"); err != nil {
			t.Fatal(err)
		}
		if tt.damaged != "" {
			writeFile(t, file, tt.damaged)
		}
		if output, err := i.weir("run", "-c", i.path("weir.yaml")); err == nil || !strings.Contains(output, tt.want) {
			t.Errorf("without %s, weir ends with %v:\n%s", tt.file, err, output)
		}
		if err := os.Rename(file+".away", file); err != nil {
			t.Fatal(err)
		}
		p = i.start()
		i.expectLogin("with " + tt.file + " restored")
		p.Stop()
	}

	// Changed files take effect, even if the history is lost.
	writeFile(t, i.path("state/config-history.json.gz"), "garbage")
	writeFile(t, i.path("weir.yaml"), i.config(openRouter+"# changed\n"))
	i.start()
	if got := i.status("/admin"); got != http.StatusOK {
		t.Errorf("with changed files: %d", got)
	}
}

func TestInstancesKeepTheirOwnConfiguration(t *testing.T) {
	t.Parallel()
	first, second := newInstallation(t), newInstallation(t)
	second.state = first.state
	for _, i := range []*installation{first, second} { // one at a time, so that no lock separates them
		p, output, err := i.applyLogin(func() {
			if output, err := i.weir("config", "rollback", "--admin", i.admin); err == nil {
				t.Errorf("a new instance has a history: %s", output)
			}
		})
		if err != nil {
			t.Fatal(output)
		}
		p.Stop()
	}
	for _, i := range []*installation{second, first} {
		i.start()
		i.expectLogin("after a restart")
	}
}

// The proxy's configuration is a new temporary file at each start.
func TestProxyKeepsAnAppliedLogin(t *testing.T) {
	t.Parallel()
	i := newInstallation(t)
	args := []string{
		"-c", `export "$1"; shift; exec "$0" "$@"`, weirtest.Binary(t), i.state,
		"proxy", "--from", "http://" + weirtest.FreeAddr(t), "--to", weirtest.FreeAddr(t), "--admin", i.admin,
	}
	start := func() *weirtest.Process {
		return weirtest.Start(t, "sh", args, func() bool {
			_, err := i.weir("health", "--admin", i.admin)
			return err == nil
		})
	}
	p := start()
	writeFile(t, i.path("users"), userLine("alice"))
	writeFile(t, i.path("closed.yaml"), i.config(protectedRouter("usersFile: "+i.path("users"))))
	if output, err := i.weir("config", "apply", i.path("closed.yaml"), "--trial", "0s", "--yes", "--admin", i.admin); err != nil {
		t.Fatal(output)
	}
	p.Stop()
	start()
	i.expectLogin("after a restart")
}

func TestApplyReportsThatItCannotSave(t *testing.T) {
	t.Parallel()
	i := newInstallation(t)
	_, output, err := i.applyLogin(func() {
		if err := errors.Join(os.Rename(i.path("state"), i.path("gone")), os.WriteFile(i.path("state"), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	})
	if err == nil || !strings.Contains(output, "a restart would return to the files") {
		t.Errorf("weir config apply ends with %v:\n%s", err, output)
	}
	if output, err := i.weir("upgrade", "--admin", i.admin); err == nil || !strings.Contains(output, "would return to the configuration files") {
		t.Errorf("weir upgrade ends with %v:\n%s", err, output)
	}
}

func TestEmptiedFileKeepsItsContent(t *testing.T) {
	t.Parallel()
	i := newInstallation(t)
	protected := i.path("dynamic/admin.yaml")
	writeFile(t, i.path("weir.yaml"), i.config(fmt.Sprintf("providers: { file: { directory: %q } }\n", i.path("dynamic"))))
	writeFile(t, i.path("dynamic/open.yaml"), openRouter)
	writeFile(t, protected, protectedRouter("users: '"+userLine("alice")+"'"))
	p := i.start()

	writeFile(t, protected, "")
	writeFile(t, i.path("dynamic/new.yaml"), "http: { routers: { new: { rule: 'Path(`/new`)', priority: 100, service: noop@internal } } }")
	weirtest.Eventually(t, time.Minute, func() bool { return i.status("/new") == http.StatusTeapot }, "a change of another file takes effect")
	i.expectLogin("with the empty file")
	weirtest.Eventually(t, time.Minute, func() bool { return strings.Contains(p.Log(), "has become empty") }, "the log has a warning")
	p.Stop()
	i.start()
	i.expectLogin("after a restart")

	writeFile(t, protected, "# no routers\n")
	weirtest.Eventually(t, time.Minute, func() bool { return i.status("/admin") == http.StatusOK }, "a rewritten file takes effect")
}
