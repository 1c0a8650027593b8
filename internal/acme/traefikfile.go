package acme

import (
	"bytes"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/file/statefile"
)

// weir keeps Traefik's acme.json up to date, for the programs that read it and for a return to Traefik. Only the
// process that holds the lock of the storage directory writes the file. In a cluster, each node writes its own.
//
// The file is overwritten in place, and never replaced by renaming another file. Renaming fails for a file that is
// mounted into weir's container. Where it succeeds, other containers that mount the file, and dumpers that watch it,
// stay attached to the old file and silently miss all renewals. Instead, the new content is first saved atomically in
// the storage directory, and that recovery copy is used if a crash has damaged the file.

const (
	recoveryName        = "traefik-recovery" // the recovery copy; the store only loads names that end in .json
	exportRetryInterval = 10 * time.Second
)

// exportState is what a scheduler knows about its acme.json.
type exportState struct {
	mu      sync.Mutex // held during an export
	written string     // signature of the last successful export
	problem string     // the last error that was logged
}

// traefikFile returns the acme.json that belongs to the storage directory, or "" if there is none.
func (s *scheduler) traefikFile() string {
	resolvers, _ := s.config()
	for _, r := range resolvers {
		if r.TraefikFile != "" {
			return r.TraefikFile
		}
	}
	return ""
}

// exportTraefik updates acme.json if it or the certificates have changed. It returns false if that failed.
func (s *scheduler) exportTraefik() bool {
	path := s.traefikFile()
	if path == "" {
		return true
	}
	s.export.mu.Lock()
	defer s.export.mu.Unlock()
	exports := s.traefikExports(time.Now())
	if s.export.written == exportSignature(path, exports) {
		return true
	}
	if err := s.updateTraefikFile(path, exports); err != nil {
		if s.export.problem != err.Error() {
			s.export.problem = err.Error()
			s.log.Error("cannot update Traefik's certificate file; programs that read it miss new certificates",
				"file", path, "error", err)
		}
		return false
	}
	s.export.written, s.export.problem = exportSignature(path, exports), ""
	return true
}

// traefikExports returns what each resolver with an acme.json contributes to it.
func (s *scheduler) traefikExports(now time.Time) (all []resolverExport) {
	resolvers, specs := s.config()
	records, index := s.all(), s.index()
	specs = slices.Concat(specs, fallbackSpecs(resolvers, specs, index, now), onDemandSpecs(resolvers, index))
	for _, name := range slices.Sorted(maps.Keys(resolvers)) {
		r := resolvers[name]
		if r.TraefikFile == "" {
			continue
		}
		e := resolverExport{Resolver: r, records: make(map[string]*Record), wanted: make(map[string]string)}
		if a := s.account(accountID(r)); a != nil && a.URL != "" {
			e.account = a
		}
		for id, record := range records {
			if leaf := record.leaf(); leaf != nil && record.CA == r.CA && now.Before(leaf.NotAfter) {
				e.records[id] = record
			}
		}
		for _, spec := range slices.Backward(specs) { // the first spec of a certificate decides its main name
			if spec.Resolver == name {
				e.wanted[recordID(r.CA, spec.Names)] = spec.Main
			}
		}
		all = append(all, e)
	}
	return all
}

// exportSignature returns a value that changes with the file and with the exports.
func exportSignature(path string, exports []resolverExport) string {
	sum := fnv.New128a()
	if info, err := os.Stat(path); err == nil {
		_, _ = fmt.Fprintln(sum, info.Size(), info.ModTime().UnixNano())
	}
	for _, e := range exports {
		_, _ = fmt.Fprintln(sum, e.Name, e.CA)
		if e.account != nil {
			_, _ = fmt.Fprintln(sum, e.account.URL)
		}
		for _, id := range slices.Sorted(maps.Keys(e.records)) {
			_, wanted := e.wanted[id]
			_, _ = fmt.Fprintln(sum, id, wanted, e.records[id].leaf().SerialNumber)
		}
	}
	return string(sum.Sum(nil))
}

// updateTraefikFile merges the exports into the file. It does not touch a file that already has them.
func (s *scheduler) updateTraefikFile(path string, exports []resolverExport) error {
	before, err := os.ReadFile(path)
	switch {
	case errors.Is(err, os.ErrNotExist) && s.keys() != nil:
		return nil // an encrypted cluster stores unencrypted private keys only in a file that the operator provides
	case err != nil && !errors.Is(err, os.ErrNotExist):
		return err
	}
	after, err := s.mergeInto(before, exports)
	if err != nil || bytes.Equal(before, after) {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	// Containers that share only the file have separate directories, so the lock of the directory is not enough.
	if !s.fileOnly.Load() &&
		errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK) {
		return errors.New("another process has locked it")
	}
	locked, err := io.ReadAll(f)
	if err == nil && !bytes.Equal(locked, before) {
		after, err = s.mergeInto(locked, exports)
	}
	if err == nil {
		err = s.saveCopies(path, locked, after)
	}
	if err != nil {
		return err
	}
	_ = f.Chmod(0o600) // Traefik refuses other modes; fails if the file has another owner
	if err := overwrite(f, locked, after); err != nil || len(locked) > 0 {
		return err
	}
	return statefile.SyncDir(filepath.Dir(path)) // the file may be new
}

// mergeInto is mergeTraefik for content that may be damaged.
func (s *scheduler) mergeInto(content []byte, exports []resolverExport) ([]byte, error) {
	if _, err := parseTraefik(content); err != nil {
		recovered, ok := s.recoveryCopy()
		if !ok && s.fileOnly.Load() {
			return nil, fmt.Errorf("it is damaged, and there is no place for a copy; repair or empty it: %w", err)
		}
		content = recovered
	}
	return mergeTraefik(content, exports)
}

// saveCopies saves the recovery copy, and the current content if it is damaged.
func (s *scheduler) saveCopies(path string, current, next []byte) error {
	if _, damage := parseTraefik(current); damage != nil && !s.fileOnly.Load() {
		name := "traefik-damaged-" + time.Now().UTC().Format("20060102T150405")
		if err := s.write(name, current); err != nil {
			return err
		}
		s.log.Warn("Traefik's certificate file is damaged; writing it again", "file", path,
			"copy", filepath.Join(s.dir, name), "error", damage)
	}
	return s.write(recoveryName, next)
}

// recoveryCopy returns the content that weir has last written to acme.json, and whether there is a valid copy.
func (s *store) recoveryCopy() ([]byte, bool) {
	data, err := os.ReadFile(filepath.Join(s.dir, recoveryName))
	if err == nil {
		data, _, err = decrypt(data, s.keys())
	}
	if err == nil {
		_, err = parseTraefik(data)
	}
	if err != nil {
		return nil, false
	}
	return data, true
}

// overwritable is the part of an os.File that overwrite uses.
type overwritable interface {
	io.WriterAt
	Truncate(size int64) error
	Sync() error
}

// overwrite replaces the JSON in a file so that the file is valid before and after each system call: a single write
// covers all of the old content, if necessary with spaces. If that write fails, for example because the disk is full,
// overwrite restores the old content.
func overwrite(f overwritable, before, after []byte) error {
	padded := slices.Concat(after, bytes.Repeat([]byte{' '}, max(len(before)-len(after), 0)))
	if _, err := f.WriteAt(padded, 0); err != nil {
		_, restoreErr := f.WriteAt(before, 0)
		return errors.Join(err, restoreErr, f.Truncate(int64(len(before))), f.Sync())
	}
	if len(padded) > len(after) {
		if err := f.Truncate(int64(len(after))); err != nil {
			return err
		}
	}
	return f.Sync()
}

// lockStorage acquires the right to order, like store.lock. If the directory is not writable and acme.json is, as in a
// read-only container that mounts only the file, then the file becomes the only storage.
func (s *scheduler) lockStorage() (unlock func(), ok bool, err error) {
	s.fileOnly.Store(false)
	unlock, ok, err = s.lock()
	path := s.traefikFile()
	if err == nil || path == "" {
		return unlock, ok, err
	}
	f, fileErr := os.OpenFile(path, os.O_RDWR, 0)
	if fileErr != nil {
		return nil, false, err
	}
	if errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK) {
		_ = f.Close()
		return nil, false, nil
	}
	s.fileOnly.Store(true)
	s.log.Warn("cannot write to the directory of certificates; storing them only in Traefik's file, "+
		"without a recovery copy", "directory", s.dir, "file", path, "error", err)
	return func() { _ = f.Close() }, true, nil
}
