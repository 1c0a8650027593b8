package providers

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/packed"
)

// Two files in the state directory let weir keep its routers if it restarts while a provider or another node is
// unreachable. Only weir's user can read them, because labels may hold secrets.
const (
	resultsFile      = "providers.json.gz"
	resultsFormat    = 1
	containersFile   = "containers.json.gz"
	containersFormat = 1

	maxSnapshotJSON = 64 << 20         // limits a file's size before compression; 5,000 services need 3 MB
	minSaveInterval = 10 * time.Second // between two writes of a file
	maxSaveInterval = time.Minute      // keeps the age of a file meaningful after a crash

	// addressMaxAge is how long the saved addresses of containers, pods and tasks are trusted. Their orchestrator gives
	// free addresses to other workloads, so a public router could lead to a private server.
	addressMaxAge = 10 * time.Minute
)

// savedResults is the content of resultsFile.
type savedResults struct {
	Format  int           `json:"format"`
	Results []savedResult `json:"answers"`
}

type savedResult struct {
	Provider string     `json:"provider"`
	Settings string     `json:"settings"` // checksum of the provider's settings; other settings give another result
	At       time.Time  `json:"at"`       // when the result was last known to be current
	Objects  savedItems `json:"objects"`
}

// savedItems decodes numbers as they are written, although providers should emit only strings.
type savedItems []provider.Item

// UnmarshalJSON implements json.Unmarshaler.
func (i *savedItems) UnmarshalJSON(text []byte) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode((*[]provider.Item)(i))
}

// savedContainers is the content of containersFile.
type savedContainers struct {
	Format int                          `json:"format"`
	Own    []provider.Object            `json:"own"`
	Nodes  map[string][]provider.Object `json:"nodes"`
}

// statePath returns the path of a file in the state directory, or "" if there is no state directory.
func (m *Manager) statePath(name string) string {
	if m.stateDir == "" {
		return ""
	}
	return filepath.Join(m.stateDir, name)
}

// readSnapshot decodes a file into v, and checks that the field of v that format points to has the wanted value.
func readSnapshot(file string, v any, format *int, want int) error {
	data, err := os.ReadFile(file)
	if err == nil {
		err = packed.Unmarshal(data, maxSnapshotJSON, v)
	}
	if err == nil && *format != want {
		err = fmt.Errorf("its format is %d, not %d", *format, want)
	}
	return err
}

// writeSnapshot replaces a file. If v is too large, it removes the file, which would otherwise become stale.
func writeSnapshot(file string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if len(text) > maxSnapshotJSON {
		err := fmt.Errorf("%d bytes exceed the limit of %d", len(text), maxSnapshotJSON)
		return errors.Join(err, os.RemoveAll(file))
	}
	return packed.WriteFile(file, json.RawMessage(text))
}

// settingsSum returns the checksum of a provider's settings.
func (p providerPlan) settingsSum() string {
	text, _ := json.Marshal(p.config) // cannot fail: settings are strings, numbers and lists
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

// restore loads the saved results of the configured providers. It renames an unusable file, such as one that a later
// release has written.
func (m *Manager) restore(plans []providerPlan) {
	file := m.statePath(resultsFile)
	var saved savedResults
	switch err := readSnapshot(file, &saved, &saved.Format, resultsFormat); {
	case file == "" || errors.Is(err, fs.ErrNotExist):
		return
	case err != nil:
		aside, renameErr := statefile.SetAside(file, time.Now())
		m.log.Error("cannot read saved provider results; waiting for the providers",
			"file", file, "renamed", aside, "error", errors.Join(err, renameErr))
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range saved.Results {
		if p := findPlan(plans, s.Provider); p != nil && p.settingsSum() == s.Settings {
			m.replace(nil, &result{
				provider: p.name, endpoint: p.endpoint, exact: p.exact, succeeded: s.At, settings: s.Settings,
				content: newObjectSet(p.name, s.Objects, nil, nil),
			})
		}
	}
}

// saveRegularly saves the results when they change, and when the loop is closed. A replaced process leaves the file to
// its successor.
func (m *Manager) saveRegularly() {
	var saved []*objectSet
	var savedAt time.Time
	for stopping := false; !stopping; {
		stopping = backoff.Sleep(m.loop.Context(), minSaveInterval) != nil
		current := m.Latest().contents()
		due := stopping || !slices.Equal(current, saved) || time.Since(savedAt) >= maxSaveInterval
		if due && !m.loop.Phase().Replaced() {
			saved, savedAt = current, time.Now()
			m.Save()
		}
	}
}

// Save writes the latest results to the state directory. It is safe on any goroutine.
func (m *Manager) Save() {
	file, saved := m.statePath(resultsFile), savedResults{Format: resultsFormat}
	for _, r := range m.Latest().all() {
		if r.content == nil {
			continue
		}
		at := r.succeeded
		if r.err == nil && !r.attempted.IsZero() {
			at = time.Now() // the provider would have reported a change
		}
		items := cmp.Or(r.withheld, r.content).items
		saved.Results = append(saved.Results, savedResult{r.provider, r.settings, at, items})
	}
	if file == "" || len(saved.Results) == 0 {
		return
	}
	if err := writeSnapshot(file, saved); err != nil {
		m.log.Error("cannot save provider results; a restart would lose them", "file", file, "error", err)
	}
}

// isWithin reports whether saved is at most maxAge ago. A time in the future means that the clock is wrong, and the age
// is unknown.
func isWithin(saved, now time.Time, maxAge time.Duration) bool {
	return now.Sub(saved) <= maxAge && saved.Sub(now) < time.Minute
}

// addressesStillValid reports whether saved addresses are unlikely to have been reassigned. A reboot reassigns all.
func addressesStillValid(saved, now time.Time) bool {
	var info syscall.Sysinfo_t
	return syscall.Sysinfo(&info) == nil &&
		isWithin(saved, now, min(addressMaxAge, time.Duration(info.Uptime)*time.Second))
}

// limitRestored disables the restored results that are older than maxAge, and returns their providers. From the other
// results, it withholds the servers whose addresses may have been reassigned.
func (m *Manager) limitRestored(plans []providerPlan, maxAge time.Duration, now time.Time) (expired []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range plans {
		saved := m.Latest().of(p.name)
		if saved == nil {
			continue
		}
		limited, items := *saved, saved.content.items
		switch {
		case !isWithin(saved.succeeded, now, maxAge):
			limited.content, limited.expired = newObjectSet(p.name, invalidated(items), nil, nil), true
			expired = append(expired, p.name)
		case !p.fixedAddresses:
			limited.content, limited.withheld = newObjectSet(p.name, withoutServers(items), nil, nil), saved.content
		}
		m.replace(saved, &limited)
	}
	return expired
}

// withoutServers returns a copy of items in which the services have no servers.
func withoutServers(items []provider.Item) []provider.Item {
	items = slices.Clone(items)
	for i := range items {
		if service, balancer := cloneBalancer(items[i].Value); balancer != nil {
			balancer[foldKey(balancer, "servers")] = []any{}
			items[i].Value, items[i].Else = service, nil
		}
	}
	return items
}

// invalidated returns copies of items that are marked as invalid. None of them is served, but a router that restricts
// access still keeps its requests from reaching other routers.
func invalidated(items []provider.Item) (invalid []provider.Item) {
	for _, item := range items {
		if value, ok := item.Value.(map[string]any); ok && !strings.HasPrefix(item.Path, "tls.certificates.") {
			value = maps.Clone(value)
			value[provider.FaultKey] = "the saved result of the provider is older than providers.snapshotMaxAge"
			invalid = append(invalid, provider.Item{Path: item.Path, From: item.From, Value: value})
		}
	}
	return invalid
}

// restoreRecent restores the containers with the same age limits as in limitRestored.
func (c *sharedContainers) restoreRecent(m *Manager, file string, now time.Time) {
	info, err := os.Stat(file)
	switch p := m.first.Providers; {
	case err != nil || p == nil:
	case m.loop.Inherited:
		c.restore(file, now, true)
	case isWithin(info.ModTime(), now, time.Duration(p.SnapshotMaxAge)):
		c.restore(file, now, addressesStillValid(info.ModTime(), now))
	default:
		c.readSaved(file, now) // a later release's file must not be overwritten, whatever its age
	}
}

// readSaved reads the saved containers. It renames an unusable file.
func (c *sharedContainers) readSaved(file string, now time.Time) (saved savedContainers, ok bool) {
	err := readSnapshot(file, &saved, &saved.Format, containersFormat)
	if err != nil {
		aside, renameErr := statefile.SetAside(file, now)
		c.log.Warn("cannot read the cluster's saved containers; waiting for Docker and the other nodes",
			"file", file, "renamed", aside, "error", errors.Join(err, renameErr))
	}
	return saved, err == nil
}

// restore loads the saved containers. They get no requests unless trustAddresses is set.
func (c *sharedContainers) restore(file string, now time.Time, trustAddresses bool) {
	saved, ok := c.readSaved(file, now)
	if !ok {
		return
	}
	if !trustAddresses {
		for _, objects := range append(slices.Collect(maps.Values(saved.Nodes)), saved.Own) {
			for i := range objects {
				objects[i].Ready, objects[i].Waiting = false, "its saved address may have been reassigned"
			}
		}
	}
	c.nodes.Restore(saved.Nodes, now)
	if len(saved.Own) > 0 {
		c.setLocal(saved.Own)
	}
}

// save writes the file if it is out of date, and the last write was at least interval ago.
func (c *sharedContainers) save(m *Manager, file string, interval time.Duration) {
	// In an upgrade, the file passes to the successor together with the cluster node. A process that has left the
	// cluster to shut down writes it a last time.
	now, phase := time.Now(), m.loop.Phase()
	owner := m.node.Current() != nil || (phase.Stopping() && phase.Role == control.Active)
	c.unsaved = c.unsaved || (c.dockerErr == nil && now.Sub(c.savedAt) >= maxSaveInterval)
	if file == "" || !c.unsaved || now.Sub(c.savedAt) < interval || !owner {
		return
	}
	c.savedAt, c.unsaved = now, false
	if err := writeSnapshot(file, savedContainers{containersFormat, c.listed, c.nodes.ByNode()}); err != nil {
		c.log.Error("cannot save the cluster's containers; a restart would lose them", "file", file, "error", err)
	}
}
