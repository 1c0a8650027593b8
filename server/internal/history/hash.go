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
	keys := cfg.WrittenDefaults()
	for provider, written := range cfg.UnlabeledRouters() {
		if written { // not in DefaultsSum, which nodes of release 0.6.0 compare
			keys = append(keys, "providers."+provider+".exposedByDefault")
		}
	}
	slices.Sort(keys)
	return hashWith(cfg, keys)
}

// hashWith returns the checksum of a configuration's values and of the given written keys.
func hashWith(cfg *config.Config, keys []string) string {
	sum := cfg.Sum()
	if len(keys) > 0 {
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
func RolloutSum(cfg *config.Config) uint64 { return sharedSum(cfg) ^ DefaultsSum(cfg) }

// updateHash corrects the last record if an earlier release has stored the same files, and hashed fewer written keys.
// An upgrade would otherwise add a record, and the next rollback would change nothing.
func (h *History) updateHash(e Entry) {
	last, _ := h.Active()
	if e.Files == nil || e.Record.Origin != "start" || last.Hash == e.Record.Hash ||
		textSum(last.Snapshot.Texts) != textSum(e.Snapshot.Texts) ||
		(last.Hash != hashWith(e.Files, nil) && last.Hash != hashWith(e.Files, e.Files.WrittenDefaults())) {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	records := slices.Clone(h.state.Records)
	records[len(records)-1].Hash = e.Record.Hash
	h.state.Records = records
}
