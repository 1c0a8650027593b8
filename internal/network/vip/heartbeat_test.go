package vip

import (
	"math"
	"net/netip"
	"reflect"
	"testing"
	"time"
)

// largest returns the largest standing.
func largest() *Heartbeat {
	s := &Heartbeat{Epoch: 1 << 61, Seq: 1 << 61, Ready: true, Health: 1000, View: 1 << 14, Move: MoveRequest{1, ip6, math.MaxUint32}}
	for i := range maxPeers {
		s.Peers = append(s.Peers, nodeID(math.MaxUint32-i))
	}
	for i := range maxInline {
		ip := ip6.As16()
		ip[15] = byte(i)
		s.Claims = append(s.Claims, Claim{netip.AddrFrom16(ip), Leaving, 1 << 13, math.MaxUint32, 30 * 24 * time.Hour})
	}
	for _, c := range s.Claims[:maxDrains] {
		s.Drains = append(s.Drains, DrainInfo{c.IP, macAddr{1, 2, 3, 4, 5, 6}})
	}
	s.Pending = 1<<maxInline - 1
	s.MoreDrains = 1<<maxInline - 1<<maxDrains
	return s
}

func TestHeartbeatFitsIntoAPacket(t *testing.T) {
	const room = 914 // of package cluster, with the longest names
	s := largest()
	b := s.Encode()
	if len(b) > room {
		t.Errorf("%d bytes, want at most %d", len(b), room)
	}
	if got, err := DecodeHeartbeat(b); err != nil || !reflect.DeepEqual(got, s) {
		t.Errorf("%v: got %+v, want %+v", err, got, s)
	}
	without := *s
	without.MoreDrains = 0 // as earlier releases
	withPending := len(without.Encode())
	without.Pending = 0
	withDrains := len(without.Encode())
	without.Drains = nil
	for n := range b {
		if _, err := DecodeHeartbeat(b[:n]); (err == nil) != (n == withPending || n == withDrains || n == len(without.Encode())) {
			t.Errorf("the first %d bytes: %v", n, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(largest().Encode())
	f.Add((&Heartbeat{Epoch: 1, Seq: 1}).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeHeartbeat(b)
		if err != nil {
			return
		}
		if again, err := DecodeHeartbeat(s.Encode()); err != nil || !reflect.DeepEqual(again, s) {
			t.Errorf("%v: %+v, then %+v", err, s, again)
		}
		e := NewElector("a", 1, time.Unix(1e9, 0))
		e.Set([]Address{{IP: ip1}, {IP: ip6}}, time.Unix(1e9, 0))
		e.Receive("b", s, time.Unix(1e9, 0))
		e.Tick(time.Unix(1e9, 0))
		e.Heartbeat(time.Unix(1e9, 0)).Encode()
	})
}
