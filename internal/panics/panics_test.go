package panics

import (
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func captureLog(t *testing.T) *strings.Builder {
	var log strings.Builder
	SetLog(slog.New(slog.NewTextHandler(&log, nil)))
	t.Cleanup(func() { SetLog(nil) })
	return &log
}

func TestCall(t *testing.T) {
	log := captureLog(t)
	if err := Call("job", "shop", func() error { return io.EOF }); err != io.EOF || log.Len() > 0 {
		t.Errorf("without a panic: %v, %s", err, log)
	}
	if err := Call("job", "shop", func() error { panic("broken") }); !errors.Is(err, Err) {
		t.Errorf("after a panic: %v", err)
	}
	for _, want := range []string{"level=ERROR", "panic in a job", "subject=shop", "panic=broken", "TestCall.func2"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("no %q in %s", want, log)
		}
	}
}

func TestRepeatedPanicsAreCounted(t *testing.T) {
	log, now := captureLog(t), time.Now()
	for i := range 11 {
		report("job", "shop", "broken", now.Add(time.Duration(i)*logInterval/10))
	}
	report("task", "shop", "broken", now)
	if text := log.String(); strings.Count(text, "\n") != 3 || !strings.Contains(text, "omitted=9") {
		t.Error(text)
	}
}
