package nft

import (
	"strconv"
	"sync/atomic"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/userdata"
)

// versionChain is an unused chain in each table without an owner. The comment of its only rule is the time of the load.
// The rule is missing after a flush, and newer in the table of a successor. It is a guard, because a saved copy can have
// the time of the last load.
const versionChain = "version"

// copyVersion is the version of every saved copy.
const copyVersion = -1

var lastVersion atomic.Int64

// nextVersion returns the time, but not the same value twice in a row.
func nextVersion() int64 {
	for {
		if now := time.Now().UnixNano(); lastVersion.Swap(now) != now {
			return now
		}
	}
}

func (tx *transaction) writeVersion(t *nftables.Table, version int64) {
	chain := tx.AddChain(&nftables.Chain{Name: versionChain, Table: t})
	tx.FlushChain(chain)
	tx.addGuard(chain, strconv.FormatInt(version, 10))
}

// readVersion returns 0 if the table has no valid version.
func (h *Host) readVersion(t *nftables.Table) int64 {
	rules, err := h.conn.GetRules(t, &nftables.Chain{Name: versionChain})
	if err != nil {
		_ = drain(h.socket)
		return 0
	}
	if len(rules) != 1 {
		return 0
	}
	if isCopiedGuard(rules[0]) {
		return copyVersion
	}
	comment, _ := userdata.GetString(rules[0].UserData, userdata.TypeComment)
	version, _ := strconv.ParseInt(comment, 10, 64)
	return version
}

// isCurrent reports whether the kernel has the last load of a part.
func (h *Host) isCurrent(p *part) bool {
	return !p.loaded.empty() && (p.owned || h.readVersion(p.table) == p.version)
}

// isLost reports whether the kernel has neither the last load of a part, nor a later one by another process.
func (h *Host) isLost(p *part) bool {
	if p.owned || p.loaded.empty() {
		return false
	}
	version := h.readVersion(p.table)
	return version != p.version && (version < p.version || version > time.Now().UnixNano())
}
