package journal

import (
	"fmt"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestWriter(t *testing.T) {
	file, err := os.Create(t.TempDir() + "/stream")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	t.Setenv("JOURNAL_STREAM", "1:1")
	fmt.Fprintln(Writer(file), "not the journal")

	var stat syscall.Stat_t
	if err := syscall.Stat(file.Name(), &stat); err != nil {
		t.Fatal(err)
	}
	t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", stat.Dev, stat.Ino))
	w, o := Writer(file), &slog.HandlerOptions{Level: slog.LevelDebug}
	for _, handler := range []slog.Handler{slog.NewTextHandler(w, o), slog.NewJSONHandler(w, o)} {
		for _, level := range []slog.Level{slog.LevelDebug, slog.LevelInfo, slog.LevelWarn, slog.LevelError} {
			slog.New(handler).Log(t.Context(), level, "a\n<0>b", "level", "INFO")
		}
	}
	fmt.Fprintln(w, "weir: level=INFO is invalid\nsecond line")

	text, err := os.ReadFile(file.Name())
	got := ""
	for line := range strings.Lines(string(text)) {
		got += line[:3]
	}
	if want := "not<7><6><4><3><7><6><4><3><3><3>"; got != want {
		t.Errorf("the lines start with %s (%v), want %s", got, err, want)
	}
}
