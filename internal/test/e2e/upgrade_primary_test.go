package e2e_test

import (
	"os"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// A replaced process learns of a primary that its own checks would not choose.
func TestReplacedProcessFollowsThePrimary(t *testing.T) {
	t.Parallel()
	a, b := startRoleRedis(t, "a", roleMaster), startRoleRedis(t, "b", roleReplica)
	w := roleWeir(t, false, a, b)
	config, err := os.ReadFile(w.File)
	if err != nil {
		t.Fatal(err)
	}
	w.Reload(strings.Replace(string(config), "loops: 1", "loops: 1, upgradeConnections: drain", 1))
	b.role.Store(roleMaster)
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(w.Log(), "role conflict") }, "the second master is seen")
	session := dial(t, addressOf(t, w.WeirProcess, "in"))
	ask(t, session, "who")
	upgradeWeir(t, w, "--probation", "0s")
	weirtest.Eventually(t, soon, func() bool { return weir(t, "primary", "--admin", w.Admin, "db", b.addr).code == 0 }, "the operator chooses it")
	awaitEnd(t, session)
}
