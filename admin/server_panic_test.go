package admin

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestPanicInAHandlerIsLogged(t *testing.T) {
	var log strings.Builder
	s := New(Options{
		Weir: &fixed{}, Log: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError})),
		Certificates: func() []Certificate { panic("broken list") },
	})
	if rec := call(t, s, "GET", "/api/v1/certificates", ""); rec.Code != 500 || strings.Contains(rec.Body.String(), "broken") {
		t.Errorf("%d %s", rec.Code, rec.Body)
	}
	for _, want := range []string{"path=/api/v1/certificates", "broken list", "panic_test.go"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("no %q in the log: %s", want, &log)
		}
	}

	defer func() {
		if cause := recover(); cause != http.ErrAbortHandler || !strings.Contains(log.String(), "broken body") {
			t.Errorf("a response that has begun ends with %v, and the log is %s", cause, &log)
		}
	}()
	s.contain(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		replyText(w, http.StatusOK, "half")
		panic("broken body")
	})).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil))
}
