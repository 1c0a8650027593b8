package bgp

import (
	"bytes"
	"encoding/hex"
	"net/netip"
	"testing"
	"time"
)

// FuzzMessages reads what a peer may send, cut at any place, and parses all of it.
func FuzzMessages(f *testing.F) {
	introduction := open{as: 4200000000, holdTime: 9 * time.Second, id: netip.MustParseAddr("10.0.0.1")}.body(afiIPv4)
	f.Add(appendMessage(nil, typeOpen, introduction), 20)
	f.Add(appendMessage(appendMessage(nil, typeKeepalive, nil), typeNotification, []byte{ceaseCode, shutdownSubcode, 3, 'b', 'y', 'e'}), 5)
	f.Add(appendMessage(nil, typeOpen, append(introduction[:9:9], 255, 255, 0, 4, 2, 0, 1, 9)), 1) // long parameters (RFC 9072)
	f.Fuzz(func(t *testing.T, b []byte, at int) {
		at = max(0, min(at, len(b)))
		r := newReader(bytes.NewReader(b[:at]))
		var whole []string
		read := func() {
			for {
				kind, body, err := r.next()
				if err != nil {
					return
				}
				whole = append(whole, hex.EncodeToString(append([]byte{kind}, body...)))
				_ = parseNotification(body).Error()
				if o, err := parseOpen(body); err == nil && (!o.id.Is4() || o.holdTime > 1<<16*time.Second) {
					t.Errorf("%x: %+v", body, o)
				}
			}
		}
		read()
		r.from = bytes.NewReader(b[at:]) // as after an interrupted read
		read()
		inOne := newReader(bytes.NewReader(b))
		for i := 0; ; i++ {
			kind, body, err := inOne.next()
			if err != nil {
				if i != len(whole) {
					t.Errorf("%d messages, and %d if the first %d bytes come first", i, len(whole), at)
				}
				return
			}
			if i >= len(whole) || whole[i] != hex.EncodeToString(append([]byte{kind}, body...)) {
				t.Fatalf("message %d is another one if the first %d bytes come first", i, at)
			}
		}
	})
}

// FuzzBFD lets a session receive any packets.
func FuzzBFD(f *testing.F) {
	peer := newBFDSession(BFD{Interval: time.Millisecond, Multiplier: 3})
	f.Add(peer.packet(false), peer.packet(true))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		s, now := newBFDSession(BFD{Interval: time.Second, Multiplier: 3}), time.Unix(1e9, 0)
		for _, b := range [][]byte{first, second, first, second} {
			was := s.state
			if _, failed := s.receive(b, now); failed != nil && (was != stateUp || s.state == stateUp) {
				t.Errorf("%v in state %d, then %d", failed, was, s.state)
			}
			if s.detectionTime() < 0 || s.txInterval() <= 0 || len(s.packet(false)) != bfdPacketLen {
				t.Errorf("detection %v, wait %v", s.detectionTime(), s.txInterval())
			}
			_ = s.expire(now.Add(time.Minute))
		}
	})
}
