package protocol

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// PgBouncer does not answer the logins to a database that has recently rejected one.
func TestHeldLoginUsesFallbackOnce(t *testing.T) {
	t.Parallel()
	var holds atomic.Bool
	var database atomic.Value
	server := weirtest.Serve(t, func(conn net.Conn) {
		_, _ = io.CopyN(io.Discard, conn, 8)
		_, _ = io.WriteString(conn, "N")
		var size uint32
		_ = binary.Read(conn, binary.BigEndian, &size)
		startup, _ := io.ReadAll(io.LimitReader(conn, int64(size)-4))
		_, rest, _ := strings.Cut(string(startup), "database\x00")
		name, _, _ := strings.Cut(rest, "\x00")
		if name != "postgres" || !holds.Load() {
			database.Store(name)
			_, _ = io.WriteString(conn, postgresMessage('R', "\x00\x00\x00\x00")+postgresMessage('Z', "I"))
		}
		_, _ = io.Copy(io.Discard, conn)
	})
	l, err := newPostgresLogin(target{}, Login{FallbackDatabase: "shop"})
	check(t, err, "")
	var choice loginChoice
	connect := func(timeout time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		c, err := choice.connect(ctx, Request{Addr: netip.MustParseAddrPort(server.Addr)}, l)
		if c != nil {
			c.conn.Close()
		}
		return err
	}
	holds.Store(true)
	weirtest.Eventually(t, time.Minute, func() bool { return connect(200*time.Millisecond) == nil }, "a login succeeds")
	if got := database.Load(); got != "shop" {
		t.Errorf("got the database %v while logins are held, want shop", got)
	}
	holds.Store(false)
	check(t, connect(time.Minute), "")
	if got := database.Load(); got != "postgres" {
		t.Errorf("got the database %v afterward, want postgres", got)
	}
}
