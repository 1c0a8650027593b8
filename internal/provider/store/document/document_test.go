package document

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/provider/store"
)

const good = `{"http": {"routers": {"a": {"rule": "x"}}}}`

// site serves one document, with an ETag if it has one.
type site struct {
	body, etag string
	status     int
	whole      atomic.Int32 // answers with a body
}

func (s *site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Host != "config.internal" || r.Header.Get("X-Token") != "secret":
		http.Error(w, "", http.StatusForbidden)
	case s.status != 0:
		http.Error(w, s.body, s.status)
	case s.etag != "" && r.Header.Get("If-None-Match") == s.etag:
		w.WriteHeader(http.StatusNotModified)
	default:
		s.whole.Add(1)
		w.Header().Set("ETag", s.etag)
		_, _ = w.Write([]byte(s.body))
	}
}

func open(t *testing.T, url string, change func(*Options)) store.System {
	t.Helper()
	o := Options{
		Interval: time.Millisecond, Timeout: time.Minute, MaxBytes: 1000, Headers: http.Header{"Host": {"config.internal"}, "X-Token": {"secret"}},
		Parse: func(_ string, text []byte) (m map[string]any, err error) {
			err = json.Unmarshal(text, &m)
			return m, err
		},
	}
	if change != nil {
		change(&o)
	}
	s, err := Open(url, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func TestUnchanged(t *testing.T) {
	for _, tt := range []struct {
		etag  string
		whole int32
	}{{`"1"`, 1}, {"", 3}} {
		site := &site{body: good, etag: tt.etag}
		server := httptest.NewServer(site)
		defer server.Close()
		s := open(t, server.URL, nil)
		var first *store.Content
		for range 3 {
			c, err := s.Read(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if first == nil {
				first = c
			}
			if c != first {
				t.Errorf("ETag %q: the same document counts as another one", tt.etag)
			}
			if err := s.Wait(t.Context()); err != nil {
				t.Error(err)
			}
		}
		if n := site.whole.Load(); n != tt.whole {
			t.Errorf("ETag %q: the document was sent %d times, want %d", tt.etag, n, tt.whole)
		}
		site.body, site.etag = strings.ReplaceAll(good, "a", "b"), ""
		if c, err := s.Read(t.Context()); err != nil || c == first {
			t.Errorf("another document: %+v, %v", c, err)
		}
	}
}

// TestNoConfiguration checks that nothing is taken for "no routers" but an answer that says so.
func TestNoConfiguration(t *testing.T) {
	for _, tt := range []struct {
		name string
		site *site
		want string // in the error; empty = none
	}{
		{"nothing to serve", &site{body: `{"http": {"routers": {}}}`}, ""},
		{"an empty body", &site{}, "unexpected end"},
		{"an empty object", &site{body: "{}"}, "not a configuration"},
		{"an empty section", &site{body: `{"http": {}}`}, "not a configuration"},
		{"something else", &site{body: `{"status": "starting"}`}, "not a configuration"},
		{"half of it", &site{body: good[:20]}, "unexpected end"},
		{"too much", &site{body: good + strings.Repeat(" ", 1000)}, "longer than 1000 bytes"},
		{"an error", &site{body: good, status: http.StatusBadGateway}, "status 502"},
		{"no content", &site{status: http.StatusNoContent}, "status 204"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			server := httptest.NewServer(tt.site)
			defer server.Close()
			_, err := open(t, server.URL+"/x?key=secret", nil).Read(t.Context())
			switch {
			case tt.want == "" && err != nil, tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)):
				t.Errorf("error %v, want %q", err, tt.want)
			case err != nil && strings.Contains(err.Error(), "secret"):
				t.Errorf("the error shows a secret: %v", err)
			}
		})
	}
}

func TestTLS(t *testing.T) {
	server := httptest.NewTLSServer(&site{body: good})
	defer server.Close()
	trusting := func(o *Options) {
		o.TLS = func() (*tls.Config, error) { return server.Client().Transport.(*http.Transport).TLSClientConfig, nil }
	}
	if _, err := open(t, server.URL, trusting).Read(t.Context()); err != nil {
		t.Error(err)
	}
	if _, err := open(t, server.URL, nil).Read(t.Context()); err == nil {
		t.Error("a certificate of an unknown authority is accepted")
	}
}

func TestEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := open(t, "http://127.0.0.1:1", func(o *Options) { o.Interval = time.Hour }).Wait(ctx); err == nil {
		t.Error("the wait ends without an error")
	}
}
