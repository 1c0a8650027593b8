package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/weirlb/weir/internal/provider"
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
func (s *Server) containersFile() string {
	if s.options.historyFile == "" {
		return ""
	}
	return filepath.Join(filepath.Dir(s.options.historyFile), "containers.json.gz")
}

// restoreRecent restores what the age of the file justifies, as limitRestored does.
func (c *sharedContainers) restoreRecent(s *Server, file string, now time.Time) {
	info, err := os.Stat(file)
	switch p := s.options.Config.Providers; {
	case err != nil || p == nil:
	case s.predecessor != nil:
		c.restore(file, now, true)
	case isWithin(info.ModTime(), now, time.Duration(p.SnapshotMaxAge)):
		c.restore(file, now, addressesHold(info.ModTime(), now))
	}
}

// restore takes over what was known before this process. Unless withAddresses is set, the containers get no requests.
func (c *sharedContainers) restore(file string, now time.Time, withAddresses bool) {
	packed, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var saved savedContainers
	if err == nil {
		err = unpack(packed, maxProvidersJSON, &saved)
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
func (c *sharedContainers) save(s *Server, file string, interval time.Duration) {
	now := time.Now()
	c.unsaved = c.unsaved || c.err == nil && now.Sub(c.savedAt) >= refreshSaved
	if file == "" || !c.unsaved || now.Sub(c.savedAt) < interval || s.view.Load().cluster == nil { // the file is that of the process that is the node
		return
	}
	c.savedAt, c.unsaved = now, false
	text, err := json.Marshal(savedContainers{containersFormat, c.listed, c.nodes.ByNode()})
	if err == nil && len(text) > maxProvidersJSON {
		err = errors.Join(fmt.Errorf("%d bytes are more than %d", len(text), maxProvidersJSON), os.RemoveAll(file))
	}
	if err == nil {
		err = writeSecret(file, json.RawMessage(text))
	}
	if err != nil {
		c.log.Error("cannot save which containers the cluster has; a restart without them forgets them", "file", file, "error", err)
	}
}
