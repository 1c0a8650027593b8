package providers

import (
	"bytes"
	"cmp"
	"context"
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

	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/packed"
)

const (
	// providersFormat is the version of the file. Others are not read.
	providersFormat = 1
	// maxProvidersJSON bounds the file before it is compressed. 5,000 services have 3 MB.
	maxProvidersJSON = 64 << 20
	// saveInterval is the least time between two writes.
	saveInterval = 10 * time.Second
	// refreshSaved is the longest time between two writes, which keeps the age of a file meaningful after a crash.
	refreshSaved = time.Minute
)

// savedProviders is the content of the file that keeps the last answers of the providers, so that weir can serve them after a restart while a
// provider is away.
type savedProviders struct {
	Format  int           `json:"format"`
	Answers []savedAnswer `json:"answers"`
}

// savedAnswer is the last answer of a provider.
type savedAnswer struct {
	Provider string     `json:"provider"`
	Settings string     `json:"settings"` // checksum of its section in the configuration: with another one, it would find something else
	At       time.Time  `json:"at"`       // when it was last known to be true
	Objects  savedItems `json:"objects"`
}

// savedItems reads numbers as they are written. Providers should have none, but texts.
type savedItems []provider.Item

// UnmarshalJSON implements json.Unmarshaler.
func (i *savedItems) UnmarshalJSON(text []byte) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode((*[]provider.Item)(i))
}

// settingsSum returns the checksum of a provider's settings.
func (p providerPlan) settingsSum() string {
	text, err := json.Marshal(p.config)
	if err != nil {
		return "" // not reached: settings are texts, numbers and lists
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

// providersFile returns where the answers are kept: beside the history of configurations, else nowhere.
func (p *Manager) providersFile() string {
	if p.stateDir == "" {
		return ""
	}
	return filepath.Join(p.stateDir, "providers.json.gz")
}

// readProviders reads the file. One that cannot be used, such as one of a later version, is renamed.
func (p *Manager) readProviders(file string) (saved savedProviders) {
	one, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return saved
	}
	if err == nil {
		err = packed.Unmarshal(one, maxProvidersJSON, &saved)
	}
	if err == nil && saved.Format != providersFormat {
		err = fmt.Errorf("its format is %d, not %d", saved.Format, providersFormat)
	}
	if err != nil {
		aside, renameErr := statefile.SetAside(file, time.Now())
		p.log.Error("cannot read what providers had found; waiting for their answers", "file", file, "renamed", aside, "error", errors.Join(err, renameErr))
		return savedProviders{}
	}
	return saved
}

// restoreProviders takes over what the providers of the configuration had found before this process.
func (p *Manager) restoreProviders(plans []providerPlan) {
	file := p.providersFile()
	if file == "" || len(plans) == 0 {
		return
	}
	p.answering.Lock()
	defer p.answering.Unlock()
	for _, a := range p.readProviders(file).Answers {
		i := slices.IndexFunc(plans, func(plan providerPlan) bool { return plan.name == a.Provider && plan.settingsSum() == a.Settings })
		if i < 0 {
			continue
		}
		p.replace(nil, &providerAnswer{
			provider: a.Provider, endpoint: plans[i].endpoint, exact: plans[i].exact, answered: a.At,
			settings: a.Settings, content: newFoundObjects(a.Provider, a.Objects, nil, nil),
		})
	}
}

// keepProviders saves what the providers have found, when it has changed and at the end.
func (p *Manager) keepProviders(ctx context.Context) {
	file := p.providersFile()
	if file == "" {
		return
	}
	var last []*foundObjects
	var savedAt time.Time
	again := time.NewTicker(saveInterval)
	defer again.Stop()
	for {
		select {
		case <-again.C:
			f, replaced := p.found.Load(), p.loop.Phase().Replaced() // the file belongs to the process that serves
			if now := f.contents(); !replaced && (!slices.Equal(now, last) || time.Since(savedAt) >= refreshSaved) {
				last, savedAt = now, time.Now()
				p.saveProviders(file, f)
			}
		case <-ctx.Done():
			if !p.loop.Phase().Replaced() {
				p.saveProviders(file, p.found.Load())
			}
			return
		}
	}
}

// saveProviders writes the file. Only weir's user can read it, because labels hold secrets.
func (p *Manager) saveProviders(file string, f *Results) {
	if file == "" || len(f.contents()) == 0 {
		return
	}
	saved := savedProviders{Format: providersFormat}
	for _, a := range f.answers {
		if a.content == nil {
			continue
		}
		at := a.answered
		if a.err == nil && !a.asked.IsZero() {
			at = time.Now() // a change would have been told
		}
		saved.Answers = append(saved.Answers, savedAnswer{a.provider, a.settings, at, cmp.Or(a.withheld, a.content).items})
	}
	text, err := json.Marshal(saved)
	if err == nil && len(text) > maxProvidersJSON {
		err = errors.Join(fmt.Errorf("%d bytes are more than %d", len(text), maxProvidersJSON), os.RemoveAll(file))
	}
	if err == nil {
		err = packed.WriteFile(file, json.RawMessage(text))
	}
	if err != nil {
		p.log.Error("cannot save what providers have found; a restart without them forgets it", "file", file, "error", err)
	}
}

// addressMaxAge is how long the saved addresses of containers, pods and tasks are trusted. Their orchestrator gives free addresses to other
// workloads, so a public router could lead to a private server.
const addressMaxAge = 10 * time.Minute

// isWithin reports whether a saved time is at most maxAge ago. A time in the future means that the clock is wrong and the age unknown.
func isWithin(saved, now time.Time, maxAge time.Duration) bool {
	return now.Sub(saved) <= maxAge && saved.Sub(now) < time.Minute
}

// addressesHold reports whether addresses that were valid at a time are unlikely to have been reassigned. A reboot reassigns all of them.
func addressesHold(saved, now time.Time) bool {
	var system syscall.Sysinfo_t
	if syscall.Sysinfo(&system) != nil {
		return false
	}
	return isWithin(saved, now, min(addressMaxAge, time.Duration(system.Uptime)*time.Second))
}

// limitRestored reduces the restored results to what their age justifies.
func (p *Manager) limitRestored(plans []providerPlan, maxAge time.Duration, now time.Time) (expired []string) {
	p.answering.Lock()
	defer p.answering.Unlock()
	for _, plan := range plans {
		saved := p.found.Load().of(plan.name)
		if saved == nil {
			continue
		}
		limited := *saved
		switch {
		case !isWithin(saved.answered, now, maxAge):
			limited.content, limited.expired = newFoundObjects(plan.name, blockersOf(saved.content.items), nil, nil), true
			expired = append(expired, plan.name)
		case !plan.fixedAddresses:
			limited.content, limited.withheld = newFoundObjects(plan.name, withoutServers(saved.content.items), nil, nil), saved.content
		}
		p.replace(saved, &limited)
	}
	return expired
}

// withoutServers returns items whose services have no servers.
func withoutServers(items []provider.Item) []provider.Item {
	items = slices.Clone(items)
	for i := range items {
		service, _ := items[i].Value.(map[string]any)
		kind := keyLike(service, "loadBalancer")
		if balancer, ok := service[kind].(map[string]any); ok {
			service, balancer = maps.Clone(service), maps.Clone(balancer)
			service[kind], balancer[keyLike(balancer, "servers")] = balancer, []any{}
			items[i].Value, items[i].Else = service, nil
		}
	}
	return items
}

// blockersOf returns items that are all invalid. Nothing of them is served, but routers that restrict access keep their requests from others.
func blockersOf(items []provider.Item) (blockers []provider.Item) {
	for _, item := range items {
		value, ok := item.Value.(map[string]any)
		if !ok || strings.HasPrefix(item.Path, "tls.certificates.") {
			continue
		}
		value = maps.Clone(value)
		value[provider.FaultKey] = "the saved result of the provider is older than providers.snapshotMaxAge"
		blockers = append(blockers, provider.Item{Path: item.Path, From: item.From, Value: value})
	}
	return blockers
}

// markUnready keeps requests from saved objects.
func markUnready(objects []provider.Object) {
	for i := range objects {
		objects[i].Ready, objects[i].Waiting = false, "its saved address may have been reassigned"
	}
}

// containersFormat is the version of the file. Others are not read.
const containersFormat = 1

// savedContainers is the content of the file that keeps the containers of all nodes. Without it, a restart while Docker or another node is away
// would end their routers.
type savedContainers struct {
	Format int                          `json:"format"`
	Own    []provider.Object            `json:"own"`
	Nodes  map[string][]provider.Object `json:"nodes"`
}

// containersFile returns where the containers are kept: beside the history of configurations, else nowhere.
func (p *Manager) containersFile() string {
	if p.stateDir == "" {
		return ""
	}
	return filepath.Join(p.stateDir, "containers.json.gz")
}

// restoreRecent restores what the age of the file justifies, as limitRestored does.
func (c *sharedContainers) restoreRecent(m *Manager, file string, now time.Time) {
	info, err := os.Stat(file)
	switch p := m.first.Providers; {
	case err != nil || p == nil:
	case m.loop.Inherited:
		c.restore(file, now, true)
	case isWithin(info.ModTime(), now, time.Duration(p.SnapshotMaxAge)):
		c.restore(file, now, addressesHold(info.ModTime(), now))
	}
}

// restore takes over what was known before this process. Unless withAddresses is set, the containers get no requests.
func (c *sharedContainers) restore(file string, now time.Time, withAddresses bool) {
	one, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var saved savedContainers
	if err == nil {
		err = packed.Unmarshal(one, maxProvidersJSON, &saved)
	}
	if err == nil && saved.Format != containersFormat {
		err = fmt.Errorf("its format is %d, not %d", saved.Format, containersFormat)
	}
	if err != nil {
		c.log.Warn("cannot read which containers the cluster had; waiting for Docker and the other nodes", "file", file, "error", err)
		return
	}
	if !withAddresses {
		markUnready(saved.Own)
		for _, objects := range saved.Nodes {
			markUnready(objects)
		}
	}
	c.nodes.Restore(saved.Nodes, now)
	if len(saved.Own) > 0 {
		c.list(dockerAnswer{objects: saved.Own})
		c.err = errNotAnswered
	}
}

// save writes the file if something has changed and the last time is long enough ago. Only weir's user can read it, because labels hold secrets.
func (c *sharedContainers) save(m *Manager, file string, interval time.Duration) {
	now := time.Now()
	c.unsaved = c.unsaved || c.err == nil && now.Sub(c.savedAt) >= refreshSaved
	if file == "" || !c.unsaved || now.Sub(c.savedAt) < interval || !m.ownsFiles() {
		return
	}
	c.savedAt, c.unsaved = now, false
	text, err := json.Marshal(savedContainers{containersFormat, c.listed, c.nodes.ByNode()})
	if err == nil && len(text) > maxProvidersJSON {
		err = errors.Join(fmt.Errorf("%d bytes are more than %d", len(text), maxProvidersJSON), os.RemoveAll(file))
	}
	if err == nil {
		err = packed.WriteFile(file, json.RawMessage(text))
	}
	if err != nil {
		c.log.Error("cannot save which containers the cluster has; a restart without them forgets them", "file", file, "error", err)
	}
}

// ownsFiles reports whether this process writes the file. In an upgrade, that passes to the successor together with the
// cluster node. A process that has left the cluster to shut down writes the file a last time.
func (p *Manager) ownsFiles() bool {
	phase := p.loop.Phase()
	return p.node.Current() != nil || phase.Stopping() && phase.Role == control.Active
}
