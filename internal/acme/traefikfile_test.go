package acme

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// traefikSite is an acme.json, and the resolver that uses it.
type traefikSite struct {
	t        *testing.T
	ca       *fakeCA
	resolver Resolver
}

func newTraefikSite(t *testing.T) *traefikSite {
	file := filepath.Join(t.TempDir(), "acme.json")
	return &traefikSite{t, newFakeCA(t), Resolver{Name: "le", CA: "https://ca.example/dir", TraefikFile: file}}
}

// start returns a scheduler that has imported the file.
func (s *traefikSite) start(dir string, specs ...Spec) (*strings.Builder, *scheduler) {
	log, sched := newTestScheduler(s.t, dir)
	r := s.resolver
	sched.importTraefik(&r)
	sched.configure(map[string]*Resolver{r.Name: &r}, specs)
	sched.saveImports()
	return log, sched
}

// issued returns a certificate that was issued some days ago.
func (s *traefikSite) issued(days time.Duration, names ...string) *Record {
	from := time.Now().Add(-days * oneDay)
	return s.ca.certificate(s.resolver.CA, from, from.Add(90*oneDay), names...)
}

// export saves the records and updates the file.
func (s *traefikSite) export(sched *scheduler, records ...*Record) {
	s.t.Helper()
	for _, r := range records {
		if err := sched.save(r); err != nil {
			s.t.Fatal(err)
		}
	}
	if !sched.exportTraefik() {
		s.t.Fatal(sched.export.problem)
	}
}

// has reports whether a process that has only the file gets the certificate.
func (s *traefikSite) has(r *Record) bool {
	_, fresh := s.start(s.t.TempDir())
	got := fresh.record(r.id())
	return got != nil && got.leaf().Equal(r.leaf())
}

func (s *traefikSite) text() string { return readFile(s.t, s.resolver.TraefikFile) }

func TestTraefikFileKeepsWhatWeirDoesNotKnow(t *testing.T) {
	s := newTraefikSite(t)
	original := traefikFiles(t, "https://ca.example/acct/1", s.issued(70, "old.example"))["3"]
	original = strings.NewReplacer(`"empty":{`, `"empty":{"a":12345678901234567890,`, `"le":{`, `"le":{"b":[1],`, `"Store"`, `"c":true,"Store"`).Replace(original)
	if err := os.WriteFile(s.resolver.TraefikFile, []byte(original), 0o644); err != nil {
		t.Fatal(err)
	}
	reader, err := os.Open(s.resolver.TraefikFile) // stays attached to the file, as a mount or a watch does
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	_, sched := s.start(t.TempDir(), spec("le: old.example"), spec("le: www.new.example new.example"))
	s.export(sched)
	if s.text() != original {
		t.Error("the file is rewritten without a change")
	}
	renewed, added := s.issued(0, "old.example"), s.issued(0, "new.example", "www.new.example")
	s.export(sched, renewed, added)
	if !s.has(renewed) || !s.has(added) {
		t.Error("a certificate is missing")
	}
	compact := strings.Join(strings.Fields(s.text()), "")
	for text, want := range map[string]int{
		`"a":12345678901234567890`: 1, `"b":[1]`: 1, `"c":true`: 3, `"key":5`: 1, `"KeyType":"4096"`: 1, `"Store":"default"`: 4,
		`"main":"www.new.example","sans":["new.example"]`: 1,
	} {
		if got := strings.Count(compact, text); got != want {
			t.Errorf("%s occurs %d times, want %d", text, got, want)
		}
	}
	before, _ := reader.Stat()
	if after, err := os.Stat(s.resolver.TraefikFile); err != nil || !os.SameFile(before, after) || after.Mode() != 0o600 {
		t.Errorf("the file is replaced or has another mode: %v, %v", after, err)
	}
}

func TestNewTraefikFileHasTheAccount(t *testing.T) {
	for _, name := range []string{"le", "certificates"} {
		s := newTraefikSite(t)
		s.resolver.Name = name
		_, sched := s.start(t.TempDir())
		a, err := sched.ensureAccount(&s.resolver)
		if err != nil {
			t.Fatal(err)
		}
		for _, url := range []string{"https://accounts.example/1", "https://ca.example/2"} {
			if err := sched.saveAccount(a.with(func(a *account) { a.URL = url })); err != nil {
				t.Fatal(err)
			}
			onDemand := s.issued(1, "a.example").with(func(r *Record) { r.OnDemand = true })
			s.export(sched, onDemand)
			_, fresh := s.start(t.TempDir())
			if got := fresh.account(a.id()); got == nil || got.URL != url || got.Key != a.Key || !fresh.record(onDemand.id()).OnDemand {
				t.Errorf("%s, %s: the file has\n%s", name, url, s.text())
			}
		}
	}
}

func TestProcessesThatShareOnlyTheTraefikFile(t *testing.T) {
	s := newTraefikSite(t)
	_, first := s.start(t.TempDir())
	log, second := s.start(t.TempDir())
	newer, own := s.issued(1, "a.example"), s.issued(1, "b.example")
	s.export(first, newer)
	if err := errors.Join(second.save(s.issued(30, "a.example")), second.save(own)); err != nil {
		t.Fatal(err)
	}
	lock, err := os.Open(s.resolver.TraefikFile)
	if err != nil || syscall.Flock(int(lock.Fd()), syscall.LOCK_EX) != nil {
		t.Fatal("cannot lock", err)
	}
	exported, exportedAgain := second.exportTraefik(), second.exportTraefik()
	if exported || exportedAgain || s.has(own) || strings.Count(log.String(), "has locked it") != 1 {
		t.Errorf("the lock is ignored, or not logged once: %s", log)
	}
	lock.Close()
	s.export(second)
	if !s.has(newer) || !s.has(own) {
		t.Error("a certificate is lost")
	}
}

func TestTraefikFileAfterAChangeOfCA(t *testing.T) {
	s := newTraefikSite(t)
	production := s.issued(10, "a.example")
	writeFile(t, s.resolver.TraefikFile, traefikFiles(t, "https://ca.example/acct/1", production)["3"])
	s.resolver.CA = "https://staging.example/dir"
	staging := s.issued(1, "a.example")
	_, sched := s.start(t.TempDir())
	s.export(sched, staging)
	if !s.has(staging) {
		t.Error("the staging certificate is missing")
	}
	s.resolver.CA = production.CA
	_, sched = s.start(t.TempDir())
	s.export(sched)
	if section := decodeObject([]byte(s.text()))["le"]; !s.has(production) || sectionHost(section) != "ca.example" {
		t.Errorf("the production certificate is not restored:\n%s", s.text())
	}
}

func TestDamagedTraefikFileIsRestored(t *testing.T) {
	s, dir := newTraefikSite(t), t.TempDir()
	writeFile(t, s.resolver.TraefikFile, `{"other": {"Account": null, "Certificates": null}}`)
	_, sched := s.start(dir)
	s.export(sched, s.issued(1, "a.example"))
	whole := s.text()
	writeFile(t, s.resolver.TraefikFile, whole[:len(whole)/2])
	log, sched := s.start(dir)
	s.export(sched)
	if strings.TrimSpace(s.text()) != whole || !strings.Contains(whole, `"other"`) || strings.Contains(log.String(), "ERROR") {
		t.Errorf("the file has %s\n%s", s.text(), log)
	}
	if copies, _ := filepath.Glob(filepath.Join(dir, "traefik-damaged-*")); len(copies) != 1 {
		t.Errorf("copies of the damaged file: %v", copies)
	}
}

// smallDisk is a file that cannot grow beyond a size.
type smallDisk struct {
	*os.File
	size int
}

func (d smallDisk) WriteAt(p []byte, at int64) (int, error) {
	n, err := d.File.WriteAt(p[:min(len(p), d.size)], at)
	if n < len(p) {
		err = syscall.ENOSPC
	}
	return n, err
}

func TestOverwrite(t *testing.T) {
	const before = `{"a":"old"}`
	for after, want := range map[string]string{`{}`: `{}`, `{"b":"longer"}`: `{"b":"longer"}`, `{"c":"too long for the disk"}`: before} {
		path := filepath.Join(t.TempDir(), "acme.json")
		writeFile(t, path, before)
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		err = overwrite(smallDisk{f, 20}, []byte(before), []byte(after))
		f.Close()
		if readFile(t, path) != want || (err == nil) != (want == after) {
			t.Errorf("writing %s leaves %s: %v", after, readFile(t, path), err)
		}
	}
}

func TestTraefikFileAsTheOnlyStorage(t *testing.T) {
	s := newTraefikSite(t)
	writeFile(t, s.resolver.TraefikFile, "")
	dir := filepath.Join(s.resolver.TraefikFile, "cannot-be-created")
	_, old := s.start(dir)
	_, successor := s.start(dir)
	unlock, ok, err := old.lockStorage()
	if !ok {
		t.Fatal(err)
	}
	if _, ok, _ := successor.lockStorage(); ok {
		t.Fatal("two processes hold the lock")
	}
	r := s.issued(0, "a.example")
	s.export(old, r)
	unlock()
	if unlock, ok, err = successor.lockStorage(); !ok {
		t.Fatal(err)
	}
	defer unlock()
	successor.reload()
	if successor.record(r.id()) == nil {
		t.Error("the successor lacks the certificate")
	}
}

func TestTraefikFilesThatAreNotWritten(t *testing.T) {
	s := newTraefikSite(t)
	_, sched := s.start(t.TempDir())
	sched.keys = func() Keys { return plainKeys{id: "k"} }
	r := s.issued(0, "a.example")
	s.export(sched, r)
	if _, err := os.Stat(s.resolver.TraefikFile); err == nil {
		t.Error("an encrypted cluster creates a file with unencrypted keys")
	}
	writeFile(t, s.resolver.TraefikFile, "")
	s.export(sched)
	if !s.has(r) {
		t.Error("the file that the operator provides is not written")
	}
	old := traefikFiles(t, "https://ca.example/acct/1", s.issued(5, "old.example"))["1.7"]
	writeFile(t, s.resolver.TraefikFile, old)
	if sched.exportTraefik() || s.text() != old {
		t.Error("a file of Traefik 1 is changed")
	}
}

// A save that begins while putImported writes other files must not be overwritten by the import that it replaces.
func TestPutImportedLosesNoUpdate(t *testing.T) {
	site := newTraefikSite(t)
	s, _ := testStore(t, t.TempDir())
	var renewed []*Record
	for _, name := range tenNames() {
		s.importRecord(site.issued(70, name).with(func(r *Record) { r.imported = true }))
		renewed = append(renewed, site.issued(0, name))
	}
	var saving sync.WaitGroup
	begin := sync.OnceFunc(func() {
		for _, r := range renewed {
			saving.Go(func() { _ = s.put(r) })
		}
	})
	s.keys = func() Keys { begin(); return nil } // called by each write
	if err := s.putImported(); err != nil {
		t.Fatal(err)
	}
	saving.Wait()
	s.load()
	for _, r := range renewed {
		if !s.record(r.id()).leaf().Equal(r.leaf()) {
			t.Errorf("the renewal of %v is lost", r.Names)
		}
	}
}
