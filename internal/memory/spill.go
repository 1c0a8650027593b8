package memory

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
)

const (
	tmpfsMagic = 0x01021994 // TMPFS_MAGIC of statfs(2)
	tmpfsShare = 4          // files in memory may take this fraction of the budget's room
)

// diskSlots bounds the threads that wait for the disk.
var diskSlots = make(chan struct{}, 16)

var (
	errDiskFull     = errors.New("the disk is full: request bodies may take only half of its free space")
	errTmpfsFull    = errors.New("the disk is full: it is a tmpfs, and weir's memory limit allows no more")
	errNoDescriptor = fmt.Errorf("no descriptor is left for a file: %w", syscall.EMFILE)
)

// Spills is the place of the temporary files that hold request bodies. The zero value uses the temporary directory,
// /var/tmp or $STATE_DIRECTORY, and prefers a directory that is not itself in memory.
type Spills struct {
	dirs  atomic.Pointer[[]string] // nil means the default
	bytes atomic.Int64             // in open files
}

// SetDirs replaces the directories that are tried for new files.
func (s *Spills) SetDirs(dirs ...string) { s.dirs.Store(&dirs) }

// Bytes returns the size of all open files.
func (s *Spills) Bytes() int64 { return s.bytes.Load() }

// create returns a file without a name in the first directory that accepts one.
func (s *Spills) create() (f *os.File, dir string, err error) {
	dirs := append([]string{os.TempDir(), "/var/tmp"}, filepath.SplitList(os.Getenv("STATE_DIRECTORY"))...)
	if set := s.dirs.Load(); set != nil {
		dirs = *set
	}
	onDisk := slices.DeleteFunc(slices.Clone(dirs), isTmpfs)
	var first error
	for _, dir := range slices.Concat(onDisk, dirs) {
		if f, err = os.CreateTemp(dir, "weir-body-"); err == nil {
			_ = os.Remove(f.Name()) // the data lives until the file is closed
			return f, dir, nil
		}
		first = cmp.Or(first, inDir(dir, err))
	}
	return nil, "", first
}

func isTmpfs(dir string) bool {
	var info syscall.Statfs_t
	return syscall.Statfs(dir, &info) == nil && info.Type == tmpfsMagic
}

// inDir replaces the random name of a file in an error with its directory.
func inDir(dir string, err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err
	}
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%s: the disk is full: %w", dir, err)
	}
	return fmt.Errorf("%s: %w", dir, err)
}

// Spill is the temporary file of one body. Its methods never wait: the work runs on another goroutine, which then calls
// done. Until that call, the caller must not change the buffer or start another operation, except Close.
type Spill struct {
	budget   *Budget
	reserved func(fd int) bool

	mu     sync.Mutex // held during an operation
	file   *os.File   // nil until the first Append
	dir    string
	size   int64
	closed bool
}

// NewSpill returns an empty file. It keeps no descriptor for which reserved returns true.
func (b *Budget) NewSpill(reserved func(fd int) bool) *Spill {
	return &Spill{budget: b, reserved: reserved}
}

// start runs an operation, unless the file is closed before the operation's turn.
func (p *Spill) start(operation func() error, done func(error)) {
	go func() {
		diskSlots <- struct{}{}
		p.mu.Lock()
		err := os.ErrClosed
		if !p.closed {
			err = operation()
		}
		p.mu.Unlock()
		<-diskSlots
		done(err)
	}()
}

// Append writes b to the end of the file.
func (p *Spill) Append(b []byte, done func(error)) {
	p.start(func() error {
		spills, n := &p.budget.Spills, int64(len(b))
		if p.file == nil {
			var err error
			if p.file, p.dir, err = spills.create(); err != nil {
				return err
			}
		}
		err := p.checkRoom(spills.bytes.Add(n), n)
		if err == nil {
			_, err = p.file.WriteAt(b, p.size)
		}
		if err != nil {
			spills.bytes.Add(-n)
			return inDir(p.dir, err)
		}
		p.size += n
		return nil
	}, done)
}

// checkRoom returns an error unless n more bytes may be written, after which all files have the given total size. At
// least as much as that total stays free, because logs and weir's state may be on the same disk.
func (p *Spill) checkRoom(total, n int64) error {
	fd := int(p.file.Fd())
	var info syscall.Statfs_t
	if err := syscall.Fstatfs(fd, &info); err != nil {
		return err
	}
	switch room := p.budget.room.Load(); {
	case p.size == 0 && p.reserved(fd):
		return errNoDescriptor
	case info.Blocks > 0 && info.Bavail*uint64(info.Bsize) < uint64(total+n): // without a size, there are no blocks
		return errDiskFull
	case info.Type == tmpfsMagic && room > 0 && total > room/tmpfsShare:
		return errTmpfsFull
	}
	return nil
}

// ReadAt fills b with the bytes at an offset, which Append has written.
func (p *Spill) ReadAt(b []byte, offset int64, done func(error)) {
	p.start(func() error {
		if _, err := p.file.ReadAt(b, offset); err != nil {
			return inDir(p.dir, err)
		}
		return nil
	}, done)
}

// Close deletes the file.
func (p *Spill) Close() {
	p.start(func() error {
		p.closed = true
		defer p.budget.Spills.bytes.Add(-p.size)
		return p.file.Close() // accepts nil
	}, func(error) {}) // nothing is lost
}
