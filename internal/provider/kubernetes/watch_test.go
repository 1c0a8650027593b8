//go:build !slim

package kubernetes

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// widget is a kind of objects that only these tests have.
type widget struct {
	Base
	Spec struct{ Colour string }
}

func widgets(optional bool) *Kind {
	return &Kind{Group: "weir.test", Versions: []string{"v2", "v1"}, Resource: "widgets", Optional: optional, New: func() Object { return new(widget) }}
}

const colours = "/apis/weir.test/v1/namespaces/a/widgets/"

func manifest(name, colour string) string {
	return fmt.Sprintf("apiVersion: weir.test/v1\nkind: Widget\nmetadata: { namespace: a, name: %s, labels: { x: y } }\nspec: { colour: %s }\n---\n", name, colour)
}

// follow watches kinds and returns a function that waits until a snapshot fulfils a condition.
func follow(t *testing.T, c *Client, kinds ...*Kind) func(what string, holds func(*Snapshot) bool) {
	t.Helper()
	c.maxBackoff, c.watchInterval = 50*time.Millisecond, 10*time.Millisecond
	snapshots, ended := make(chan *Snapshot, 1000), make(chan struct{})
	go func() {
		defer close(ended)
		c.Watch(t.Context(), kinds, nil, func(s *Snapshot) { snapshots <- s })
	}()
	t.Cleanup(func() { <-ended })
	return func(what string, holds func(*Snapshot) bool) {
		t.Helper()
		late := time.After(time.Minute)
		for last := (*Snapshot)(nil); ; {
			select {
			case last = <-snapshots:
				if holds(last) {
					return
				}
			case <-late:
				t.Fatalf("%s: the last snapshot is %+v", what, last)
			}
		}
	}
}

// shows reports whether a snapshot has exactly these objects, such as "one=red two=blue".
func shows(k *Kind, want string) func(*Snapshot) bool {
	return func(s *Snapshot) bool {
		var have []string
		for _, w := range Objects[*widget](s, k) {
			have = append(have, w.Metadata.Name+"="+w.Spec.Colour)
		}
		return s.Complete && s.Err == nil && strings.Join(have, " ") == want
	}
}

func server(t *testing.T) (*weirtest.Kubernetes, *Client) {
	k := weirtest.StartKubernetes(t)
	k.Refuse("/weir.test/v2/", http.StatusNotFound) // an older cluster
	return k, New(new(Config).Override(k.URL, "", ""))
}

func TestChanges(t *testing.T) {
	t.Parallel()
	k, c := server(t)
	kind := widgets(false)
	k.Apply(manifest("one", "red"))
	until := follow(t, c, kind)
	until("the list", shows(kind, "one=red"))
	k.Apply(manifest("two", "blue") + manifest("one", "green"))
	until("changes", shows(kind, "one=green two=blue"))
	k.Delete(colours + "one")
	until("a deletion", shows(kind, "two=blue"))

	// What has changed without an event is found when the server has forgotten the revision.
	k.Forget(func() {
		k.Delete(colours + "two")
		k.Apply(manifest("three", "white"))
	})
	until("410", shows(kind, "three=white"))
	if labels := k.Object(colours + "three")["metadata"].(map[string]any)["labels"]; labels == nil {
		t.Error("the stand-in has lost the labels")
	}
}

// TestWatchContinues checks that a watch goes on from the last bookmark, without a list.
func TestWatchContinues(t *testing.T) {
	t.Parallel()
	k, c := server(t)
	kind := widgets(false)
	k.Apply(manifest("one", "red"))
	until := follow(t, c, kind)
	until("the list", shows(kind, "one=red"))
	k.Bookmark()
	k.Apply(manifest("one", "green"))
	until("a change", shows(kind, "one=green"))
	lists := k.Asked("GET /apis/weir.test/v1/widgets")
	k.Refuse("widgets", http.StatusTooManyRequests)
	until("a failure", func(s *Snapshot) bool {
		return s.Err != nil && s.Complete && len(Objects[*widget](s, kind)) == 1 && strings.Contains(s.Err.Error(), "429")
	})
	k.Refuse("widgets", 0)
	k.Apply(manifest("two", "blue"))
	until("the server accepts requests again", shows(kind, "one=green two=blue"))
	if got := k.Asked("GET /apis/weir.test/v1/widgets"); got != lists {
		t.Errorf("%d lists after the first one", got-lists)
	}
}

// TestTokenIsReadAnew checks that the last state stays while the token is not accepted.
func TestTokenIsReadAnew(t *testing.T) {
	t.Parallel()
	k, _ := server(t)
	file := filepath.Join(t.TempDir(), "token")
	write := func(token string) {
		if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("first")
	k.SetToken("first")
	kind := widgets(false)
	k.Apply(manifest("one", "red"))
	until := follow(t, New(new(Config).Override(k.URL, file, "")), kind)
	until("the list", shows(kind, "one=red"))
	k.SetToken("second")
	until("401", func(s *Snapshot) bool {
		return codeOf(s.Err) == http.StatusUnauthorized && len(Objects[*widget](s, kind)) == 1
	})
	write("second")
	k.Apply(manifest("two", "blue"))
	until("the new token", shows(kind, "one=red two=blue"))
}

func TestMissingKind(t *testing.T) {
	t.Parallel()
	k, c := server(t)
	kind, other := widgets(true), &Kind{Versions: []string{"v1"}, Resource: "gadgets", New: func() Object { return new(widget) }}
	k.Refuse("widgets", http.StatusNotFound)
	until := follow(t, c, kind, other)
	until("complete without the missing kind", func(s *Snapshot) bool { return s.Complete && s.Err == nil && len(s.Denied) == 0 })
	k.Refuse("widgets", http.StatusForbidden)
	until("no right to read it", func(s *Snapshot) bool { return s.Complete && len(s.Denied) == 1 && s.Err == nil })
	k.Apply(manifest("one", "red"))
	k.Refuse("widgets", 0)
	until("it is there later", shows(kind, "one=red"))
	k.Refuse("widgets", http.StatusNotFound)
	until("its objects stay while the server starts", func(s *Snapshot) bool {
		return s.Complete && s.Err != nil && len(Objects[*widget](s, kind)) == 1
	})
}

func TestRequiredKind(t *testing.T) {
	k, c := server(t)
	k.Refuse("widgets", http.StatusNotFound)
	follow(t, c, widgets(false))("an error that says what to install", func(s *Snapshot) bool {
		return !s.Complete && s.Err != nil && strings.Contains(s.Err.Error(), "install their definitions")
	})
}

func TestPages(t *testing.T) {
	k, c := server(t)
	c.maxObject = 1 << 10 // far less than a page
	var all strings.Builder
	for i := range 2*pageSize + 1 {
		all.WriteString(manifest(fmt.Sprintf("w%04d", i), "red"))
	}
	k.Apply(all.String())
	kind := widgets(false)
	follow(t, c, kind)("all pages", func(s *Snapshot) bool { return s.Complete && len(Objects[*widget](s, kind)) == 2*pageSize+1 })
	if got := k.Asked("GET /apis/weir.test/v1/widgets"); got != 3 {
		t.Errorf("%d pages", got)
	}
}

// TestAnswersThatAreNone checks what a server can send in place of a list. Nothing may be taken for an empty cluster.
func TestAnswersThatAreNone(t *testing.T) {
	for _, answer := range []string{
		"", "null", "[]", "{}", `{"items":[]}`, `{"metadata":{"resourceVersion":"1"},"items":[`, `{"metadata":{"resourceVersion":"1"},"items":{}}`,
		`{"metadata":{"resourceVersion":"1"},"items":[1]}`, "<html>", `{"metadata":{"resourceVersion":""},"items":[{"metadata":{"name":"a"}}]}`,
	} {
		t.Run(answer, func(t *testing.T) {
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer) }))
			defer s.Close()
			w := &watcher{client: New(new(Config).Override(s.URL, "", "")), changed: make(chan struct{}, 1)}
			f := &follower{kind: widgets(true)}
			if err := w.list(t.Context(), f); err == nil || f.objects != nil {
				t.Errorf("accepted: %v, %v", f.objects, err)
			}
		})
	}
}

func TestLongAnswers(t *testing.T) {
	text := strings.Repeat(" ", 1<<10)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for range 3 << 10 {
			if _, err := fmt.Fprint(w, text); err != nil {
				return
			}
		}
	}))
	defer s.Close()
	c := New(new(Config).Override(s.URL, "", ""))
	c.maxObject = 1 << 20
	w := &watcher{client: c, changed: make(chan struct{}, 1)}
	f := &follower{kind: widgets(true), revision: "1", served: "v1"}
	if err := w.watch(t.Context(), f); err == nil || !strings.Contains(err.Error(), "too long") || f.revision != "" {
		t.Errorf("a watch: %v", err)
	}
	if err := w.list(t.Context(), f); err == nil || !strings.Contains(err.Error(), "too long") {
		t.Errorf("a list: %v", err)
	}
}
