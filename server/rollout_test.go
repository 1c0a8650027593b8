package server

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/packed"
	"github.com/weirlb/weir/server/internal/parttest"
)

func (r *running) apply(text string, trial float64) (*admin.Applied, error) {
	return r.rollout.Apply(r.t.Context(), admin.Apply{
		Texts: []admin.ConfigText{{File: "new.yaml", Data: []byte(text)}}, TrialSeconds: &trial, By: "alice",
	})
}

func TestRollback(t *testing.T) {
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	r := start(t, tcpConfig("127.0.0.1:0", a.Addr))
	web := r.addr("web")
	r.mustReload(tcpConfig("127.0.0.1:0", b.Addr))
	done, err := r.rollout.Rollback(t.Context(), admin.Rollback{By: "alice"})
	if err != nil || done.Generation != 3 {
		t.Fatalf("rollback: %+v, %v", done, err)
	}
	if got := dial(t, web).say("x"); got != "a" {
		t.Errorf("answer %q after the rollback", got)
	}
	list := r.reload.History().List()
	if len(list) != 3 || !list[0].InForce || list[0].Origin != "rollback to 1" || list[0].By != "alice" || !list[1].TakenBack {
		t.Errorf("history %+v", list)
	}

	// The files still have what was taken back. A reload keeps it out and says why.
	if s := r.State().Reloads; !strings.Contains(s.IgnoredFiles, "rollback to 1 by alice") {
		t.Errorf("status %+v", s)
	}
	if err := r.Server.Reload(t.Context()); err == nil || !strings.Contains(err.Error(), "weir reload --yes") {
		t.Errorf("reload of the same files: %v", err)
	}
	if got := dial(t, web).say("x"); got != "a" {
		t.Errorf("answer %q after a reload of the same files", got)
	}
	if err := r.reload.Reload(t.Context(), admin.ReloadOptions{Confirmed: true}); err != nil {
		t.Fatal(err)
	}
	if got := dial(t, web).say("x"); got != "b" || r.State().Reloads.IgnoredFiles != "" {
		t.Errorf("answer %q after a confirmed reload, files ignored: %q", got, r.State().Reloads.IgnoredFiles)
	}
	if _, err := r.rollout.Rollback(t.Context(), admin.Rollback{Number: 99}); !errors.Is(err, admin.ErrNoSuch) {
		t.Errorf("rollback to nothing: %v", err)
	}
}

func TestChangedFilesEndARollback(t *testing.T) {
	a, b, c := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b")), weirtest.Serve(t, weirtest.WhoWhenAsked("c"))
	r := start(t, tcpConfig("127.0.0.1:0", a.Addr))
	r.mustReload(tcpConfig("127.0.0.1:0", b.Addr))
	if _, err := r.rollout.Rollback(t.Context(), admin.Rollback{}); err != nil {
		t.Fatal(err)
	}
	r.mustReload(tcpConfig("127.0.0.1:0", c.Addr))
	if got := dial(t, r.addr("web")).say("x"); got != "c" || r.State().Reloads.IgnoredFiles != "" {
		t.Errorf("answer %q after the files have changed", got)
	}
}

// A restart must not bring back what was taken back.
func TestRollbackSurvivesARestart(t *testing.T) {
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	dir := t.TempDir()
	file, stored := filepath.Join(dir, "weir.yaml"), filepath.Join(dir, history.FileName)
	run := func() (*running, func()) {
		load := config.Loader{Paths: []string{file}}.Load
		cfg, err := load()
		if err != nil {
			t.Fatal(err)
		}
		r := &running{t: t, log: parttest.NewLog(t)}
		r.Server = New(Options{Config: cfg, Load: load, Log: NewLog(r.log), StateDir: dir, history: history.Open(stored, NewLog(r.log).Logger)})
		signals := make(chan os.Signal, 2)
		r.options.Signals = signals
		done := make(chan error, 1)
		go func() { done <- r.Run(t.Context()) }()
		<-r.Ready()
		return r, func() {
			signals <- os.Interrupt
			signals <- os.Interrupt
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
	}
	parttest.Write(t, file, configHead+tcpConfig("127.0.0.1:0", a.Addr))
	r, stop := run()
	parttest.Write(t, file, configHead+tcpConfig("127.0.0.1:0", b.Addr))
	if err := r.Server.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := r.rollout.Rollback(t.Context(), admin.Rollback{}); err != nil {
		t.Fatal(err)
	}
	stop()
	if info, err := os.Stat(stored); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("history file: %v, %v", info, err)
	}
	r, stop = run()
	if got := dial(t, r.addr("web")).say("x"); got != "a" || r.State().Reloads.IgnoredFiles == "" {
		t.Errorf("answer %q after a restart", got)
	}
	stop()
	parttest.Write(t, stored, "damaged")
	cfg, err := config.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	marker := filepath.Join(dir, "config-override")
	log := NewLog(parttest.NewLog(t))
	if err := New(Options{Config: cfg, Log: log, StateDir: dir, history: history.Open(stored, log.Logger)}).Run(t.Context()); err == nil || !strings.Contains(err.Error(), marker) {
		t.Fatalf("start without the history: %v, want an error that names the marker", err)
	}
	if err := os.Remove(marker); err != nil {
		t.Fatal(err)
	}
	r, stop = run()
	if got := dial(t, r.addr("web")).say("x"); got != "b" || !strings.Contains(r.log.String(), "cannot read the history") {
		t.Errorf("answer %q after a restart without history", got)
	}
	stop()
}

// TestHistoryFormats reads a file of the first format, and sets one of a later format aside.
func TestHistoryFormats(t *testing.T) {
	read := func(text string) (h *history.History, files []string) {
		file := filepath.Join(t.TempDir(), "config-history.json.gz")
		one, err := packed.Marshal(json.RawMessage(text))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, one, 0o600); err != nil {
			t.Fatal(err)
		}
		h = history.Open(file, NewLog(parttest.NewLog(t)).Logger)
		files, _ = filepath.Glob(file + "*")
		return h, files
	}
	const first = `{"format":1,"records":[{"number":3,"at":"2026-12-23T14:02:11Z","hash":"5f2e","origin":"apply","by":"alice","added":1,"changed":0,"removed":0,
		"snapshot":{"texts":[{"file":"weir.yaml","data":"e30="}],"addresses":{"web":":81"}}}]}`
	h, files := read(first)
	r, err := h.Find(3)
	if err != nil || r.By != "alice" || string(r.Snapshot.Texts[0].Data) != "{}" || r.Snapshot.Addresses["web"] != ":81" || len(files) != 1 {
		t.Errorf("format 1: %+v, %v, %q", r, err, files)
	}
	h, files = read(`{"format":2,"records":[]}`)
	if len(h.List()) != 0 || len(files) != 1 || !strings.Contains(files[0], ".unusable-") {
		t.Errorf("format 2: %+v, %q", h.List(), files)
	}
}

func TestApplyTakesBackWhatFails(t *testing.T) {
	t.Parallel()
	good, closed := serveHTTP(t, "good"), weirtest.FreeAddr(t)
	r := start(t, httpConfig("", "", good.addr))
	web := "http://" + r.addr("web") + "/"
	stop := httpLoad(web)
	// The trial is longer than the test may take, so the errors must end it.
	_, err := r.apply(httpConfig("", "", closed), (24 * time.Hour).Seconds())
	if err == nil || !strings.Contains(err.Error(), "rolled back") {
		t.Errorf("apply with a closed port: %v", err)
	}
	r.eventually(func() bool {
		resp, err := httpClient.Get(web)
		if err != nil {
			return false
		}
		resp.Body.Close()
		return resp.StatusCode == 200
	}, "the old configuration is in force")
	t.Logf("%d requests failed: %v", stop(), err)
	if list := r.reload.History().List(); len(list) != 1 || r.State().Reloads.Last.OK {
		t.Errorf("history %+v, last reload %+v", list, r.State().Reloads.Last)
	}
	done, err := r.apply(httpConfig("", "", good.addr, closed), 0)
	if err != nil || len(done.Changes.Added) != 1 {
		t.Errorf("apply without a trial: %+v, %v", done, err)
	}
}

// Connections to a server that a configuration takes away go on during its trial, and after it if that fails.
func TestTrialSparesConnections(t *testing.T) {
	t.Parallel()
	const grace = 300 * time.Millisecond
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	text := func(addr string) string {
		return strings.Replace(tcpConfig("127.0.0.1:0", addr), `" } }`, `", transport: { lifeCycle: { graceTimeOut: 300ms } } } }`, 1)
	}
	r := start(t, text(a.Addr))
	client := dial(t, r.addr("web"))
	client.say("x")
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	trial := 60.0
	go func() {
		_, err := r.rollout.Apply(ctx, admin.Apply{Texts: []admin.ConfigText{{File: "new.yaml", Data: []byte(text(b.Addr))}}, TrialSeconds: &trial, Confirmed: true})
		ended <- err
	}()
	r.eventually(func() bool { return r.State().Generation == 2 }, "the trial has begun")
	client.staysOpen(3 * grace)
	client.say("x")
	cancel()
	if err := <-ended; err == nil || !strings.Contains(err.Error(), "cancelled during the trial") {
		t.Errorf("apply: %v", err)
	}
	client.staysOpen(3 * grace)
	client.say("x")
	r.mustReload(text(b.Addr))
	client.waitClosed()
}

func TestOutlookNamesReroutedRequests(t *testing.T) {
	good := serveHTTP(t, "good")
	r := start(t, httpConfig("", "", good.addr))
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for range 20 { // so that all event loops have seen the request
		resp, err := client.Get("http://" + r.addr("web") + "/shop?x=1")
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
	}
	text := strings.Replace(httpConfig("", "", good.addr), "PathPrefix(`/`)", "Path(`/only`)", 1)
	want := admin.Apply{Texts: []admin.ConfigText{{File: "new.yaml", Data: []byte(text)}}, DryRun: true}
	var done *admin.Applied
	r.eventually(func() (listed bool) {
		var err error
		if done, err = r.rollout.Apply(t.Context(), want); err != nil {
			t.Fatal(err)
		}
		return len(done.Changes.Rerouted) == 1
	}, "the request is listed")
	if got := done.Changes.Rerouted[0]; !strings.Contains(got, "/shop?x=1") || !strings.Contains(got, "404, no router instead of service app") {
		t.Errorf("rerouted %q", got)
	}
	if r.State().Generation != 1 {
		t.Error("a dry run changes something")
	}
}
