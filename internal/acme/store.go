package acme

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/internal/multimap"
)

const (
	recordSuffix  = ".json"
	accountPrefix = "account-"
	lockName      = "lock"
)

// store holds the records and accounts of a directory, each in its own file. Its methods are safe for concurrent use.
type store struct {
	dir string
	log *slog.Logger

	keys      func() Keys      // returns nil if files are not encrypted
	replicate func(sharedFile) // sends a saved file to the other nodes
	fileOnly  atomic.Bool      // the directory is not writable, so changes reach the disk only through acme.json

	accountMu sync.Mutex // held while an account is created
	writeMu   sync.Mutex // held while a file and its copy in memory change
	mu        sync.Mutex
	records   map[string]*Record
	byName    *multimap.Map[*Record] // the same records; replaced on each change
	accounts  map[string]*account
	unusable  map[string]string // errors of files that could not be loaded, by file name
	stale     map[string]bool   // files that are not encrypted with the current key
}

func newStore(dir string, log *slog.Logger) *store {
	statefile.RemoveLeftovers(dir)
	return &store{
		dir: dir, log: log, keys: func() Keys { return nil }, replicate: func(sharedFile) {},
		records: make(map[string]*Record), accounts: make(map[string]*account),
		unusable: make(map[string]string), stale: make(map[string]bool),
	}
}

// load reads the directory. An unusable file affects only its own certificate.
func (s *store) load() {
	s.writeMu.Lock() // otherwise a concurrent save could be lost
	defer s.writeMu.Unlock()
	entries, err := os.ReadDir(s.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.log.Error("cannot read the directory of certificates", "directory", s.dir, "error", err)
	}
	records, accounts, unusable := make(map[string]*Record), make(map[string]*account), make(map[string]string)
	for _, e := range entries {
		name := e.Name()
		if !strings.HasSuffix(name, recordSuffix) {
			continue // the lock, a temporary file, or a file that was set aside
		}
		var err error
		if strings.HasPrefix(name, accountPrefix) {
			a := new(account)
			if a.unknown, err = s.read(name, a); err == nil {
				accounts[a.id()] = a
			}
		} else {
			r := new(Record)
			if r.unknown, err = s.read(name, r); err == nil {
				records[r.id()] = r
			}
		}
		if err != nil {
			unusable[name] = err.Error()
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(unusable)) {
		if s.unusable[name] != unusable[name] {
			s.log.Error("cannot use a stored certificate or account; it is left alone",
				"file", filepath.Join(s.dir, name), "error", unusable[name])
		}
	}
	for id, r := range s.records {
		if r.imported && r.newerThan(records[id]) {
			records[id] = r
		}
	}
	for id, a := range s.accounts {
		if _, saved := accounts[id]; !saved && a.imported {
			accounts[id] = a
		}
	}
	s.records, s.byName, s.accounts, s.unusable = records, indexByName(records), accounts, unusable
}

func (s *store) read(name string, v checker) (unknownFields, error) {
	data, err := os.ReadFile(filepath.Join(s.dir, name))
	if err != nil {
		return nil, err
	}
	text, current, err := decrypt(data, s.keys())
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	s.stale[name] = !current
	s.mu.Unlock()
	return decode(text, v)
}

// all returns the records by ID.
func (s *store) all() map[string]*Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.records)
}

func (s *store) record(id string) *Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.records[id]
}

func (s *store) account(id string) *account {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.accounts[id]
}

// save writes a changed record and replicates it. The change takes effect only if the local write succeeds.
func (s *store) save(r *Record) error {
	last := r.Changed
	if old := s.record(r.id()); old != nil {
		last = latest(last, old.Changed)
	}
	r = r.with(func(r *Record) { r.Changed = nextTimestamp(last) })
	if err := s.put(r); err != nil {
		return err
	}
	if f, ok := s.file(r.id() + recordSuffix); ok {
		s.replicate(f)
	}
	return nil
}

// put writes a record without replicating it.
func (s *store) put(r *Record) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	return s.putLocked(r)
}

// putLocked is put for callers that hold writeMu.
func (s *store) putLocked(r *Record) error {
	r = r.with(func(r *Record) { r.imported = false })
	data, err := encode(r, r.unknown)
	if err == nil {
		err = s.write(r.id()+recordSuffix, data)
	}
	if err != nil {
		return fmt.Errorf("save a certificate: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setRecord(r.id(), r)
	return nil
}

// ensureAccount returns a resolver's account, first creating and saving it if necessary.
func (s *store) ensureAccount(r *Resolver) (*account, error) {
	s.accountMu.Lock()
	defer s.accountMu.Unlock()
	if a := s.account(accountID(r)); a != nil {
		return a, nil
	}
	a, err := newAccount(r)
	if err != nil {
		return nil, err
	}
	return a, s.saveAccount(a)
}

// saveAccount is like save, for an account.
func (s *store) saveAccount(a *account) error {
	a = a.with(func(a *account) { a.Changed = nextTimestamp(a.Changed) })
	if err := s.putAccount(a); err != nil {
		return err
	}
	if f, ok := s.file(accountPrefix + a.id() + recordSuffix); ok {
		s.replicate(f)
	}
	return nil
}

func (s *store) putAccount(a *account) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	return s.putAccountLocked(a)
}

func (s *store) putAccountLocked(a *account) error {
	a = a.with(func(a *account) { a.imported = false })
	data, err := encode(a, a.unknown)
	if err == nil {
		err = s.write(accountPrefix+a.id()+recordSuffix, data)
	}
	if err != nil {
		return fmt.Errorf("save an account: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.accounts[a.id()] = a
	return nil
}

// write encrypts data and replaces a file with it.
func (s *store) write(name string, data []byte) error {
	if s.fileOnly.Load() {
		return nil
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	if err := s.setAside(name); err != nil {
		return err
	}
	data, err := encrypt(data, s.keys())
	if err != nil {
		return err
	}
	if err := statefile.Write(filepath.Join(s.dir, name), append(data, '\n')); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.stale, name)
	return nil
}

// setAside renames a file if it could not be loaded, so that it is not overwritten.
func (s *store) setAside(name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, unusable := s.unusable[name]; !unusable {
		return nil
	}
	delete(s.unusable, name)
	_, err := statefile.SetAside(filepath.Join(s.dir, name), time.Now())
	return err
}

// lock acquires the right to order. ok is false if another process holds it. The lock ends when its process exits.
func (s *store) lock() (unlock func(), ok bool, err error) {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return nil, false, err
	}
	f, err := os.OpenFile(filepath.Join(s.dir, lockName), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, false, err
	}
	err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if err == nil {
		return func() { _ = f.Close() }, true, nil
	}
	_ = f.Close()
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, false, nil
	}
	// The file system lacks locks. A duplicate order is harmless: the key is saved, and the CA returns the same order.
	s.log.Warn("the directory of certificates cannot be locked; only one process may use it", "directory", s.dir,
		"error", err)
	return func() {}, true, nil
}

func (s *store) remove(id string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setRecord(id, nil)
	if s.fileOnly.Load() {
		return nil
	}
	return os.Remove(filepath.Join(s.dir, id+recordSuffix))
}

// putImported writes the records and accounts that were imported from Traefik.
func (s *store) putImported() error {
	s.writeMu.Lock() // otherwise an import could overwrite a newer record that is saved meanwhile
	defer s.writeMu.Unlock()
	s.mu.Lock()
	records, accounts := maps.Clone(s.records), maps.Clone(s.accounts)
	s.mu.Unlock()
	var errs []error
	for _, r := range records {
		if r.imported {
			errs = append(errs, s.putLocked(r)) // the other nodes pull it
		}
	}
	for _, a := range accounts {
		if a.imported {
			errs = append(errs, s.putAccountLocked(a))
		}
	}
	return errors.Join(errs...)
}

// reencrypt rewrites the files that the current key does not protect, or all files after a key rotation.
func (s *store) reencrypt(all bool) error {
	s.mu.Lock()
	names := slices.DeleteFunc(slices.Collect(maps.Keys(s.stale)), func(name string) bool { return !s.stale[name] })
	s.mu.Unlock()
	if all {
		names = slices.Collect(maps.Keys(s.versions(time.Now())))
	}
	var errs []error
	for _, name := range names {
		s.writeMu.Lock()
		if f, ok := s.file(name); ok {
			errs = append(errs, s.write(name, f.Content))
		}
		s.writeMu.Unlock()
	}
	return errors.Join(errs...)
}
