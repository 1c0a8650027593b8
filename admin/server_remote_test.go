package admin

import (
	"context"
	"net/http"
	"testing"
)

func TestOtherNodesCanOnlyRead(t *testing.T) {
	s := New(Options{
		Weir: &fixed{state: busy()}, Pprof: true,
		Config: func(context.Context) ([]byte, error) {
			text := make([]byte, maxView)
			for i := range text {
				text[i] = ' '
			}
			return append(text, "{}"...), nil
		},
	})
	want := map[string]int{
		"/api/v1/backends?protocol=tcp": http.StatusOK, "/api/v1/backends?protocol=x": http.StatusBadRequest,
		"/api/v1/config": http.StatusUnprocessableEntity,
	}
	for _, path := range []string{remotePath, "/api/v1/whoami", "/metrics", "/debug/pprof/", "", "%"} {
		want[path] = http.StatusNotFound
	}
	for _, r := range s.routes() {
		if r.method != http.MethodGet && r.path != "/api/v1/keys" { // which is also a query
			want[r.path] = http.StatusNotFound
		}
	}
	for path, status := range want {
		if got := s.ServeView(t.Context(), path); got.Status != status {
			t.Errorf("%s: status %d, want %d", path, got.Status, status)
		}
	}
}
