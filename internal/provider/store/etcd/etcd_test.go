package etcd

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/storetest"
)

func open(t *testing.T, endpoint string, o Options) store.System {
	t.Helper()
	s, err := Open(endpoint, o)
	return storetest.Opened(t, s, err)
}

// TestForeignAnswers checks that other servers are not taken for an empty etcd.
func TestForeignAnswers(t *testing.T) {
	for body, want := range map[string]string{"{}": "not that of etcd", "<html>": "not valid", `{"header":{"revision":"5"},"kvs":[{"key":"YQ==`: "not valid"} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(body)) }))
		defer s.Close()
		if _, err := open(t, s.URL, Options{Root: "traefik"}).Read(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives the error %v", body, err)
		}
	}
	s := httptest.NewServer(http.NotFoundHandler())
	defer s.Close()
	if _, err := open(t, s.URL, Options{Root: "traefik"}).Read(t.Context()); err == nil || !strings.Contains(err.Error(), "etcd 3.4") {
		t.Errorf("a server without the API gives the error %v", err)
	}
}
