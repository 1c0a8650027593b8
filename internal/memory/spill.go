package memory

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
)

// maxSpilled is how many bytes all spill files may reserve together.
const maxSpilled = 512 << 20

const (
	tmpfsMagic = 0x01021994 // TMPFS_MAGIC of statfs(2)
	mayWrite   = 2          // W_OK of access(2)
)

// Spills creates the temporary files that hold request bodies while memory is short. The zero value uses the first of
// the temporary directory and /var/tmp that is writable and is not itself in memory.
type Spills struct {
	once     sync.Once
	dir      string       // empty if there is none
	bytes    atomic.Int64 // reserved by open files
	deleting sync.Mutex
}

// SetDir makes all files go to dir. It has no effect after the first file.
func (s *Spills) SetDir(dir string) { s.once.Do(func() { s.dir = dir }) }

func (s *Spills) create() (*os.File, error) {
	s.once.Do(func() {
		for _, dir := range []string{os.TempDir(), "/var/tmp"} {
			var fs syscall.Statfs_t
			if syscall.Statfs(dir, &fs) == nil && fs.Type != tmpfsMagic && syscall.Access(dir, mayWrite) == nil {
				s.dir = dir
				return
			}
		}
	})
	if s.dir == "" {
		return nil, os.ErrNotExist
	}
	f, err := os.CreateTemp(s.dir, "weir-body-")
	if err == nil {
		_ = os.Remove(f.Name()) // the data lives until the file is closed
	}
	return f, err
}

// Spill is the part of one body that is on disk. The zero value is closed and empty.
type Spill struct {
	spills   *Spills
	file     *os.File
	size     int
	reserved int64
}

// IsOpen reports whether Open has succeeded.
func (p *Spill) IsOpen() bool { return p.file != nil }

// Open creates the file for a body of at most the given size, and reports whether there is room for it. It keeps no
// descriptor for which reserved returns true.
func (p *Spill) Open(in *Spills, size int64, reserved func(fd int) bool) bool {
	if size > maxSpilled {
		return false
	}
	if in.bytes.Add(size) <= maxSpilled {
		if f, err := in.create(); err == nil {
			if !reserved(int(f.Fd())) {
				*p = Spill{spills: in, file: f, reserved: size}
				return true
			}
			_ = f.Close() // it is empty
		}
	}
	in.bytes.Add(-size)
	return false
}

// Len returns the number of bytes on disk.
func (p *Spill) Len() int { return p.size }

// Append writes b to the end of the open file, and reports whether it has. If not, the caller keeps b in memory.
func (p *Spill) Append(b []byte) bool {
	if _, err := p.file.WriteAt(b, int64(p.size)); err != nil {
		return false
	}
	p.size += len(b)
	return true
}

// ReadAll returns the bytes on disk followed by rest, and closes the spill.
func (p *Spill) ReadAll(rest []byte) ([]byte, error) {
	defer p.Close()
	all := make([]byte, p.size, p.size+len(rest))
	if _, err := p.file.ReadAt(all, 0); err != nil {
		return nil, fmt.Errorf("read a request body back from disk: %w", err)
	}
	return append(all, rest...), nil
}

// Close deletes the bytes on disk.
func (p *Spill) Close() {
	if p.file != nil {
		go p.spills.delete(p.file, p.reserved)
		*p = Spill{}
	}
}

// delete closes a file. That may wait for the disk, so one file is closed at a time, and not by an event loop.
func (s *Spills) delete(f *os.File, reserved int64) {
	s.deleting.Lock()
	defer s.deleting.Unlock()
	_ = f.Close() // nothing is lost
	s.bytes.Add(-reserved)
}
