package history

import (
	"encoding/binary"
	"os"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/clustertag"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
)

// Revision orders the configurations in a cluster. A node fetches a configuration that was rolled out after the node
// activated its own.
type Revision struct {
	// Time is in Unix milliseconds, but always later than all revisions that the node knew, even if its clock is slow.
	Time int64 `json:"time"`
	// RolledOut means that the configuration is meant for all nodes, unlike a change to one node's files.
	RolledOut bool `json:"rolledOut,omitempty"`
}

// revisionKey is the key of a node's RevisionRecord in the cluster's store.
const revisionKey = cluster.Key(clustertag.RevisionRecord)

// RevisionRecord is what a node publishes about its configuration.
type RevisionRecord struct {
	Revision
	Files uint64 // the ClusterSum of the node's files
}

const revisionRecordSize = 8 + 8 + 1

func (r RevisionRecord) encode() []byte {
	b := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(r.Time)), r.Files)
	if r.RolledOut {
		return append(b, 1)
	}
	return append(b, 0)
}

func decodeRevision(b []byte) (r RevisionRecord, ok bool) {
	const maxTime = 1 << 62 // leaves room for later revisions
	if len(b) < revisionRecordSize || binary.BigEndian.Uint64(b) > maxTime {
		return r, false
	}
	r.Time, r.Files, r.RolledOut = int64(binary.BigEndian.Uint64(b)), binary.BigEndian.Uint64(b[8:]), b[16]&1 != 0
	return r, true
}

// PeerRevisions returns the records of the other live nodes. self may be nil.
func PeerRevisions(self *node.Member) map[string]RevisionRecord {
	records := make(map[string]RevisionRecord)
	if self == nil {
		return records
	}
	// Read fails only if the node has stopped.
	_ = self.Read(func(store *cluster.Store, members cluster.Members, _ *cluster.OperatorOrders) {
		for _, name := range members.Names() {
			stored, ok := store.Get(name, revisionKey)
			if ok && name != self.Name && stored.Boot == members[name].Boot {
				if r, ok := decodeRevision(stored.Value); ok {
					records[name] = r
				}
			}
		}
	})
	return records
}

// nextRevisionTime returns a time that is later than all known revisions.
func nextRevisionTime(own Revision, peers map[string]RevisionRecord, now time.Time) int64 {
	next := max(now.UnixMilli(), own.Time+1)
	for _, r := range peers {
		next = max(next, r.Time+1)
	}
	return next
}

// modifiedAt returns when the newest file of a configuration was written, in Unix milliseconds.
func modifiedAt(texts []config.Text) (latest int64) {
	for _, t := range texts {
		if info, err := os.Stat(t.File); err == nil {
			latest = max(latest, info.ModTime().UnixMilli())
		}
	}
	return latest
}

// servesNothing reports whether a configuration has neither routers nor providers.
func servesNothing(c *config.Config) bool {
	return c.Providers == nil && len(c.TCP.Routers) == 0 && (c.UDP == nil || len(c.UDP.Routers) == 0) &&
		(c.HTTP == nil || len(c.HTTP.Routers) == 0)
}

// LocalRevision is what a node knows about its own configuration.
type LocalRevision struct {
	RevisionRecord
	// guessed means that the node has started without a history, so Time is only the age of its files. A reinstalled
	// node has new files with old content.
	guessed bool
	// empty means that the node's files have neither routers nor providers.
	empty bool
}

// IsBehind reports whether the node should fetch a peer's configuration.
func (own LocalRevision) IsBehind(peer RevisionRecord) bool {
	return peer.RolledOut && (peer.Time > own.Time || (own.guessed && (own.empty || own.Files == peer.Files)))
}

// NewestPeer returns the peer whose configuration the node should fetch, or "".
func (own LocalRevision) NewestPeer(peers map[string]RevisionRecord) (newest string) {
	for _, name := range control.SortedKeys(peers) {
		if own.IsBehind(peers[name]) && (newest == "" || peers[name].Time > peers[newest].Time) {
			newest = name
		}
	}
	return newest
}

// PublishRevision publishes how recent this node's configuration is. self may be nil.
func (h *History) PublishRevision(self *node.Member) {
	if self != nil {
		_ = self.Set(revisionKey, h.Revision().encode()) // fails only if the node has stopped
	}
}

// NextRollout returns the revision for a configuration that is rolled out now. self may be nil.
func (h *History) NextRollout(self *node.Member) *Revision {
	return &Revision{Time: nextRevisionTime(h.Revision().Revision, PeerRevisions(self), time.Now()), RolledOut: true}
}
