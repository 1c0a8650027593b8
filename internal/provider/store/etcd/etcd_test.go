package etcd

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/storetest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func open(t *testing.T, endpoint string, o Options) store.System {
	t.Helper()
	s, err := Open(t.Context(), endpoint, o)
	return storetest.Opened(t, s, err)
}

// TestForeignAnswers checks that other servers are not taken for an empty etcd.
func TestForeignAnswers(t *testing.T) {
	for _, handler := range []http.Handler{http.NotFoundHandler(), weirtest.Always(200, "{}"), http.RedirectHandler("/elsewhere", http.StatusTemporaryRedirect)} {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/elsewhere" {
				t.Error("a redirect was followed")
			}
			handler.ServeHTTP(w, r)
		}))
		s.Config.Protocols = new(http.Protocols)
		s.Config.Protocols.SetUnencryptedHTTP2(true)
		s.Start()
		defer s.Close()
		if _, err := open(t, s.URL, Options{Root: "traefik"}).Read(t.Context()); err == nil || !strings.Contains(err.Error(), s.URL) {
			t.Errorf("got the error %v", err)
		}
	}
}
