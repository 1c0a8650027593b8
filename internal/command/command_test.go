package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestRun(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "socket")
	for script, want := range map[string]string{
		`echo fine`: "<nil>",
		`echo "$0 $GIVEN$NOTIFY_SOCKET" >&2; exit 3`: `sh: exit status 3: "$HOME; * value"`,
		`printf '%0100000d\033' 7; exit 1`:           `007\x1b"`,
	} {
		got := fmt.Sprint(Run(t.Context(), []string{"sh", "-c", script, "$HOME; *"}, "GIVEN=value"))
		if !strings.HasSuffix(got, want) || len(got) > 2*maxOutput {
			t.Errorf("%s: %s, want %s", script, got, want)
		}
	}
	if err := Run(t.Context(), []string{"/missing"}); !errors.Is(err, os.ErrNotExist) {
		t.Error(err)
	}
}

func TestRunKillsChildren(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- Run(ctx, []string{"sh", "-c", `sleep 120 >"$0" & wait`, fifo}) }()
	child, err := os.Open(fifo)
	if err != nil {
		t.Fatal(err)
	}
	defer child.Close()
	cancel()
	_ = child.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := io.ReadAll(child); err != nil {
		t.Errorf("the child still runs: %v", err)
	}
	if err := <-result; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestStuckProcessesAreBounded(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		exit := make(chan error)
		hang := func() error { return <-exit }
		for i := range maxStuck + 1 {
			if err := await(ctx, "hung", hang); errors.Is(err, context.Canceled) != (i < maxStuck) {
				t.Errorf("run %d: %v", i, err)
			}
		}
		close(exit)
		synctest.Wait()
		if err := await(t.Context(), "hung", hang); err != nil {
			t.Error(err)
		}
	})
}
