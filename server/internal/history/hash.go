package history

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/weirlb/weir/config"
)

// Hash returns the checksum of a configuration in hexadecimal.
func Hash(cfg *config.Config) string {
	sum := cfg.Sum()
	if keys := cfg.WrittenDefaults(); len(keys) > 0 {
		sum = sha256.Sum256(fmt.Appendf(sum[:], "%q", keys))
	}
	return hex.EncodeToString(sum[:])
}

// DefaultsSum returns the checksum of the written defaults. ClusterSum must not cover them, because nodes of earlier
// releases compare it.
func DefaultsSum(cfg *config.Config) uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", cfg.WrittenDefaults()))
	return binary.BigEndian.Uint64(sum[:])
}

// RolloutSum is equal for configurations that have the same effect on a cluster. It is not sent to other nodes.
func RolloutSum(cfg *config.Config) uint64 { return ClusterSum(cfg) ^ DefaultsSum(cfg) }

// updateHash corrects the last record if an earlier release has stored the same files, and hashed only their values.
// An upgrade would otherwise add a record, and the next rollback would change nothing.
func (h *History) updateHash(e Entry) {
	last, _ := h.Active()
	if e.Files == nil || e.Record.Origin != "start" || last.Hash == e.Record.Hash ||
		textSum(last.Snapshot.Texts) != textSum(e.Snapshot.Texts) || last.Hash != fmt.Sprintf("%x", e.Files.Sum()) {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	records := slices.Clone(h.state.Records)
	records[len(records)-1].Hash = e.Record.Hash
	h.state.Records = records
}
