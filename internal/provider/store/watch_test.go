package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// memory is a system whose state a test sets.
type memory struct {
	mu sync.Mutex
	Content
	down    error         // of each Read
	lost    bool          // connections break while they wait
	restart bool          // the one that waits breaks
	changed chan struct{} // tells one Wait of a change
	reads   int
	stalled bool // Read blocks
}

// set changes the state, and tells of that if notify is set.
func (m *memory) set(notify bool, change func()) {
	m.mu.Lock()
	change()
	m.mu.Unlock()
	if notify {
		m.changed <- struct{}{}
	}
}

func (m *memory) Read(ctx context.Context) (*Content, error) {
	m.mu.Lock()
	if m.stalled {
		m.mu.Unlock()
		<-ctx.Done()
		return nil, ctx.Err()
	}
	defer m.mu.Unlock()
	m.reads++
	c := m.Content
	c.Keys = maps.Clone(m.Keys)
	return &c, m.down
}

func (m *memory) Wait(ctx context.Context) error {
	m.mu.Lock()
	lost := m.lost
	m.mu.Unlock()
	if lost {
		return errors.New("broken")
	}
	t := time.NewTimer(ResyncInterval)
	defer t.Stop()
	select {
	case <-m.changed:
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.restart {
			m.restart = false
			return errors.New("broken")
		}
	case <-t.C:
	case <-ctx.Done():
	}
	return ctx.Err()
}

func (m *memory) Close() {}

func routers(names string) map[string]string {
	keys := make(map[string]string)
	for name := range strings.FieldsSeq(names) {
		keys["http/routers/"+name+"/rule"] = "x"
		keys["http/routers/"+name+"/service"] = "x@file"
	}
	return keys
}

// follow starts Watch in a bubble. The channel gets the names of routers, or the error, each time.
func follow(t *testing.T, known bool, endpoints map[string]*memory, names ...string) <-chan string {
	told := make(chan string, 1000)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	t.Cleanup(func() { cancel(); <-ended })
	go func() {
		defer close(ended)
		Watch(ctx, Options{
			Provider: "p", Root: "traefik", Endpoints: names, Known: known,
			Open: func(_ context.Context, endpoint string) (System, error) {
				return endpoints[endpoint], nil
			},
		}, func(items []provider.Item, _ []provider.Refusal, err error) {
			var list []string
			for _, i := range items {
				list = append(list, strings.TrimSuffix(strings.TrimPrefix(i.Path, "http.routers."), "@p"))
			}
			if err != nil {
				list = []string{"error: " + err.Error()}
			}
			told <- strings.Join(list, " ")
		})
	}()
	return told
}

// expect waits for a state, and returns how long that took.
func expect(t *testing.T, told <-chan string, want string) time.Duration {
	t.Helper()
	began := time.Now()
	var seen []string
	for {
		select {
		case got := <-told:
			if got == want || (strings.HasSuffix(want, "*") && strings.HasPrefix(got, strings.TrimSuffix(want, "*"))) {
				return time.Since(began)
			}
			seen = append(seen, got)
		case <-time.After(time.Hour):
			t.Fatalf("not told %q, only %q", want, seen)
		}
	}
}

func TestWatch(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		m := &memory{Content: Content{Keys: routers("a")}, changed: make(chan struct{})}
		told := follow(t, false, map[string]*memory{"1": m}, "1")
		if took := expect(t, told, "a"); took != 0 {
			t.Errorf("the first answer comes after %v", took)
		}
		m.set(true, func() { m.Keys = routers("a b") })
		if took := expect(t, told, "a b"); took > time.Second {
			t.Errorf("a change is noticed after %v", took)
		}
		m.set(false, func() { m.Keys = routers("c") })
		if took := expect(t, told, "c"); took > ResyncInterval+time.Second {
			t.Errorf("a change without a notification is noticed after %v", took)
		}
	})
}

// TestEmpty checks when it is believed that nothing is left.
func TestEmpty(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*memory)
		want   string
	}{
		{"all keys are deleted", func(m *memory) { m.Keys = nil }, ""},
		{"only keys without meaning are left", func(m *memory) { m.Keys = map[string]string{"enable": "true"} }, ""},
		{"a restart without data", func(m *memory) { m.Keys, m.restart = nil, true }, "error: it has lost its data*"},
		{"a restart with the word that there is nothing", func(m *memory) { m.Keys, m.restart = map[string]string{"http": ""}, true }, ""},
		{"an error", func(m *memory) { m.Keys, m.down = nil, errors.New("no leader") }, "error: no leader"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			weirtest.Bubble(t, func(t *testing.T) {
				m := &memory{Content: Content{Keys: routers("a")}, changed: make(chan struct{})}
				told := follow(t, false, map[string]*memory{"1": m}, "1")
				expect(t, told, "a")
				m.set(true, func() { tt.change(m) })
				if took := expect(t, told, tt.want); took < emptyGrace && tt.want == "" {
					t.Errorf("believed after %v", took)
				}
				m.set(false, func() { m.down, m.Keys = nil, routers("b") })
				expect(t, told, "b")
			})
		})
	}
}

// TestEmptyAtStart checks what a system without data means: nothing, unless something from before is in use.
func TestEmptyAtStart(t *testing.T) {
	for known, want := range map[bool]string{false: "", true: "error: it has lost its data*"} {
		weirtest.Bubble(t, func(t *testing.T) {
			m := &memory{changed: make(chan struct{})}
			told := follow(t, known, map[string]*memory{"1": m}, "1")
			expect(t, told, want)
			m.set(false, func() { m.Keys = routers("b") })
			expect(t, told, "b")
		})
	}
}

// TestHalfWritten checks that an object whose keys are written one after the other is not told of before it is complete.
func TestHalfWritten(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		m := &memory{Content: Content{Keys: routers("a")}, changed: make(chan struct{})}
		told := follow(t, false, map[string]*memory{"1": m}, "1")
		expect(t, told, "a")
		names, keys := "a b", routers("a")
		for i, key := range []string{"rule", "service", "priority", "entryPoints", "middlewares"} {
			keys["http/routers/b/"+key] = "x"
			m.set(i == 0, func() { m.Keys = maps.Clone(keys) })
			time.Sleep(150 * time.Millisecond)
			if len(told) > 0 {
				t.Fatalf("told %q after the key %s", <-told, key)
			}
		}
		if got := <-told; got != names {
			t.Errorf("told %q, want %q", got, names)
		}

		incomplete := routers(names + " c")
		delete(incomplete, "http/routers/c/service")
		m.set(true, func() { m.Keys = incomplete })
		time.Sleep(time.Second)
		if len(told) > 0 {
			t.Errorf("told %q although a router has no service yet", <-told)
		}
		m.set(false, func() { m.Keys = routers(names + " c") })
		if took := expect(t, told, names+" c"); took > time.Second/2 {
			t.Errorf("the complete router is told of after %v", took)
		}
	})
}

// TestPromptChanges checks which changes are accepted without waiting for further keys.
func TestPromptChanges(t *testing.T) {
	const a = "http/routers/a/"
	for _, tt := range []struct {
		name   string
		change func(keys map[string]string)
		prompt bool
	}{
		{"another value", func(k map[string]string) { k[a+"rule"] = "y" }, true},
		{"a whole router", func(k map[string]string) { maps.Copy(k, routers("c")) }, true},
		{"a router is removed", func(k map[string]string) { delete(k, "http/routers/b/rule"); delete(k, "http/routers/b/service") }, true},
		{"a router loses its middlewares", func(k map[string]string) { delete(k, a+"middlewares/0") }, false},
		{"a service that is not written yet", func(k map[string]string) { k[a+"service"] = "green" }, false},
	} {
		weirtest.Bubble(t, func(t *testing.T) {
			m := &memory{Content: Content{Keys: routers("a b")}, changed: make(chan struct{})}
			m.Keys[a+"middlewares/0"] = "login@file"
			told := follow(t, false, map[string]*memory{"1": m}, "1")
			<-told
			m.set(true, func() { tt.change(m.Keys) })
			if took := expect(t, told, "*"); took < 100*time.Millisecond != tt.prompt {
				t.Errorf("%s: accepted after %v", tt.name, took)
			}
		})
	}
}

// A store that never comes to rest must not delay complete changes.
func TestBusyStore(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		m := &memory{Content: Content{Keys: routers("a")}, changed: make(chan struct{})}
		told, names, last := follow(t, false, map[string]*memory{"1": m}, "1"), "a", ""
		<-told
		for i := range 100 {
			names += fmt.Sprintf(" b%02d", i)
			m.set(i == 0, func() { m.Keys = routers(names) })
			time.Sleep(11 * time.Millisecond)
			for len(told) > 0 {
				last = <-told
			}
			if behind := strings.Count(names, " ") - strings.Count(last, " "); behind > 8 {
				t.Fatalf("%d changes are not accepted yet", behind)
			}
		}
	})
}

// TestReplaced checks that a writer who deletes everything and writes it anew takes nothing away.
func TestReplaced(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		m := &memory{Content: Content{Keys: routers("a")}, changed: make(chan struct{})}
		told := follow(t, false, map[string]*memory{"1": m}, "1")
		expect(t, told, "a")
		m.set(true, func() { m.Keys = nil })
		time.Sleep(time.Second)
		m.set(false, func() { m.Keys = routers("a b") })
		if got := <-told; got != "a b" {
			t.Errorf("told %q", got)
		}
	})
}

func TestEndpoints(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		away := errors.New("away")
		first, second := &memory{down: away}, &memory{Content: Content{Keys: routers("a")}, changed: make(chan struct{})}
		told := follow(t, false, map[string]*memory{"1": first, "2": second}, "1", "2")
		if got := <-told; got != "a" {
			t.Errorf("although one endpoint answers, told %q", got)
		}
		second.set(true, func() { second.down = away })
		if took := expect(t, told, "error: away"); took > time.Minute {
			t.Errorf("the failure of all is told after %v", took)
		}
		time.Sleep(24 * time.Hour)
		first.set(false, func() { first.down, first.Keys = nil, routers("b") })
		if took := expect(t, told, "b"); took > time.Minute {
			t.Errorf("after a day, it takes %v", took)
		}
	})
}

// TestBrokenWait checks that a server whose notifications never work is read now and then, neither always nor never.
func TestBrokenWait(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		m := &memory{Content: Content{Keys: routers("a")}, lost: true}
		told := follow(t, false, map[string]*memory{"1": m}, "1")
		time.Sleep(time.Hour)
		m.set(false, func() {
			if m.reads < 60 || m.reads > 400 {
				t.Errorf("%d reads in an hour", m.reads)
			}
		})
		for len(told) > 0 {
			if got := <-told; got != "a" {
				t.Fatalf("told %q", got)
			}
		}
	})
}

func TestStalledConnection(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		m := &memory{Content: Content{Keys: routers("a")}}
		told := follow(t, false, map[string]*memory{"m": m}, "m")
		expect(t, told, "a")
		m.set(false, func() { m.stalled = true })
		if took := expect(t, told, "error: no complete response*"); took > 45*time.Second {
			t.Errorf("the stall was reported after %s", took)
		}
		m.set(false, func() { m.stalled = false })
		expect(t, told, "a")
	})
}
