package discovery

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fsnotify/fsnotify"

	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

// capturePanics returns the log of the panics that are contained during the test.
func capturePanics(t *testing.T) *strings.Builder {
	var log strings.Builder
	panics.SetLog(slog.New(slog.NewTextHandler(&log, nil)))
	t.Cleanup(func() { panics.SetLog(nil) })
	return &log
}

func TestLookupThatPanicsKeepsTheEndpoints(t *testing.T) {
	log := capturePanics(t)
	weirtest.Bubble(t, func(t *testing.T) {
		resolver, err := NewResolver(ResolverOptions{Nameservers: []string{"127.0.0.1:1"}})
		if err != nil {
			t.Fatal(err)
		}
		provider, err := NewHost(resolver, HostOptions{Name: "db.test", Port: 80})
		if err != nil {
			t.Fatal(err)
		}
		lookups := 0
		provider.(*refresher).look = func(context.Context, lookupOptions) lookupResult {
			if lookups++; lookups == 2 {
				panic("broken lookup")
			}
			set := []upstream.Endpoint{{Addr: netip.MustParseAddrPort("127.0.0.1:80"), Weight: 1}}
			return lookupResult{outcome: OK, reliable: true, set: set, ttl: time.Minute}
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var got []string
		provider.Run(ctx, func(u Update) {
			if len(u.Endpoints) != 1 {
				t.Errorf("the endpoints are %v", u.Endpoints)
			}
			got = append(got, u.Status.Outcome.String())
			if u.Status.Counters.OK == 2 {
				cancel()
			}
		})
		if text := strings.Join(got, " "); !strings.HasPrefix(text, "ok failed") || !strings.HasSuffix(text, "failed ok") {
			t.Errorf("the outcomes are %s", text)
		}
	})
	if text := log.String(); !strings.Contains(text, "broken lookup") || !strings.Contains(text, "restart_test.go") {
		t.Errorf("the log lacks the panic or its stack: %s", text)
	}
}

func TestPollingSourcesRestartAfterAPanic(t *testing.T) {
	path := filepath.Join(t.TempDir(), "servers.json")
	if err := os.WriteFile(path, []byte(`["127.0.0.1:80"]`), 0o644); err != nil {
		t.Fatal(err)
	}
	for name, provider := range map[string]Provider{
		"file": NewFile(FileOptions{Path: path, Watcher: &Watcher{open: noInotify}}),
		"http": NewHTTP(HTTPOptions{URL: "invalid"}), // fails without a request
	} {
		t.Run(name, func(t *testing.T) {
			log := capturePanics(t)
			weirtest.Bubble(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				var got []Status
				provider.Run(ctx, func(u Update) {
					got = append(got, u.Status)
					switch len(got) {
					case 1:
						panic("broken source")
					case 3:
						cancel()
					}
				})
				if len(got) != 3 || !strings.Contains(got[1].Error, "panicked") || got[2].Error != got[0].Error {
					t.Errorf("the updates are %+v", got)
				}
			})
			if !strings.Contains(log.String(), "broken source") {
				t.Errorf("the log lacks the panic: %s", log)
			}
		})
	}
}

func noInotify() (*fsnotify.Watcher, error) { return nil, errors.ErrUnsupported }

func TestQueryThatPanicsFails(t *testing.T) {
	capturePanics(t)
	group := newQueryGroup()
	for range maxInFlight + 1 { // a panic must release its slot
		_, err := group.do(t.Context(), queryKey{}, func(context.Context) (answer, error) { panic("broken query") })
		if !errors.Is(err, panics.Err) {
			t.Fatal(err)
		}
	}
}
