package acme

import (
	"flag"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "write the stored examples anew")

func testStore(t *testing.T, dir string) (*store, *strings.Builder) {
	t.Helper()
	log := new(strings.Builder)
	s := newStore(dir, slog.New(slog.NewTextHandler(log, nil)))
	s.load()
	return s, log
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// exampleTime is when the stored example was written.
var exampleTime = time.Date(2026, 12, 24, 0, 0, 0, 0, time.UTC)

// TestFormat1 reads files of the first format, which every later version must read.
func TestFormat1(t *testing.T) {
	const dir = "testdata/format1"
	if *update {
		s, _ := testStore(t, dir)
		r := newFakeCA(t).certificate("https://ca.example/dir", exampleTime, exampleTime.AddDate(0, 0, 90), "example.com", "www.example.com")
		key, err := newKey("EC256")
		if err != nil {
			t.Fatal(err)
		}
		r = r.with(func(r *Record) {
			r.Renewal = &Renewal{ID: "AQID.AQ", At: exampleTime.AddDate(0, 0, 61), Start: exampleTime.AddDate(0, 0, 60), End: exampleTime.AddDate(0, 0, 62), NextCheck: exampleTime.Add(6 * time.Hour)}
			r.Order = &Order{Key: key, KeyType: "EC256", Replaces: "AQID.AQ", URL: "https://ca.example/order/1"}
			r.Failures, r.FailedAt, r.RetryAt, r.Error, r.SettingsHash = 2, exampleTime, exampleTime.Add(time.Hour), "refused", "0011"
		})
		a := &account{Format: 1, CA: r.CA, Email: "me@example.com", KeyID: "kid", Key: key, URL: "https://ca.example/account/1", RetryAt: exampleTime}
		if err := s.save(r); err != nil {
			t.Fatal(err)
		}
		if err := s.saveAccount(a); err != nil {
			t.Fatal(err)
		}
	}
	s, log := testStore(t, dir)
	if log.Len() > 0 || len(s.records) != 1 || len(s.accounts) != 1 {
		t.Fatalf("%d records, %d accounts\n%s", len(s.records), len(s.accounts), log)
	}
	for id, r := range s.records {
		if got := r.leaf().NotAfter; !got.Equal(exampleTime.AddDate(0, 0, 90)) || r.id() != id {
			t.Errorf("%s expires at %s", r.id(), got)
		}
		if r.Order == nil || r.Order.Key == "" || r.Order.URL != "https://ca.example/order/1" || r.Order.Replaces != "AQID.AQ" || r.Order.KeyType != "EC256" {
			t.Errorf("order %+v", r.Order)
		}
		want := &Renewal{ID: "AQID.AQ", At: exampleTime.AddDate(0, 0, 61), Start: exampleTime.AddDate(0, 0, 60), End: exampleTime.AddDate(0, 0, 62), NextCheck: exampleTime.Add(6 * time.Hour)}
		if diff := cmp.Diff(want, r.Renewal); diff != "" {
			t.Errorf("renewal (-want +got):\n%s", diff)
		}
		if r.Failures != 2 || !r.FailedAt.Equal(exampleTime) || !r.RetryAt.Equal(exampleTime.Add(time.Hour)) || r.Error != "refused" || r.SettingsHash != "0011" {
			t.Errorf("failures %d, %s, %s, %q, %q", r.Failures, r.FailedAt, r.RetryAt, r.Error, r.SettingsHash)
		}
	}
	for _, a := range s.accounts {
		if a.URL != "https://ca.example/account/1" || a.KeyID != "kid" || a.Email != "me@example.com" || !a.RetryAt.Equal(exampleTime) {
			t.Errorf("account %+v", a)
		}
	}
}

func TestStoreIsPrivateAndKeepsWhatItDoesNotKnow(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "certificates")
	s, _ := testStore(t, dir)
	r := newFakeCA(t).certificate("ca", time.Now().Add(-time.Hour), time.Now().Add(time.Hour), "a.example")
	if err := s.save(r); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, r.id()+".json")
	for path, want := range map[string]os.FileMode{dir: 0o700, file: 0o600} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: mode %v, %v", path, info.Mode(), err)
		}
	}
	if text := readFile(t, file); !strings.HasSuffix(text, "}\n") {
		t.Errorf("the file does not end with one newline: %q", text)
	}
	writeFile(t, file, strings.Replace(readFile(t, file), "{", `{"later":{"x":1},`, 1))
	s, _ = testStore(t, dir)
	if err := s.save(s.record(r.id()).with(func(r *Record) { r.Failures = 1 })); err != nil {
		t.Fatal(err)
	}
	if text := readFile(t, file); !strings.Contains(text, `"later"`) || !strings.Contains(text, `"failures": 1`) {
		t.Error(text)
	}
	if err := s.save(s.record(r.id()).with(func(r *Record) { r.Failures = 0 })); err != nil {
		t.Fatal(err)
	}
	if text := readFile(t, file); strings.Contains(text, `"failures"`) {
		t.Errorf("a field that is empty again is kept: %s", text)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, ".new-*")); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

// A file that cannot be used harms only its own certificate, and is never overwritten.
func TestUnusableFilesAreLeftAlone(t *testing.T) {
	dir := t.TempDir()
	s, _ := testStore(t, dir)
	ca := newFakeCA(t)
	good := ca.certificate("ca", time.Now().Add(-time.Hour), time.Now().Add(time.Hour), "good.example")
	if err := s.save(good); err != nil {
		t.Fatal(err)
	}
	cut := ca.certificate("ca", time.Now().Add(-time.Hour), time.Now().Add(time.Hour), "cut.example")
	broken := map[string]string{
		cut.id():    `{"format":1,"ca":"ca","names":["cut.exa`,
		"later":     `{"format":2,"ca":"ca","names":["b.example"]}`,
		"no-cert":   `{"format":1,"ca":"ca","names":["c.example"],"chain":"x","key":"y"}`,
		"nothing":   "",
		"account-x": `{"format":1,"ca":"ca","key":"x"}`,
	}
	for name, text := range broken {
		writeFile(t, filepath.Join(dir, name+".json"), text)
	}
	s, log := testStore(t, dir)
	if len(s.records) != 1 || s.record(good.id()) == nil {
		t.Errorf("records: %v", s.records)
	}
	if n := strings.Count(log.String(), "cannot use a stored"); n != len(broken) {
		t.Errorf("%d messages for %d files\n%s", n, len(broken), log)
	}
	log.Reset()
	s.load()
	if log.Len() > 0 {
		t.Errorf("said again: %s", log)
	}
	if err := s.save(cut); err != nil {
		t.Fatal(err)
	}
	if aside, _ := filepath.Glob(filepath.Join(dir, cut.id()+".json.unusable-*")); len(aside) != 1 || readFile(t, aside[0]) != broken[cut.id()] {
		t.Errorf("the unusable file is gone: %v", aside)
	}
	if text := readFile(t, filepath.Join(dir, "later.json")); text != broken["later"] {
		t.Errorf("changed: %s", text)
	}
}

// A crash during a write leaves a temporary file behind, with any part of the content.
func TestTemporaryFilesAreIgnored(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, ".new-1"), `{"format":1,"ca":"ca","names":["a.example"]}`)
	writeFile(t, filepath.Join(dir, ".new-2"), `{"format":1,`)
	if s, log := testStore(t, dir); len(s.records) > 0 || log.Len() > 0 {
		t.Errorf("%d records\n%s", len(s.records), log)
	}
}

// What is saved while the directory is read again stays known.
func TestSaveDuringLoad(t *testing.T) {
	s, _ := testStore(t, t.TempDir())
	first, second := &Record{Format: 1, CA: "ca", Names: []string{"a.example"}}, &Record{Format: 1, CA: "ca", Names: []string{"b.example"}}
	if err := s.save(first); err != nil {
		t.Fatal(err)
	}
	saved := make(chan error, 1)
	var reading atomic.Bool
	s.keys = func() Keys {
		if reading.CompareAndSwap(false, true) { // by load, which has listed the files
			go func() { saved <- s.save(second) }()
			select {
			case err := <-saved:
				saved <- err
			case <-time.After(100 * time.Millisecond): // it waits for load
			}
		}
		return nil
	}
	s.load()
	if err := <-saved; err != nil || s.record(second.id()) == nil {
		t.Errorf("the certificate is forgotten, %v", err)
	}
}

func TestOneProcessOrders(t *testing.T) {
	dir := t.TempDir()
	first, _ := testStore(t, dir)
	second, _ := testStore(t, dir)
	unlock, ok, err := first.lock()
	if !ok || err != nil {
		t.Fatal(ok, err)
	}
	if _, ok, err := second.lock(); ok || err != nil {
		t.Errorf("the second process locks it too: %v, %v", ok, err)
	}
	unlock()
	unlock, ok, err = second.lock()
	if !ok || err != nil {
		t.Fatalf("not free afterwards: %v, %v", ok, err)
	}
	unlock()
}

// Orders that begin at the same time use one account.
func TestAnAccountIsMadeOnce(t *testing.T) {
	s, _ := testStore(t, t.TempDir())
	keys := make(chan string, 8)
	for range cap(keys) {
		go func() {
			a, err := s.ensureAccount(&Resolver{CA: "ca"})
			if err != nil {
				t.Error(err)
				keys <- ""
				return
			}
			keys <- a.Key
		}()
	}
	first := <-keys
	for range cap(keys) - 1 {
		if key := <-keys; key != first {
			t.Error("a second account")
		}
	}
}
