package topology

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
)

// TestOnDemandRunsOnce starts a server for many clients: once, not again before the interval has passed, and with the reason of a
// failure in the log.
func TestOnDemandRunsOnce(t *testing.T) {
	var asked atomic.Int32
	finish := make(chan struct{})
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		if r.Method != http.MethodPost {
			t.Errorf("method %s", r.Method)
		}
		<-finish
		w.WriteHeader(http.StatusTeapot)
	}))
	defer hook.Close()
	out := parttest.NewLog(t)
	log, now := slog.New(slog.NewTextHandler(out, nil)), time.Now()
	p, s := plan.OnDemand{URL: hook.URL, Timeout: time.Minute, Interval: 10 * time.Second}, new(starter)
	for range 100 {
		s.start(p, "shop", log, now)
	}
	s.start(p, "shop", log, now.Add(time.Minute)) // the first one still runs
	close(finish)
	weirtest.Eventually(t, time.Minute, func() bool { return strings.Contains(out.String(), "418") && !s.running.Load() }, "the failure is logged")
	s.start(p, "shop", log, now.Add(5*time.Second)) // too soon
	if n := asked.Load(); n != 1 {
		t.Errorf("asked %d times", n)
	}
	s.start(p, "shop", log, now.Add(10*time.Second))
	weirtest.Eventually(t, time.Minute, func() bool { return asked.Load() == 2 && !s.running.Load() }, "it runs again after the interval")
}

func TestOnDemandCommand(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "$(echo x) *")
	p := plan.OnDemand{Command: []string{"touch", file}, Timeout: time.Minute}
	if err := executeStart(t.Context(), p, "shop"); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(file); err != nil {
		t.Errorf("the argument went through a shell: %v", err)
	}
	p.Command = []string{"sh", "-c", "echo no $WEIR_SERVICE today >&2; exit 3"}
	if err := executeStart(t.Context(), p, "shop"); err == nil || !strings.Contains(err.Error(), `exit status 3: "no shop today"`) {
		t.Errorf("error %v", err)
	}
	p.Command = []string{"sh", "-c", "sleep 5 &"} // a server that keeps the output open
	if err := executeStart(t.Context(), p, "shop"); err != nil {
		t.Errorf("a started server that goes on: %v", err)
	}
}
