package config

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/file/textfile"
)

// source is a file and its content at load time.
type source struct {
	file string
	data []byte
}

// sources are the files of a configuration.
type sources struct {
	roots []string // files and directories to watch
	all   []source
	named *providedPath     // nil without providers.file
	fresh map[string]bool   // files added by providers.file
	kept  map[string][]byte // the previous content of those that have become empty
}

// readSources reads all files at the given paths.
func readSources(paths []string) (*sources, Problems) {
	all, _, problems := readFound(findFiles(paths), nil)
	return &sources{roots: paths, all: all}, problems
}

// extend adds the files that the configuration itself names.
func (s *sources) extend(named *providedPath) Problems {
	roots := append(slices.Clip(s.roots), named.path)
	s.named = named
	if findFiles(s.roots).Has(named.path) {
		return nil
	}
	var problems Problems
	s.all, s.fresh, problems = readFound(findFilesAllowEmpty(roots, named.path), s.all)
	if named.watched {
		s.roots = roots
	}
	return named.explain(problems)
}

// contents returns either the files that providers.file has added, or the other files.
func (s *sources) contents(fresh bool) (some []source) {
	for _, f := range s.all {
		if kept, ok := s.kept[f.file]; ok {
			f.data = kept
		}
		if s.fresh[f.file] == fresh {
			some = append(some, f)
		}
	}
	return some
}

// keepEmptied replaces the content of the files of providers.file that have become empty by their previous content, and returns a warning for each.
func (s *sources) keepEmptied(previous func(file string) []byte) (warnings Problems) {
	isEmpty := func(data []byte) bool { return len(bytes.TrimSpace(textfile.Decode(data))) == 0 }
	for _, now := range s.contents(true) {
		if previous == nil || !isEmpty(now.data) || isEmpty(previous(now.file)) {
			continue
		}
		addTo(&s.kept, now.file, previous(now.file))
		warnings = append(warnings, Problem{
			File: now.file, Message: "the file has become empty, so its previous content stays active", Hint: "to remove that content, delete the file or write a comment into it",
		})
	}
	return warnings
}

// readFound returns the content of all files found, and the names that are not in known.
func readFound(s *fileSearch, known []source) (all []source, fresh map[string]bool, problems Problems) {
	before := make(map[string]source, len(known))
	for _, k := range known {
		before[k.file] = k
	}
	problems = s.Problems
	var buf bytes.Buffer
	for _, file := range s.Files {
		if k, ok := before[file]; ok {
			all = append(all, k)
			continue
		}
		data, err := readInto(&buf, file)
		if err != nil {
			problems = append(problems, Problem{File: file, Message: "cannot be read: " + fileErrorText(err)})
			continue
		}
		all = append(all, source{file, bytes.Clone(data)})
		addTo(&fresh, file, true)
	}
	return all, fresh, problems
}

// readBounded reads a file up to just beyond the size limit.
func readBounded(file string) ([]byte, error) { return readInto(new(bytes.Buffer), file) }

// largeFile is the size in bytes from which asking for a file's size is cheaper than growing a buffer step by step.
const largeFile = 256 << 10

// readInto is like readBounded, but its result is valid only until the next use of the buffer.
func readInto(buf *bytes.Buffer, file string) ([]byte, error) {
	f, err := openBlocking(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	buf.Reset()
	n, err := buf.ReadFrom(io.LimitReader(f, largeFile))
	if err == nil && n == largeFile {
		if info, err := f.Stat(); err == nil {
			buf.Grow(int(max(min(info.Size(), tree.MaxSize)-n, 0)) + bytes.MinRead)
		}
		_, err = buf.ReadFrom(io.LimitReader(f, tree.MaxSize+1-n))
	}
	return buf.Bytes(), err
}

// openBlocking is like os.Open, but does not offer the file to the network poller. That attempt takes a quarter of the
// time for reading a small file, and a reload may read thousands.
func openBlocking(file string) (*os.File, error) {
	if fd, err := syscall.Open(file, syscall.O_RDONLY|syscall.O_CLOEXEC, 0); err == nil {
		return os.NewFile(uintptr(fd), file), nil
	}
	return os.Open(file) // handles interruptions, and describes errors
}

// relativeNote returns a remark for the error message of a file that does not exist, if its path is relative.
func relativeNote(file string, err error) string {
	dir, dirErr := os.Getwd()
	if filepath.IsAbs(file) || !errors.Is(err, fs.ErrNotExist) || dirErr != nil {
		return ""
	}
	return "; a relative path starts at the working directory, " + dir + ", not at the configuration file"
}

// setOrigin records the files from which the configuration was loaded.
func (c *Config) setOrigin(files *sources) {
	c.roots = slices.Clone(files.roots)
	for _, s := range files.all {
		c.sources = append(c.sources, s.file)
		if kept, ok := files.kept[s.file]; ok {
			s.data = kept
		}
		if c.assembly == nil || !c.assembly.files.unrelated[s.file] {
			c.texts = append(c.texts, Text{s.file, s.data})
		}
	}
	c.digest = files.digest(c.secrets())
}

// digest returns the digest of the watched files as they were loaded, and of the secrets, which it reads.
func (s *sources) digest(secrets []string) digest {
	var d digester
	for _, f := range s.all {
		if !s.fresh[f.file] || s.named.watched {
			d.add(f.file, f.data)
		}
	}
	d.files(secrets)
	return d.sum()
}

// digest is a hash over the contents of a set of files. It is valid only in this process.
type digest [sha256.Size]byte

var digestSeed = maphash.MakeSeed()

// digester computes a digest. An unreadable file is part of it, as unreadable.
type digester struct{ all []byte }

func (d *digester) add(file string, data []byte) {
	d.all = binary.LittleEndian.AppendUint64(append(append(d.all, file...), 0), maphash.Bytes(digestSeed, data))
}

func (d *digester) files(files []string) {
	var buf bytes.Buffer
	for _, file := range files {
		data, err := readInto(&buf, file)
		if err != nil {
			d.all = fmt.Appendf(d.all, "%q unreadable\n", file)
			continue
		}
		d.add(file, data)
	}
}

func (d *digester) sum() digest { return sha256.Sum256(d.all) }
