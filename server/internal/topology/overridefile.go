package topology

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/server/internal/control"
)

// OverridesFile is the name of the file with the drains and weights of a server without a cluster.
const OverridesFile = "overrides.json"

// overrideFile stores the active overrides in the format of a cluster's state file, so that a restart does not return a
// drained server to service.
type overrideFile struct {
	loop    *control.Loop
	path    string // empty without a state directory
	written []cluster.OperatorOrder
	latest  atomic.Pointer[[]cluster.OperatorOrder]
	changed chan struct{} // capacity 1

	standby bool        // another process of an upgrade serves
	foreign atomic.Bool // that process may have written other names of services
}

// open returns the stored overrides. It renames an unusable file.
func (f *overrideFile) open(loop *control.Loop, stateDir string) []cluster.OperatorOrder {
	if stateDir == "" {
		return nil
	}
	f.loop = loop
	f.path = filepath.Join(stateDir, OverridesFile)
	f.changed = make(chan struct{}, 1)
	var saved cluster.Saved
	data, err := os.ReadFile(f.path)
	if err == nil {
		saved, err = cluster.DecodeSaved(data)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		aside, renameErr := statefile.SetAside(f.path, time.Now())
		loop.Log.Error("cannot read saved drains and weights; repeat the commands",
			"file", f.path, "renamed", aside, "error", errors.Join(err, renameErr))
	}
	f.written = saved.Commands
	return saved.Commands
}

// start keeps the file current.
func (f *overrideFile) start(t *Topology) {
	if f.path != "" {
		f.followPhase(t)
		f.update(t)
		f.loop.Go(f.saveLoop)
	}
}

// update schedules saving. The file of a cluster node is emptied, because the cluster stores the overrides.
func (f *overrideFile) update(t *Topology) {
	var active []cluster.OperatorOrder
	if t.health.cluster == nil {
		active = slices.DeleteFunc(t.overrides.All(), func(o cluster.OperatorOrder) bool { return !o.On })
	}
	for i := range active {
		active[i].Stamp.Node = cmp.Or(active[i].Stamp.Node, "local") // the format requires a node
	}
	f.latest.Store(&active)
	select {
	case f.changed <- struct{}{}:
	default:
	}
}

// followPhase saves the overrides when this process takes over, after an upgrade or its rollback.
func (f *overrideFile) followPhase(t *Topology) {
	was := f.standby
	f.standby = !t.loop.Phase().Serving()
	if was && !f.standby {
		f.foreign.Store(true)
		f.update(t)
	}
}

// saveLoop writes the file after changes, and when the loop is closed. In an upgrade, only the serving process writes.
func (f *overrideFile) saveLoop() {
	for stopping := false; !stopping; {
		select {
		case <-f.changed:
		case <-f.loop.Context().Done():
			stopping = true
		}
		active := *f.latest.Load()
		foreign := f.foreign.Swap(false) && len(active) > 0
		if (slices.Equal(active, f.written) && !foreign) || !f.loop.Phase().Serving() {
			continue
		}
		if err := f.write(active); err != nil {
			f.loop.Log.Error("cannot save drains and weights, so a restart would undo the last commands; "+
				"free disk space or make the directory writable", "file", f.path, "error", err)
			continue
		}
		f.written = active
	}
}

func (f *overrideFile) write(active []cluster.OperatorOrder) error {
	data, err := cluster.Saved{Commands: active}.Encode()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(f.path), 0o700); err != nil {
		return err
	}
	return statefile.Write(f.path, data)
}
