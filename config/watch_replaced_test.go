package config

import (
	"fmt"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/fsnotify/fsnotify"
)

// watchedSites is a watcher of several files. It gets real events, but the test takes the place of its timers.
type watchedSites struct {
	*watcher
	t        *testing.T
	dir      string
	loader   Loader
	active   *Config
	sequence int
}

func watchSites(t *testing.T) *watchedSites {
	s := &watchedSites{t: t, dir: t.TempDir()}
	for i := range 2 {
		write(t, s.dir, fmt.Sprint(i, ".yaml"), s.site())
	}
	write(t, s.dir, ".targets/a", s.site())
	link(t, s.dir, ".targets/a", "link.yaml")
	write(t, s.dir, "weir.yaml", documentWithLimit(1))
	s.watcher, _ = newWatcher(t, s.dir)
	s.loader, s.active, s.debounce, s.maxDelay = Loader{Paths: []string{s.dir}}, s.last, time.Hour, 2*time.Hour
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
`, s.sequence)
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
		name   string
		change func(s *watchedSites)
	}{
		{"no other change", func(*watchedSites) {}},
		{"same file", func(s *watchedSites) { s.replace("0.yaml") }},
		{"second file", func(s *watchedSites) { s.replace("1.yaml") }},
		{"target of a link", func(s *watchedSites) { s.replace(".targets/a") }},
		{"link becomes a file", func(s *watchedSites) { s.replace("link.yaml") }},
		{"file becomes a link", func(s *watchedSites) {
			link(s.t, s.dir, write(s.t, s.dir, ".targets/b", s.site()), ".link")
			rename(s.t, s.dir, ".link", "1.yaml")
		}},
		{"new file", func(s *watchedSites) { s.replace("new.yaml") }},
		{"new directory", func(s *watchedSites) { s.replace("new/1.yaml") }},
		{"removal", func(s *watchedSites) { remove(s.t, s.dir, "1.yaml") }},
		{"write in place", func(s *watchedSites) { write(s.t, s.dir, "1.yaml", s.site()) }},
		{"after an invalid state", func(s *watchedSites) {
			s.replace("1.yaml")
			replace(s.t, s.dir, "0.yaml", "[")
			s.process()
		}},
		{"change found by polling", func(s *watchedSites) { s.replace("1.yaml"); s.discardEvents(); s.polled() }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := watchSites(t)
			tt.change(s)
			for i := range 2 {
				s.replace("0.yaml")
				s.process()
				if !s.isCurrent() {
					t.Fatalf("after change %d, the active configuration differs from the files", i)
				}
			}
		})
	}
}
