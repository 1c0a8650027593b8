//go:build system

package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestSIGTERMWaitsForConnections(t *testing.T) {
	t.Parallel()
	onBothPaths(t, func(t *testing.T, s *path) {
		echo := s.serve(t, weirtest.Echo)
		w := s.start(t, fmt.Sprintf(relay, "", "", echo.Addr))
		addr := addressOf(t, w, "in")
		conn := s.dial(t, addr)
		ask(t, conn, "before")
		w.Signal(syscall.SIGTERM)
		awaitStopping(t, w)
		weirtest.Eventually(t, soon, func() bool { return strings.Contains(w.Log(), "listeners closed") }, "weir accepts no more")
		if !s.refuses(t, addr) {
			t.Error("weir accepts a connection while it stops")
		}
		if conn, err := s.balancer.Dial(t.Context(), "tcp", w.Admin); err == nil {
			conn.Close()
			t.Error("the admin address is still in use")
		}
		if got := ask(t, conn, "after"); got != "after" {
			t.Errorf("the open connection answers %q", got)
		}
		select {
		case <-w.Done():
			t.Fatal("weir exited with an open connection")
		default:
		}
		if err := conn.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		if rest, err := io.ReadAll(conn); err != nil || len(rest) > 0 {
			t.Errorf("the connection ends with %q, %v", rest, err)
		}
		if code := w.ExitCode(soon); code != 0 {
			t.Errorf("weir exits with %d", code)
		}
	})
}

func TestSIGTERMCutsAfterGraceTime(t *testing.T) {
	t.Parallel()
	onBothPaths(t, func(t *testing.T, s *path) {
		log := filepath.Join(t.TempDir(), "access.log")
		echo := s.serve(t, weirtest.Echo)
		w := s.start(t, fmt.Sprintf(relay, "accessLog: { path: "+log+" }", ", transport: { lifeCycle: { graceTimeOut: 200ms } }", echo.Addr))
		conn := s.dial(t, addressOf(t, w, "in"))
		ask(t, conn, "before")
		w.Signal(syscall.SIGTERM)
		if rest, err := io.ReadAll(conn); len(rest) > 0 {
			t.Errorf("the connection ends with %q, %v", rest, err)
		}
		if code := w.ExitCode(soon); code != 0 {
			t.Errorf("weir exits with %d", code)
		}
		if all := readLog(t, log); len(all) != 1 || all[0].Reason != "shutdown" || all[0].TerminationState != "KD" || all[0].EndedBy != "weir" {
			t.Errorf("the access log holds %+v", all)
		}
	})
}

func TestSecondSIGTERMStopsNow(t *testing.T) {
	t.Parallel()
	for _, second := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		t.Run(second.String(), func(t *testing.T) { onBothPaths(t, func(t *testing.T, s *path) { testSecondSignal(t, s, second) }) })
	}
}

func testSecondSignal(t *testing.T, s *path, second syscall.Signal) {
	echo := s.serve(t, weirtest.Echo)
	w := s.start(t, fmt.Sprintf(relay, "", ", transport: { lifeCycle: { requestAcceptGraceTimeout: 1h, graceTimeOut: 1h } }", echo.Addr))
	addr := addressOf(t, w, "in")
	conn := s.dial(t, addr)
	ask(t, conn, "before")
	w.Signal(syscall.SIGTERM)
	awaitStopping(t, w)
	if status, _ := w.Get("/readyz"); status != http.StatusServiceUnavailable {
		t.Errorf("readyz is %d", status)
	}
	// It still accepts connections, because of requestAcceptGraceTimeout.
	if got := ask(t, s.dial(t, addr), "late"); got != "late" {
		t.Errorf("a late connection answers %q", got)
	}
	w.Signal(second)
	if rest, err := io.ReadAll(conn); len(rest) > 0 {
		t.Errorf("the connection ends with %q, %v", rest, err)
	}
	if code := w.ExitCode(soon); code != 0 {
		t.Errorf("weir exits with %d", code)
	}
}
