//go:build system

package e2e_test

import (
	"bytes"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestPgbenchOutlivesUpgrades checks that PostgreSQL keeps the same sessions, and that each old process exits.
func TestPgbenchOutlivesUpgrades(t *testing.T) {
	t.Parallel()
	clients, upgrades := 100, 5
	if weirtest.Soak() {
		clients, upgrades = 1000, 20
	}
	db := weirtest.Postgres(t, weirtest.PostgresOptions{Settings: map[string]string{"max_connections": "1100"}})
	weirtest.Run(t, "pgbench", "-i", "-q", db.DSN(db.Addr, ""))
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(relay, "", "", db.Addr))
	dsn := db.DSN(addressOf(t, w.WeirProcess, "in"), "sslmode=disable application_name=pooled")
	var output bytes.Buffer
	pgbench := exec.Command(weirtest.Tool(t, "pgbench"),
		"-S", "-n", "-T", "3600", "-c", strconv.Itoa(clients), "-R", strconv.Itoa(3*clients), dsn)
	pgbench.Stderr = &output
	if err := pgbench.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_, _ = pgbench.Process.Kill(), pgbench.Wait()
		if output.Len() > 0 {
			t.Errorf("pgbench reports: %s", &output)
		}
	}()
	const pooled = " FROM pg_stat_activity WHERE application_name = 'pooled'"
	weirtest.Eventually(t, soon, func() bool {
		return strings.TrimSpace(db.Query("SELECT count(*)"+pooled)) == strconv.Itoa(clients)
	}, "all clients are connected")
	const sessions = "SELECT count(*), sum(pid)" + pooled
	before := db.Query(sessions)
	for range upgrades {
		upgradeCompletely(t, w)
	}
	recent := fmt.Sprintf("%s AND query_start > '%s'", sessions, db.Query("SELECT now()"))
	weirtest.Eventually(t, soon, func() bool { return db.Query(recent) == before }, "the same sessions run further queries")

	var slowest time.Duration
	for _, m := range regexp.MustCompile(`slowestBatch=(\S+)`).FindAllStringSubmatch(w.Log(), -1) {
		took, _ := time.ParseDuration(m[1])
		slowest = max(slowest, took)
	}
	t.Logf("%d sessions, %d upgrades; the slowest batch took %v", clients, upgrades, slowest)
}
