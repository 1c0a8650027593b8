//go:build system && vm

package vm

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// rulePackages are the packages in internal/network that program nftables.
var rulePackages = []string{"nft", "portfilter", "ecmp", "vip", "nat"}

var (
	// needWeir are the tests that build and start weir, which the machine cannot do.
	needWeir = []string{
		"TestConnectionsSurvivePathChanges", "TestStatusNamesNodeThatDoesNotForward",
		"TestNodeAnnouncesOnlyAddressesThatItHas",
	}
	// needOwnedTables are the tests of what the manual promises only for Linux 5.12 or later.
	needOwnedTables = []string{
		"TestProbes", "TestFirewallThatChanges", "TestLateServersAreProbedFirst", "TestFlushRuleset",
		"TestNewConnectionsAfterFlushRuleset", "TestForwardingSurvivesFlushRuleset", "TestLinksOfRunningProberStay",
	}
)

// TestRules runs the system tests of rulePackages on each kernel.
func TestRules(t *testing.T) {
	cache, binaries := buildImages(t, kernels...), t.TempDir()
	var tests []string
	for _, pkg := range rulePackages {
		dir := "./internal/network/" + pkg
		build(t, "go", "test", "-c", "-vet=off", "-ldflags=-w", "-tags", "system", "-o", binaries, dir)
		names := weirtest.Run(t, "sh", "-c", `grep -ohP '^func \KTest\w+' "$0"/*_system_test.go`, path.Join(root, dir))
		for name := range strings.FieldsSeq(names) {
			tests = append(tests, pkg+"."+name)
		}
	}
	weirtest.RaisePriority()
	t.Parallel() // after the builds, which share files
	for _, k := range kernels {
		t.Run(k.version, func(t *testing.T) {
			t.Parallel()
			m := boot(t, cache, k, virtio)
			weirtest.Run(t, "cp", "-r", binaries, m.share+"/tests")
			m.run("cp -r /mnt/tests /opt; systemctl stop 'systemd-udevd*'")
			for _, test := range tests {
				pkg, name, _ := strings.Cut(test, ".")
				if slices.Contains(needWeir, name) || (!k.ownsTables && slices.Contains(needOwnedTables, name)) {
					continue
				}
				// Without unshare, systemd spends CPU time on the mount of each network namespace.
				script := fmt.Sprintf("unshare --mount /opt/tests/%s.test -test.v -test.short -test.timeout %v -test.run '^%s$'",
					pkg, patience*9/10, name)
				m.subtest(test, func() { m.prints(script, "--- PASS: "+name) })
			}
			m.fails("dmesg | grep -E 'WARNING: CPU|BUG:'")
		})
	}
}
