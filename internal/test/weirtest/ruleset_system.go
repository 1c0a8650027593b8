//go:build system

package weirtest

import (
	"os"
	"path/filepath"
	"testing"
)

// ReloadRuleset saves a host's firewall and loads it again, like "systemctl reload nftables".
func ReloadRuleset(t testing.TB, h *Host) {
	t.Helper()
	CopyRuleset(t, h, h)
}

// CopyRuleset replaces a host's firewall with the output of "nft list ruleset" on another host, like a reboot with a
// saved firewall.
func CopyRuleset(t testing.TB, from, to *Host) {
	t.Helper()
	saved := "flush ruleset\n" + Run(from.T(t), "nft", "list", "ruleset")
	path := filepath.Join(t.TempDir(), "nftables.conf")
	if err := os.WriteFile(path, []byte(saved), 0o600); err != nil {
		t.Fatal(err)
	}
	Run(to.T(t), "nft", "-f", path)
}
