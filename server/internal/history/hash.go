package history

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/objectid"
)

// The defaults of healthCheck.timeout and udp.timeout.
const (
	defaultCheckTimeout = time.Second
	defaultFlowTimeout  = time.Minute
)

// Hash returns the checksum of a configuration in hexadecimal.
func Hash(cfg *config.Config) string {
	sum := cfg.Sum()
	if keys := writtenDefaults(cfg); len(keys) > 0 {
		sum = sha256.Sum256(fmt.Appendf(sum[:], "%q", keys))
	}
	return hex.EncodeToString(sum[:])
}

// writtenDefaults returns the keys that the files set to their defaults, and whose limits weir would otherwise extend.
// Config.Sum covers only values, so it is the same without these keys.
func writtenDefaults(cfg *config.Config) (keys []string) {
	add := func(section, name, key string) {
		if path := section + name + key; !objectid.HasProvider(name) && cfg.Written(path) {
			keys = append(keys, path)
		}
	}
	addCheck := func(section, name string, h *config.HealthCheck) {
		if h != nil && time.Duration(h.Timeout) == defaultCheckTimeout {
			add(section, name, ".loadBalancer.healthCheck.timeout")
		}
	}
	for name, e := range cfg.EntryPoints {
		if e.UDP != nil && time.Duration(e.UDP.Timeout) == defaultFlowTimeout {
			add("entryPoints.", name, ".udp.timeout")
		}
	}
	for name, s := range cfg.TCP.Services {
		if s.LoadBalancer == nil {
			continue
		}
		addCheck("tcp.services.", name, s.LoadBalancer.HealthCheck)
		if s.LoadBalancer.HoldFor == 0 {
			add("tcp.services.", name, ".loadBalancer.holdFor")
		}
	}
	for name, s := range cmp.Or(cfg.UDP, new(config.UDP)).Services {
		if s.LoadBalancer != nil {
			addCheck("udp.services.", name, s.LoadBalancer.HealthCheck)
		}
	}
	for name, s := range cmp.Or(cfg.HTTP, new(config.HTTP)).Services {
		if s.LoadBalancer != nil {
			addCheck("http.services.", name, s.LoadBalancer.HealthCheck)
		}
	}
	slices.Sort(keys)
	return keys
}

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
