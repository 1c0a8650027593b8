package bgp

import (
	"bytes"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"testing"
	"time"
)

func TestReconfigureKeepsTheConnection(t *testing.T) {
	router, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer router.Close()
	peer := Peer{Addr: netip.MustParseAddrPort(router.Addr().String()), AS: 64500}
	o := Options{AS: 64512, Log: slog.New(slog.DiscardHandler), Peers: []Peer{peer}, Communities: []uint32{0xfc000001}}
	o.HoldTime = time.Hour
	s := NewSpeaker(o)
	defer func() { s.Close() }()
	s.Announce(map[netip.Addr]Preference{netip.MustParseAddr("192.0.2.10"): Normal})
	conn, err := router.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Minute))
	conn.Write(appendMessage(nil, typeOpen, open{as: 64500, holdTime: time.Hour, id: loopback(1)}.body(afiIPv4)))
	conn.Write(appendMessage(nil, typeKeepalive, nil))
	in := newReader(conn)
	awaitCommunity := func(value byte) {
		for {
			kind, body, err := in.next()
			if err != nil {
				t.Fatalf("no route with the community 64512:%d: %v", value, err)
			}
			if kind == typeUpdate && bytes.Contains(body, []byte{0xfc, 0, 0, value}) {
				return
			}
		}
	}
	awaitCommunity(1)

	o.Peers = []Peer{{Addr: netip.AddrPortFrom(loopback(30), 1), AS: 64500}, peer}
	o.Communities = []uint32{0xfc000002}
	s = s.Reconfigure(o)
	if kind, _, err := in.next(); kind != typeKeepalive {
		t.Errorf("a handover delays the next keepalive: got type %d, %v", kind, err)
	}
	awaitCommunity(2)

	o.AS++
	s = s.Reconfigure(o)
	if _, err := io.Copy(io.Discard, conn); err != nil {
		t.Errorf("the connection outlasts a change of the AS: %v", err)
	}
}

func TestBFDIntervalChangesAfterThePoll(t *testing.T) {
	const before = time.Second
	for _, after := range []time.Duration{before / 10, before * 10} {
		now := time.Unix(1e9, 0)
		s, router := newBFDSession(BFD{Interval: after, Multiplier: 3}), newBFDSession(BFD{Interval: time.Millisecond, Multiplier: 3})
		s.resume([2]uint32{1, 2}, before, now)
		router.resume([2]uint32{2, 1}, 0, now)
		polled, _ := router.receive(s.packet(false), now)
		if !polled || s.txInterval() > before || s.detectionTime() < 3*before {
			t.Errorf("%v, unconfirmed: poll %t, interval %v, detection %v", after, polled, s.txInterval(), s.detectionTime())
		}
		if _, err := s.receive(router.packet(true), now); err != nil || s.txInterval() != after || s.detectionTime() != 3*after {
			t.Errorf("%v, confirmed: error %v, interval %v, detection %v", after, err, s.txInterval(), s.detectionTime())
		}
	}
}
