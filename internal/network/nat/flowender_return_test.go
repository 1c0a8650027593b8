package nat

import (
	"log/slog"
	"net/netip"
	"testing"
	"time"
)

func TestServerThatReturnsDrainedKeepsItsConnections(t *testing.T) {
	f, now := New("weir_test", slog.New(slog.DiscardHandler)), time.Now()
	s := server{encode("db"), netip.MustParseAddrPort("192.0.2.1:5432")}
	f.rules.marks.of(s)
	f.ender.schedule(nil, now, time.Time{})
	if len(f.drainer.drains) != 1 {
		t.Fatal("the connections of a removed server are not closed")
	}
	f.ender.schedule([]Service{{Name: "db", Network: "tcp", Inactive: []netip.AddrPort{s.addr}}}, now, time.Time{})
	if len(f.drainer.drains) != 0 {
		t.Error("the connections are still being closed")
	}
}
