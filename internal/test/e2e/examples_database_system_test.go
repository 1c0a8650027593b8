//go:build system

package e2e_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// firstServerState returns the health, weight, limit and drain state of the first server.
func firstServerState(w *weirtest.WeirProcess) string {
	var all []admin.Backend
	w.JSON("/api/v1/backends", &all)
	return fmt.Sprint(all[0].Health, " ", all[0].Weight, all[0].Max, all[0].Draining)
}

func awaitFirstServer(t *testing.T, w *weirtest.WeirProcess, want string) {
	t.Helper()
	weirtest.Await(t, time.Minute, func() string {
		if got := firstServerState(w); !strings.HasPrefix(got, want) {
			return "the server is " + got + ", want " + want
		}
		return ""
	})
}

// startInBackground starts a program that ends with the test. output returns what it has printed.
func startInBackground(t *testing.T, program string, args ...string) (p *os.Process, output func() string) {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stdout, cmd.Stderr = file, file
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	return cmd.Process, func() string { return readExample(t, file.Name()) }
}

func TestPostgresRoutingExample(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 63)
	start := func(name string) *weirtest.PostgresServer {
		p := weirtest.Postgres(t, weirtest.PostgresOptions{Settings: map[string]string{"cluster_name": name}})
		p.Query("CREATE DATABASE orders")
		p.Query("CREATE USER reports; CREATE USER " + long)
		return p
	}
	orders, analytics, front := start("main"), start("analytics"), weirtest.FreeAddr(t)
	psql := func(addr, login, query string) string {
		out, _ := exec.Command(weirtest.Tool(t, "psql"), orders.DSN(addr, login), "-XAtc", query).CombinedOutput()
		return string(out)
	}
	psql(analytics.Addr, "dbname=orders",
		"CREATE TABLE import_status AS SELECT true AS complete; GRANT SELECT ON import_status TO reports")
	plain := strings.NewReplacer(`":5432"`, front, "10.0.0.1:5432", orders.Addr, "10.0.0.2:5432", analytics.Addr,
		"(`reports`)", "(`reports`) || PostgresUser(`"+long+"`)",
	).Replace(readExample(t, examplesDir+"/postgresql-routing/weir.yaml"))
	cert := weirtest.CA(t).Server("db.test")
	encrypted := strings.ReplaceAll(plain, "      rule:", "      tls: {}\n      rule:") +
		fmt.Sprintf("tls: { certificates: [ { certFile: %q, keyFile: %q } ] }\n", cert.CertFile, cert.KeyFile)

	w := weirtest.WeirToUpgrade(t, plain)
	checkRoutes := func(mode string) {
		for login, want := range map[string]string{
			"dbname=orders":                    "main\n",
			"dbname=orders user=reports":       "analytics\n",
			"dbname=orders user=" + long + "y": "analytics\n",
			"dbname=postgres":                  "no route for this user and database",
		} {
			if got := psql(front, login+" sslmode="+mode, "SHOW cluster_name"); !strings.Contains(got, want) {
				t.Errorf("%s, sslmode %s: %q, want %q", login, mode, got, want)
			}
		}
	}
	checkRoutes("prefer")
	w.Reload(encrypted)
	checkRoutes("require")

	// The new process has seen no session when it receives the cancel request.
	client, output := startInBackground(t, weirtest.Tool(t, "psql"), orders.DSN(front, "dbname=orders"),
		"-Xc", "SELECT pg_sleep(600)")
	weirtest.Eventually(t, time.Minute, func() bool {
		return strings.Contains(orders.Query("SELECT wait_event FROM pg_stat_activity"), "PgSleep")
	}, "the query runs")
	w.Signal(syscall.SIGUSR2)
	w.AwaitServing(w.PID())
	_ = client.Signal(os.Interrupt)
	weirtest.Eventually(t, time.Minute, func() bool { return strings.Contains(output(), "due to user request") },
		"the query is canceled")

	psql(analytics.Addr, "dbname=orders", "UPDATE import_status SET complete = false")
	awaitFirstServer(t, w.WeirProcess, "down")
}

func TestAgentCheckExample(t *testing.T) {
	t.Parallel()
	var response atomic.Value
	response.Store("50%")
	agent := weirtest.Serve(t, func(conn net.Conn) { fmt.Fprintln(conn, response.Load()) })
	redis := weirtest.Redis(t, weirtest.RedisOptions{})
	config := strings.NewReplacer(`":6379"`, weirtest.FreeAddr(t), "10.0.0.1:6379", redis.Addr, "2s", "100ms",
		"9777", fmt.Sprint(agent.AddrPort().Port())).Replace(readExample(t, examplesDir+"/agent-check/weir.yaml"))
	w := weirtest.WeirToUpgrade(t, config)
	_, output := startInBackground(t, w.Program, "events", "--follow", "--kind", "backend-down", "--admin", w.Admin)
	awaitEvents := func(pattern string) {
		t.Helper()
		matches := regexp.MustCompile(pattern).MatchString
		weirtest.Eventually(t, time.Minute, func() bool { return matches(output()) }, "weir events prints "+pattern)
	}
	for _, step := range [][2]string{
		{"50%", "up 50 0 false"}, {"drain", "up 0 0 false"}, {"ready down #backup", "down 50 0 false"},
		{"up maint 20% maxconn:7", "up 20 7 true"},
	} {
		response.Store(step[0])
		awaitFirstServer(t, w.WeirProcess, step[1])
	}
	awaitEvents("#backup")

	response.Store("")
	w.Reload(strings.Replace(config, "5s", "6s", 1))
	w.Signal(syscall.SIGUSR2)
	w.AwaitServing(w.PID())
	if got := firstServerState(w.WeirProcess); got != "up 20 7 true" {
		t.Errorf("after a reload and an upgrade, the server is %s", got)
	}
	withoutAgent, _, _ := strings.Cut(config, "          agent:")
	w.Write(withoutAgent)
	awaitFirstServer(t, w.WeirProcess, "up 1 0 false")
	redis.Kill()
	awaitEvents("exit status 1")
	if strings.Count(output(), "#backup") != 1 {
		t.Errorf("an event is repeated:\n%s", output())
	}
}
