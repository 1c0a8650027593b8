package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/file/statefile"
)

const (
	// saveInterval is the shortest time between two writes for changed peers, and before a failed write is repeated.
	saveInterval = time.Second
)

// stateSaver decides when the state file is written, and what is published after that: the copy of an order says that
// it is on disk, unless it is marked as unsaved. It belongs to the loop. Writes run on their own goroutine, since disks
// may be slow.
type stateSaver struct {
	path     string
	lost     bool // the state file was unusable at the start, so its content is lost
	unusable bool // that file still has to be renamed; used by the writing goroutine only

	request chan Saved // capacity 1
	result  chan error // capacity 1

	dirty   bool // there are changes to write at once
	peers   bool // peers have changed, which can wait
	writing bool
	last    time.Time // start of the last write
	failed  bool      // the last write failed

	waiting, saving afterSave
}

// afterSave is what to do after the next write.
type afterSave struct {
	records []Record     // to publish; only key and value are set
	waiters []chan error // each has capacity 1
}

func newStateSaver(path string) stateSaver {
	return stateSaver{path: path, request: make(chan Saved, 1), result: make(chan error, 1)}
}

// read returns the content of the state file. An unusable file is renamed, and does not keep the node from starting.
func (k *stateSaver) read(log *slog.Logger, now time.Time) Saved {
	if k.path != "" {
		statefile.RemoveLeftovers(filepath.Dir(k.path))
	}
	saved, err := readState(k.path)
	if err == nil {
		return saved
	}
	renamed, failed := statefile.SetAside(k.path, now)
	k.lost, k.unusable = true, failed != nil
	if failed != nil {
		renamed = k.path
	}
	log.Error("cluster: cannot use the state file; this node gets operator orders, keys and peers from the other nodes. "+
		"Orders that no other node has are only in the kept file", slog.Any("error", err), slog.String("kept", renamed))
	return Saved{}
}

// run writes state files until request is closed.
func (k *stateSaver) run() {
	for saved := range k.request {
		k.result <- k.write(saved)
	}
}

func (k *stateSaver) write(saved Saved) error {
	if k.unusable {
		if _, err := statefile.SetAside(k.path, time.Now()); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("cluster state: cannot rename the unusable file: %w", err)
		}
		k.unusable = false
	}
	return writeState(k.path, saved)
}

// publishWhenSaved publishes a record after the next write.
func (k *stateSaver) publishWhenSaved(key Key, value []byte) {
	k.dirty = true
	k.waiting.records = slices.DeleteFunc(k.waiting.records, func(c Record) bool { return c.Key == key })
	k.waiting.records = append(k.waiting.records, Record{Key: key, Value: value})
}

// whenSaved returns a channel that gets the result of the next write.
func (k *stateSaver) whenSaved() chan error {
	saved := make(chan error, 1)
	k.waiting.waiters = append(k.waiting.waiters, saved)
	k.dirty = true
	return saved
}

// due reports whether a write should start now.
func (k *stateSaver) due(now time.Time) bool {
	early := now.Sub(k.last) < saveInterval
	return !k.writing && ((k.dirty && !(k.failed && early)) || (k.peers && !early))
}

// begin starts a write. Without a state file, the caller calls end at once.
func (k *stateSaver) begin(saved Saved, now time.Time) {
	k.dirty, k.peers, k.writing, k.last = false, false, true, now
	k.saving, k.waiting = k.waiting, afterSave{}
	if k.path != "" {
		k.request <- saved
	}
}

// end handles the result of a write. It returns the records that waited for it. After a failure the write is repeated,
// but the waiters get the error now.
func (k *stateSaver) end(err error) []Record {
	k.writing, k.failed = false, err != nil
	done := k.saving
	k.saving = afterSave{}
	for _, saved := range done.waiters {
		saved <- err
	}
	if err == nil {
		return done.records
	}
	later := k.waiting.records
	k.waiting.records = nil
	for _, c := range slices.Concat(done.records, later) {
		k.publishWhenSaved(c.Key, c.Value)
	}
	k.dirty = true
	return done.records
}
