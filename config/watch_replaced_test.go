package config

import (
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/fsnotify/fsnotify"
)

// watchedSites is a watcher of many files. It gets real events, but the test takes the place of its timers.
type watchedSites struct {
	*watcher
	t        *testing.T
	dir      string
	loader   Loader
	active   *Config
	partial  bool // the last load had a snapshot and was incremental
	sequence int
}

func watchSites(t *testing.T) *watchedSites {
	s := &watchedSites{t: t, dir: t.TempDir()}
	for i := range minSnapshotFiles {
		write(t, s.dir, fmt.Sprint(i, ".yaml"), s.site())
	}
	write(t, s.dir, ".targets/a", s.site())
	link(t, s.dir, ".targets/a", "link.yaml")
	write(t, s.dir, "weir.yaml", documentWithLimit(1))
	s.watcher, _ = newWatcher(t, s.dir)
	s.loader, s.active, s.debounce, s.maxDelay = Loader{Paths: []string{s.dir}}, s.last, time.Hour, 2*time.Hour
	s.load = func(snapshot *Snapshot) (*Config, error) {
		cfg := s.loader.LoadChanges(s.active, snapshot)
		if s.partial = cfg != nil && snapshot != nil; cfg != nil {
			return cfg, nil
		}
		return s.loader.Load()
	}
	s.out = func(cfg *Config, err error) {
		if err == nil {
			s.active = cfg
		}
	}
	var err error
	if s.events, err = fsnotify.NewWatcher(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.events.Close() })
	s.expire()
	return s
}

// site returns a file with a new router and a new service.
func (s *watchedSites) site() string {
	s.sequence++
	return fmt.Sprintf(`http:
  routers: { r%[1]d: { rule: 'Path("/%[1]d")', service: s%[1]d } }
  services: { s%[1]d: { loadBalancer: { servers: [ { url: "http://127.0.0.1:1" } ] } } }
%[2]s`, s.sequence, strings.Repeat("#", minEditable/minSnapshotFiles))
}

func (s *watchedSites) replace(name string) { replace(s.t, s.dir, name, s.site()) }

// receive passes all queued events to handle.
func (s *watchedSites) receive(handle func(fsnotify.Event)) {
	s.sequence++
	marker := fmt.Sprint(".marker", s.sequence)
	write(s.t, s.dir, marker, "")
	for e := <-s.events.Events; filepath.Base(e.Name) != marker; e = <-s.events.Events {
		handle(e)
	}
}

func (s *watchedSites) discardEvents() { s.receive(func(fsnotify.Event) {}) }

// expire runs checks until the watcher schedules no further check.
func (s *watchedSites) expire() {
	s.quiet.Stop()
	for s.afterDelay(); s.quiet.Stop(); {
		s.afterDelay()
	}
}

func (s *watchedSites) process() { s.receive(s.event); s.expire() }

func (s *watchedSites) isCurrent() bool {
	want, err := s.loader.Load()
	if err != nil {
		s.t.Fatal(err)
	}
	return reflect.DeepEqual(s.active.HTTP, want.HTTP) && reflect.DeepEqual(s.active.Texts(), want.Texts())
}

// TestWatchReplacedFiles combines the replacement of one file with other changes.
func TestWatchReplacedFiles(t *testing.T) {
	for _, tt := range []struct {
		name    string
		partial bool
		change  func(s *watchedSites)
	}{
		{"no other change", true, func(*watchedSites) {}},
		{"same file", true, func(s *watchedSites) { s.replace("0.yaml") }},
		{"second file", true, func(s *watchedSites) { s.replace("1.yaml") }},
		{"target of a link", true, func(s *watchedSites) { s.replace(".targets/a") }},
		{"link becomes a file", false, func(s *watchedSites) { s.replace("link.yaml") }},
		{"file becomes a link", false, func(s *watchedSites) {
			link(s.t, s.dir, write(s.t, s.dir, ".targets/b", s.site()), ".link")
			rename(s.t, s.dir, ".link", "1.yaml")
		}},
		{"new file", false, func(s *watchedSites) { s.replace("new.yaml") }},
		{"new directory", false, func(s *watchedSites) { s.replace("new/1.yaml") }},
		{"removal", false, func(s *watchedSites) { remove(s.t, s.dir, "1.yaml") }},
		{"write in place", false, func(s *watchedSites) { write(s.t, s.dir, "1.yaml", s.site()) }},
		{"after an invalid state", false, func(s *watchedSites) {
			s.replace("1.yaml")
			replace(s.t, s.dir, "0.yaml", "[")
			s.process()
		}},
		{"change found by polling", false, func(s *watchedSites) { s.replace("1.yaml"); s.discardEvents(); s.polled() }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := watchSites(t)
			tt.change(s)
			for i, want := range []bool{tt.partial, true, true} {
				s.replace("0.yaml")
				if s.process(); !s.isCurrent() || s.partial != want {
					t.Fatalf("change %d: current: %v, partial: %v, want %v", i, s.isCurrent(), s.partial, want)
				}
			}
		})
	}
}

func TestWatchReadsOnlyReplacedFiles(t *testing.T) {
	s := watchSites(t)
	s.replace("1.yaml")
	s.discardEvents()
	text := s.site()
	replace(t, s.dir, "0.yaml", text)
	if s.process(); !s.partial || s.isCurrent() {
		t.Fatal("the watcher has read a file that had no event")
	}
	replace(t, s.dir, "0.yaml", text)
	if s.process(); !s.isCurrent() {
		t.Error("an event without a change does not make the watcher read all files")
	}
}

func TestWatchKeepsTheOrderOfReplacements(t *testing.T) {
	s := watchSites(t)
	s.replace("0.yaml")
	s.receive(s.event)
	s.replace("1.yaml")
	s.replace("0.yaml")
	if s.expire(); !s.isCurrent() {
		t.Error("the last change is active without the change before it")
	}
}

func TestWatchDoesNotRevertAReload(t *testing.T) {
	s := watchSites(t)
	s.replace("1.yaml")
	s.discardEvents()
	s.out(s.loader.Load())
	s.replace("0.yaml")
	if s.process(); !s.isCurrent() {
		t.Error("the watcher has reverted a file that only the reload has read")
	}
}
