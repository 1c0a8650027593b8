//go:build !slim

package kubernetes

import (
	"fmt"
	"net/http"
	"testing"
	"time"
)

func TestRetain(t *testing.T) {
	k, c := server(t)
	kind, many := widgets(true), make(map[string]bool)
	kind.OnDemand = true
	for i := range 2 * maxSingleFetches {
		k.Apply(manifest(fmt.Sprint("w", i), "red"))
		many[fmt.Sprint("a/w", i)] = true
	}
	f := &follower{kind: kind}
	w := &watcher{client: c, followers: []*follower{f}, changed: make(chan struct{}, 1)}
	if err := w.list(t.Context(), f); err != nil {
		t.Fatal(err)
	}
	if w.snapshot().Retain(t.Context(), map[string]bool{"a/w0": true, "a/absent": true}) || !shows(kind, "w0=red")(w.snapshot()) {
		t.Fatalf("after the first call: %v", f.objects)
	}
	<-w.changed
	w.store(f, "a/w1", new(widget))
	if len(w.changed) > 0 || len(f.objects) != 1 {
		t.Error("a change of an unused object is stored or reported")
	}

	k.Apply(manifest("w1", "blue"))
	k.Refuse("widgets", http.StatusInternalServerError)
	if s := w.snapshot(); s.Retain(t.Context(), map[string]bool{"a/w1": true}) || s.Err == nil {
		t.Error("a failed fetch is not reported")
	}
	k.Refuse("widgets", 0)
	w.retention.retryAt = time.Time{}
	if s := w.snapshot(); !s.Retain(t.Context(), map[string]bool{"a/w1": true}) || !shows(kind, "w1=blue")(s) {
		t.Errorf("a newly used object is not fetched: %v, %v", f.objects, s.Err)
	}

	k.Delete(colours + "w2")
	s := w.snapshot()
	if !s.Retain(t.Context(), many) || len(Objects[*widget](s, kind)) != len(many)-1 || s.Retain(t.Context(), many) {
		t.Errorf("got %d objects, %v", len(f.objects), s.Err)
	}
	if n := k.Asked("GET /apis/weir.test/v1/namespaces/a/widgets"); n != 2 {
		t.Errorf("%d requests for single objects, want 2", n)
	}
}
