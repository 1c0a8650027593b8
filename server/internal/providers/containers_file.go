package providers

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/packed"
)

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
