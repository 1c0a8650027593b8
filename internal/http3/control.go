package http3

import (
	"bufio"
	"cmp"
	"context"
	"sync/atomic"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/quic-go/quicvarint"
)

// Types of unidirectional streams (RFC 9114 section 6.2, RFC 9204 section 4.2).
const (
	streamControl = iota
	streamPush
	streamEncoder
	streamDecoder
)

// Settings (RFC 9114 section 7.2.4.1, RFC 9220 section 3).
const (
	settingFieldSectionSize = 0x6
	settingExtendedConnect  = 0x8
)

const maxControlFrame = 8 << 10

// controlPreface returns the first bytes of weir's control stream.
func controlPreface(headerBytes int) []byte {
	settings := quicvarint.Append([]byte{settingExtendedConnect, 1, settingFieldSectionSize}, uint64(headerBytes))
	return appendFrame([]byte{streamControl}, frameSettings, settings)
}

// acceptUniStreams serves the client's unidirectional streams, of which QUIC admits controlStreams at a time.
func (c *conn) acceptUniStreams() {
	var opened [streamDecoder + 1]atomic.Bool
	for {
		s, err := c.quic.AcceptUniStream(context.Background())
		if err != nil {
			return
		}
		go c.guard(func() {
			switch kind, err := quicvarint.Read(quicvarint.NewReader(s)); {
			case err != nil || kind > streamDecoder:
				s.CancelRead(quic.StreamErrorCode(http3.ErrCodeStreamCreationError))
			case kind == streamPush || opened[kind].Swap(true):
				c.fail(connError(http3.ErrCodeStreamCreationError))
			case kind == streamControl:
				c.fail(criticalError(readControl(&frameReader{source: s}, c.reprioritize)))
			default:
				c.fail(criticalError(readInstructions(bufio.NewReaderSize(s, 64), kind)))
			}
		})
	}
}

// criticalError returns the connection error for the end of a stream that must stay open.
func criticalError(err error) connError {
	code, _ := err.(connError)
	return cmp.Or(code, connError(http3.ErrCodeClosedCriticalStream))
}

// pushLimits are the last IDs in the client's MAX_PUSH_ID and GOAWAY frames. weir sends no pushes.
type pushLimits struct{ maxID, goAway uint64 }

// readControl reads the client's control stream until it ends or breaks the protocol.
func readControl(r *frameReader, reprioritize func(quic.StreamID, string)) error {
	pushes := pushLimits{goAway: quicvarint.Max}
	for first := true; ; first = false {
		r.keepUnknown = first
		if err := r.next(); err != nil {
			return err
		}
		if first && r.kind != frameSettings {
			return connError(http3.ErrCodeMissingSettings)
		}
		payload, err := r.payload(maxControlFrame)
		switch {
		case err == errTooLarge:
			err = connError(http3.ErrCodeExcessiveLoad)
		case err != nil:
		case first:
			err = checkSettings(payload)
		default:
			err = handleControlFrame(r.kind, payload, &pushes, reprioritize)
		}
		if err != nil {
			return err
		}
	}
}

// checkSettings validates the client's settings. None of them changes what weir sends.
func checkSettings(payload []byte) error {
	seen := map[uint64]bool{0: true, 2: true, 3: true, 4: true, 5: true} // HTTP/2 setting IDs are forbidden
	for len(payload) > 0 {
		id, _, rest, ok := cutPair(payload)
		if !ok {
			return errBadFrame
		}
		if seen[id] {
			return connError(http3.ErrCodeSettingsError)
		}
		seen[id], payload = true, rest
	}
	return nil
}

func handleControlFrame(kind uint64, payload []byte, pushes *pushLimits,
	reprioritize func(quic.StreamID, string)) error {
	id, n, err := quicvarint.Parse(payload)
	switch kind {
	case frameGoAway, frameMaxPushID:
		switch {
		case err != nil || n < len(payload):
			return errBadFrame
		case kind == frameGoAway && id <= pushes.goAway:
			pushes.goAway = id
		case kind == frameMaxPushID && id >= pushes.maxID:
			pushes.maxID = id
		default:
			return connError(http3.ErrCodeIDError)
		}
	case frameRequestPriority, framePushPriority, frameCancelPush:
		if err != nil {
			return errBadFrame
		}
		if kind != frameRequestPriority || id%streamIDStep != 0 {
			return connError(http3.ErrCodeIDError)
		}
		reprioritize(quic.StreamID(id), string(payload[n:]))
	default:
		return errUnexpectedFrame
	}
	return nil
}
