package discovery

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/file/symlink"
)

// Defaults of FileOptions.
const (
	fileDebounce = 100 * time.Millisecond
	filePoll     = 10 * time.Second
)

// maxUnstableReads is how many reads in a row may find changed content before that is reported as a failure.
const maxUnstableReads = 50

// FileOptions says which file to watch. Durations that are not positive have their default.
type FileOptions struct {
	Path     string        // required
	Debounce time.Duration // from a change to reading the file, and between two reads that must agree; default 100 ms
	Poll     time.Duration // between reads without notification, for example on network file systems; default 10 s
	Watcher  *Watcher      // nil: the provider opens one of its own
}

// NewFile returns a provider for a file of endpoints in the format of [ParseEndpoints]. The file may be replaced by rename,
// written in place, or reached through symbolic links that change. New content is used when two reads, Debounce apart, have
// found the same. A file that is written slowly may therefore be read half, so replacing it by rename is safer.
//
// If the file is missing, unreadable or invalid, the update says so and the last good set stays in use.
// A file that is missing, cannot be read or holds what is not a list of endpoints is a failure: the last good set is held.
func NewFile(o FileOptions) Provider {
	if o.Debounce <= 0 {
		o.Debounce = fileDebounce
	}
	if o.Poll <= 0 {
		o.Poll = filePoll
	}
	if o.Watcher == nil {
		o.Watcher = new(Watcher)
	}
	return &file{options: o, known: lastGood{source: "file " + o.Path}}
}

// file is the state of a provider. It is used by Run's goroutine only.
type file struct {
	options FileOptions
	out     func(Update)

	known         lastGood
	accepted      contentHash // hash of the content in use; zero before the first read
	unstableHash  contentHash // hash of content that was read once; zero = none
	unstableReads int         // reads in a row that found new content

	events    *follower // nil if notifications are not available
	timer     *time.Timer
	scheduled bool // timer is set
}

func (f *file) Run(ctx context.Context, out func(Update)) {
	f.out = out
	keepRunning(ctx, f.known.source, func() { f.watch(ctx) }, func(err error) {
		f.accept(hashOf(nil, err), nil, err, time.Now())
	})
}

// watch reads the file after each change, until ctx ends.
func (f *file) watch(ctx context.Context) {
	var changed chan struct{}
	if f.events = f.options.Watcher.join(); f.events != nil {
		changed = f.events.changed
		defer f.events.leave()
	}
	poll := time.NewTicker(f.options.Poll)
	defer poll.Stop()
	f.timer, f.scheduled = time.NewTimer(0), true
	defer f.timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
			f.scheduleRead()
		case <-poll.C:
			f.onPoll(time.Now())
		case <-f.timer.C:
			f.scheduled = false
			f.step(time.Now())
		}
	}
}

// scheduleRead schedules a read. It does not postpone one that is scheduled, so that a file that changes all the time is
// read too.
func (f *file) scheduleRead() {
	if !f.scheduled {
		f.scheduled = true
		f.timer.Reset(f.options.Debounce)
	}
}

// onPoll reads the file, unless a read is scheduled: two reads must be Debounce apart.
func (f *file) onPoll(now time.Time) {
	if !f.scheduled {
		f.step(now)
	}
}

func (f *file) step(now time.Time) {
	f.follow() // before reading, so that no later change is missed
	if f.check(now) {
		f.scheduleRead()
	}
}

// check reads the file and uses its content if it has changed and is stable. It returns true if another read is needed. The
// first content is used at once, because there is nothing to replace.
func (f *file) check(now time.Time) (again bool) {
	data, err := readDocument(f.options.Path)
	seen := hashOf(data, err)
	switch {
	case seen == f.accepted:
		f.unstableHash, f.unstableReads = contentHash{}, 0
		return false
	case seen == f.unstableHash || f.accepted == contentHash{}:
		f.accept(seen, data, err, now)
		return false
	}
	f.unstableHash, f.unstableReads = seen, f.unstableReads+1
	if f.unstableReads == maxUnstableReads {
		err := fmt.Errorf("%s: keeps changing: write a temporary file and rename it", f.options.Path)
		f.accept(hashOf(nil, err), nil, err, now)
	}
	return true
}

// accept uses the content with the given hash.
func (f *file) accept(seen contentHash, data []byte, err error, now time.Time) {
	f.accepted, f.unstableHash, f.unstableReads = seen, contentHash{}, 0
	if err != nil {
		f.report(f.known.update(nil, err, now))
		return
	}
	endpoints, err := ParseEndpoints(f.options.Path, data)
	f.report(f.known.update(endpoints, err, now))
}

func (f *file) report(u Update, news bool) {
	if news {
		f.out(u)
	}
}

// follow watches all paths that the content depends on. Those that cannot be watched are only polled.
func (f *file) follow() {
	if f.events != nil {
		f.events.follow(symlink.Paths(f.options.Path))
	}
}

// contentHash is the hash of the file's content, or of the error from reading it.
type contentHash [sha256.Size]byte

// hashOf returns the hash of the result of a read. It is never zero.
func hashOf(data []byte, err error) contentHash {
	if err != nil {
		return sha256.Sum256(fmt.Appendf(nil, "error\x00%v", err))
	}
	return sha256.Sum256(data)
}

// readDocument reads a file, at most one byte more than the limit. It rejects pipes and devices instead of blocking.
func readDocument(path string) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w: create it, with the content [] if there are no endpoints", path, reason(err))
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w: make it readable for weir", path, reason(err))
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, reason(err))
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s: not a regular file", path)
	}
	data, err := io.ReadAll(io.LimitReader(f, maxDocument+1))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, reason(err))
	}
	return data, nil
}

// reason returns the system's error without the path, which the caller adds.
func reason(err error) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		return path.Err
	}
	return err
}
