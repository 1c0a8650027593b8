package http2

import (
	"encoding/binary"
	"iter"
	"time"

	"github.com/weirlb/weir/l7/head"
)

const lateAllowance = 128 // budget for frames that may be in flight when this side cancels a stream

// client is the additional state of the client side of a connection.
type client struct {
	maxStreams    int64  // SETTINGS_MAX_CONCURRENT_STREAMS of the peer; -1 = not sent
	maxHead       int64  // SETTINGS_MAX_HEADER_LIST_SIZE of the peer; -1 = not sent
	lastProcessed uint32 // last stream that the peer may have processed, by its GOAWAY
}

// StartClient makes c the client side of a new connection and writes the preface and settings. Options.MaxStreams
// limits concurrent requests even if the peer allows more. The connection is shared by unrelated clients, and one that
// does not read must not block the others: only stream windows limit what is buffered, not the connection's window.
func (c *Conn) StartClient(o Options, now time.Time) {
	c.begin(o, now)
	c.client = &client{maxStreams: -1, maxHead: -1, lastProcessed: maxStreamID}
	c.prefaceRead = true // a server's preface is only its SETTINGS frame
	c.Out = append(c.Out, Preface...)
	c.Out = appendHeader(c.Out, 2*6, frameSettings, 0, 0)
	c.Out = appendSetting(c.Out, settingPush, 0)
	c.Out = appendSetting(c.Out, settingListSize, listSize(c.options.Limits))
	c.recv = clientConnWindow
	c.Out = appendWindow(c.Out, 0, clientConnWindow-initialWindow)
}

// FreeStreams returns how many more streams SendRequest may open now. Until the peer's settings arrive it is at most
// one, because the peer may allow no more.
func (c *Conn) FreeStreams() int {
	limit := c.MaxStreams()
	switch {
	case !c.AcceptsStreams():
		return 0
	case !c.settingsRead:
		limit = 1
	}
	return max(limit-len(c.streams), 0)
}

// MaxStreams returns the maximum number of concurrent streams; 0 until the peer's settings arrive.
func (c *Conn) MaxStreams() int {
	switch {
	case !c.settingsRead:
		return 0
	case c.client.maxStreams >= 0:
		return int(min(int64(c.options.MaxStreams), c.client.maxStreams))
	}
	return c.options.MaxStreams
}

// AcceptsHead reports whether a request is within the peer's SETTINGS_MAX_HEADER_LIST_SIZE. Some servers close the
// connection after a larger one, which would fail the requests of other clients.
func (c *Conn) AcceptsHead(h *head.Head) bool {
	limit, size := c.client.maxHead, int64(len(h.Target()))
	if limit < 0 || size+int64(h.Size()+fieldOverhead*h.Count()) <= limit {
		return true // nearly all requests are far below the limit, so edits are not counted here
	}
	for name, value := range h.All() {
		if !isConnectionField(head.Lookup(name)) {
			size += int64(len(name) + len(value) + fieldOverhead)
		}
	}
	return size <= limit
}

// AcceptsStreams reports whether new streams can be opened, now or when others have ended.
func (c *Conn) AcceptsStreams() bool {
	return c.err == nil && c.pendingErr == nil && !c.peerGoAway && c.goAway == goAwayNone && c.last < maxStreamID-1
}

// SendRequest opens a stream with the head of a request. end means that no content follows. scheme is that of the
// connection. The length of the content is taken from the framing, as in Head.
func (c *Conn) SendRequest(s *Stream, h *head.Head, scheme string, end bool) {
	c.last += 1 + c.last&1 // 1, 3, 5, ...
	*s = Stream{ID: c.last, Owner: s.Owner, send: c.initial, recv: StreamWindow, toSend: -1, expected: -1, noBody: string(h.Method()) == "HEAD"}
	c.streams[s.ID] = s
	c.budget.transfers++
	if f := h.Framing(); f.Kind == head.Length {
		s.toSend = f.Length
		end = end || f.Length == 0
	}
	c.encoder.request(h, scheme)
	c.Out = c.encoder.appendBlock(c.Out, s.ID, end)
	s.localClosed = end
	c.giveHeadStart(s)
}

// ReadResponse fills h with the head of the Response event that Next has just returned. Its bytes are valid until the
// next head is read.
func (c *Conn) ReadResponse(s *Stream, h *head.Head) {
	c.block.fillResponse(h, s.noBody, s.remoteClosed)
}

// Cancel resets a stream whose response is no longer needed.
func (c *Conn) Cancel(s *Stream, code Code) {
	if !s.closed && !s.remoteClosed {
		c.budget.transfers += lateAllowance
	}
	c.Reset(s, code)
}

// Ping sends a PING to check that the peer is alive.
func (c *Conn) Ping() {
	if c.err == nil {
		c.Out = appendPing(c.Out, 0, []byte("weirping"))
	}
}

// Probe checks that the peer is alive with an empty SETTINGS frame, which every peer acknowledges. Use it for gRPC
// servers: they close connections after a few PINGs.
func (c *Conn) Probe() {
	if c.err == nil {
		c.Out = appendHeader(c.Out, 0, frameSettings, 0, 0)
	}
}

// UnprocessedStreams yields the streams that the peer has not processed according to its GOAWAY (RFC 9113 section 6.8).
// Each is closed before it is yielded.
func (c *Conn) UnprocessedStreams() iter.Seq[*Stream] {
	return func(yield func(*Stream) bool) {
		for id, s := range c.streams {
			if id <= c.client.lastProcessed {
				continue
			}
			c.close(s)
			if !yield(s) {
				return
			}
		}
	}
}

// awaitsResponse reports whether s, which may be nil, has no final response head yet.
func (c *Conn) awaitsResponse(s *Stream) bool { return c.client != nil && s != nil && !s.responded }

// receiveGoAway processes a valid GOAWAY.
func (c *Conn) receiveGoAway(f *frame) Event {
	if c.client == nil {
		return Event{}
	}
	c.client.lastProcessed = min(c.client.lastProcessed, binary.BigEndian.Uint32(f.payload)&maxStreamID)
	return Event{Kind: GoAwayReceived, Code: Code(binary.BigEndian.Uint32(f.payload[4:]))}
}

// setPeerMaxStreams stores the peer's SETTINGS_MAX_CONCURRENT_STREAMS. The server side ignores it: it never pushes.
func (c *Conn) setPeerMaxStreams(limit uint32) {
	if c.client != nil {
		c.client.maxStreams = int64(limit)
	}
}

// lastPeerStream returns the last stream opened by the peer that was processed, for GOAWAY. Servers may open none.
func (c *Conn) lastPeerStream() uint32 {
	if c.client != nil {
		return 0
	}
	return c.last
}

// response processes the head of a response.
func (c *Conn) response(s *Stream) (Event, error) {
	b := &c.block
	code, err := b.checkResponse(s.noBody, c.endStream)
	if err != nil {
		return c.breakStream(s, ProtocolError, err)
	}
	if code < 200 {
		return Event{Kind: Response, Stream: s}, c.budget.frame(1)
	}
	s.responded, s.remoteClosed = true, c.endStream
	switch {
	case hasNoContent(code, s.noBody):
		s.expected = 0
	default:
		s.expected = b.length
	}
	c.budget.transfers++
	c.finish(s)
	return Event{Kind: Response, Stream: s}, nil
}
