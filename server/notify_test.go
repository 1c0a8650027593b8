package server

import (
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestSystemdNotifications(t *testing.T) {
	path := t.TempDir() + "/notify"
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", path)
	hear := func() string {
		t.Helper()
		if err := manager.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		buf := make([]byte, 4096)
		n, err := manager.Read(buf)
		if err != nil {
			t.Fatal(err)
		}
		return string(buf[:n])
	}
	t.Setenv("WATCHDOG_USEC", strconv.Itoa(int(time.Hour/time.Microsecond))) // one at the start, the next after half an hour
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	r := start(t, tcpConfig("127.0.0.1:0", a.Addr))
	// These two come in any order.
	if first := []string{hear(), hear()}; !slices.Contains(first, "READY=1") || !slices.Contains(first, "WATCHDOG=1") {
		t.Errorf("first %q", first)
	}
	r.signals <- syscall.SIGHUP
	if got := hear(); !strings.HasPrefix(got, "RELOADING=1\nMONOTONIC_USEC=") {
		t.Errorf("at a reload %q", got)
	}
	if got := hear(); got != "READY=1" {
		t.Errorf("after a reload %q", got)
	}
	r.signals <- syscall.SIGTERM
	if got := hear(); got != "STOPPING=1" {
		t.Errorf("at the stop %q", got)
	}
}
