// Package instance chooses where a server stores its primaries, DNS results, cluster state and history.
//
// Several instances may have one state directory, and their settings change between starts. So each instance locks a
// directory and describes itself there. A starting instance takes the free directory with the most similar description.
package instance

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/primaries"
	"github.com/weirlb/weir/server/internal/topology"
)

// Options describe a starting instance.
type Options struct {
	Identity
	Root    string // the state directory
	Named   bool   // the user has chosen Root, so the first instance stores its files directly in it
	Upgrade bool   // the previous process of this instance is still running

	Settings  *plan.Cluster // nil without a cluster
	NamedFile bool          // the user has chosen Settings.StateFile

	HistoryFile string // name of a history within its directory
}

// Files are the locations of an instance's state.
type Files struct {
	Dir       string
	Primaries string
	Cluster   *plan.Cluster // Options.Settings with the state file to use
}

// Store is the part that holds the instance's directory.
type Store struct {
	control.Stateless
	phase   func() control.Phase
	options Options
	dir     *directory
	history *History // may be nil
}

// New returns a Store without a directory. It releases history, which may be nil, when the process is replaced.
func New(phase func() control.Phase, history *History) *Store {
	return &Store{phase: phase, history: history}
}

// Open chooses the directory, and copies files whose location has changed. The caller must call Close.
func (s *Store) Open(o Options, log *slog.Logger) Files {
	s.options = o
	all := o.directories()
	s.dir = o.choose(all)
	statefile.RemoveLeftovers(s.dir.path)
	for _, d := range all {
		if d.damage != nil {
			log.Warn("cannot read the description of an instance, so its drains and fences may be lost; "+
				`check "weir overrides" and "weir servers", then restore or delete the file`,
				"file", filepath.Join(d.path, ownerFile), "error", d.damage)
		}
	}

	files := Files{Dir: s.dir.path}
	next := owner{Format: ownerFormat, Identity: o.Identity}
	if o.Settings != nil {
		files.Cluster = new(*o.Settings)
		if !o.NamedFile {
			files.Cluster.StateFile = o.clusterFile(s.dir, all)
			next.ClusterState = o.relative(files.Cluster.StateFile)
		}
	}
	files.Primaries = primaries.Path(files.Cluster, files.Dir)
	next.Primaries = o.relative(files.Primaries)
	former := slices.Compact(append([]string{o.hash()}, s.dir.owner.Former...))
	next.Former = former[:min(len(former), maxFormer)]

	if err := o.carryOver(o.previous(s.dir, all), files); err != nil {
		log.Error("cannot copy the stored state to its new location; make the directory writable and restart",
			"directory", files.Dir, "error", err)
		return files // the unchanged owner makes the next start try again
	}
	s.dir.owner = next
	if err := s.dir.writeOwner(); err != nil { // an error only once there is something to store
		log.Debug("cannot write to the state directory", "directory", files.Dir, "error", err)
	}
	return files
}

// Reconcile implements control.Reconciler. A replaced process stores nothing, and may outlive its successor.
func (s *Store) Reconcile(time.Time) time.Time {
	if s.phase().Replaced() {
		s.dir.release()
		s.history.Release()
	}
	return time.Time{}
}

// Close releases the directory, if Open was called. Nothing may write to it afterwards.
func (s *Store) Close() {
	if s.dir == nil {
		return
	}
	if s.dir.path != s.options.Root {
		s.dir.removeIfUnused()
	}
	s.dir.release()
}

// directories returns the existing directories, the most similar first.
func (o Options) directories() []*directory {
	all := []*directory{readDirectory(o.Root)}
	entries, _ := os.ReadDir(filepath.Join(o.Root, subdirectory)) // often missing
	for _, e := range entries {
		all = append(all, readDirectory(filepath.Join(o.Root, subdirectory, e.Name())))
	}
	o.sortBySimilarity(all)
	return all
}

func (o Options) sortBySimilarity(all []*directory) {
	slices.SortStableFunc(all, func(a, b *directory) int {
		return o.similarity(b.owner.Identity) - o.similarity(a.owner.Identity)
	})
}

// choose acquires the directory of this instance.
func (o Options) choose(all []*directory) *directory {
	for _, d := range all {
		// Root's default is also the directory of the system service, which could not read the files of root.
		allowed := o.Named || d.path != o.Root
		last := d.owner.Identity
		upgraded := o.Upgrade && slices.Equal(o.Origin, last.Origin)
		if allowed && o.related(last) && d.acquire(o.equal(last) || upgraded) {
			return d
		}
	}
	root := readDirectory(o.Root)
	foreign := len(root.owner.Servers) > 0 && len(o.Servers) > 0
	if o.Named && !foreign && root.acquire(false) {
		return root
	}
	for n := 1; ; n++ {
		d := readDirectory(filepath.Join(o.Root, subdirectory, fmt.Sprint(o.hash(), "-", n)))
		if d.owner.Format == 0 && d.acquire(false) {
			return d
		}
	}
}

// previous returns the directory that this instance last used. That is not own if a similar instance has taken the
// directory in the meantime.
func (o Options) previous(own *directory, all []*directory) *directory {
	i := slices.IndexFunc(all, func(d *directory) bool { return slices.Contains(d.owner.Former, o.hash()) })
	if own.owner.Format != 0 || i < 0 {
		return own
	}
	return all[i]
}

// carryOver copies the files that are not yet where the instance will read them.
func (o Options) carryOver(from *directory, to Files) error {
	records := cmp.Or(o.resolve(from.owner.Primaries), primaries.Path(nil, from.path))
	err := errors.Join(
		copyIfNewer(records, to.Primaries),
		copyIfNewer(filepath.Join(from.path, topology.CookieKeyFile), filepath.Join(to.Dir, topology.CookieKeyFile)),
		copyIfNewer(filepath.Join(from.path, topology.DNSResultsFile), filepath.Join(to.Dir, topology.DNSResultsFile)),
		copyIfNewer(filepath.Join(from.path, topology.OverridesFile), filepath.Join(to.Dir, topology.OverridesFile)),
		copyIfNewer(filepath.Join(from.path, control.EventsFile), filepath.Join(to.Dir, control.EventsFile)),
	)
	if o.sameNode(from.owner) && !o.NamedFile {
		err = errors.Join(err, copyIfNewer(o.resolve(from.owner.ClusterState), to.Cluster.StateFile))
	}
	return err
}

func (o Options) sameNode(last owner) bool {
	return last.ClusterState != "" && last.Cluster == o.Cluster && last.Node == o.Node
}

// clusterFile returns the default of cluster.stateFile. The file keeps its name when the host is renamed.
func (o Options) clusterFile(own *directory, all []*directory) string {
	if o.sameNode(own.owner) {
		return o.resolve(own.owner.ClusterState)
	}
	taken := func(name string) bool {
		return slices.ContainsFunc(all, func(d *directory) bool { return d.path != own.path && d.owner.ClusterState == name })
	}
	name := filepath.Base(o.Settings.StateFile)
	if taken(name) {
		return filepath.Join(own.path, strings.TrimSuffix(name, ".json")+"-"+o.hash()+".json")
	}
	path := filepath.Join(o.Root, name)
	if own.owner.Format != 0 || o.Node != "" || !modified(path).IsZero() {
		return path
	}
	// A release that did not record its files may have run under another host name.
	entries, _ := os.ReadDir(o.Root)
	for _, e := range entries {
		other := filepath.Join(o.Root, e.Name())
		if o.isClusterFile(e.Name()) && !taken(e.Name()) && modified(other).After(modified(path)) {
			path = other
		}
	}
	return path
}

func (o Options) isClusterFile(name string) bool {
	return strings.HasPrefix(name, "cluster-"+url.PathEscape(o.Cluster)+"-") && strings.HasSuffix(name, ".json") &&
		!strings.HasSuffix(name, ".primaries.json")
}

// relative returns the form of a path that an owner stores.
func (o Options) relative(path string) string {
	if rel, err := filepath.Rel(o.Root, path); err == nil && filepath.IsLocal(rel) {
		return rel
	}
	absolute, _ := filepath.Abs(path)
	return absolute
}

// resolve is the inverse of relative.
func (o Options) resolve(path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(o.Root, path)
}
