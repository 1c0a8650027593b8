package http2

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"iter"
	"maps"
	"slices"
	"time"

	"golang.org/x/net/http2/hpack"

	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
)

const (
	// DefaultStreams is the default limit of concurrent requests of a client.
	DefaultStreams = 250
	// StreamWindow is how much content of one stream is accepted before any of it is consumed.
	StreamWindow = initialWindow
	// ConnWindow is the receive window of a client's connection, before the windows of its streams have grown.
	ConnWindow = 1 << 20

	tableSize        = 4096 // HPACK dynamic table, both directions: the initial value of RFC 7541
	maxPendingResets = 64   // resets that wait for SendResets
	maxRecentlyReset = 256  // streams that this side has reset, whose late frames are ignored
)

// Options configure a Conn.
type Options struct {
	Limits      http1.Limits
	Underscores http1.Underscores
	MaxStreams  int          // concurrent streams; 0 = DefaultStreams
	Texts       *StringCache // shared between connections; nil = a new one
	Backslashes bool         // accept backslashes in the path of a request

	// ResetRate is how many requests per second the peer may cancel before their response, in addition to one for each
	// completed request. See RequestDelay. Zero means DefaultResetRate.
	ResetRate int
	// FrameRate is how many frames without a head or content the peer may send per second, in addition to those that
	// its traffic justifies. Zero means DefaultFrameRate.
	FrameRate int

	MaxWindow int    // size in bytes up to which a stream's receive window grows; zero means DefaultMaxWindow
	Memory    Memory // nil means no limit; see Conn.Release
}

// Kind is the type of an Event.
type Kind uint8

const (
	Nothing        Kind = iota // no event for the caller
	Request                    // a request head: call Accept
	Content                    // Data is content of Stream; the stream may have ended with it, see Stream.RemoteClosed
	Trailers                   // a trailer section, which ends the stream; Data is in HTTP/1 form without the final empty line
	StreamReset                // the peer has reset Stream with Code
	StreamError                // Stream was reset because of a peer's error: see Code and, if set, Err
	Refused                    // a stream was refused: Code is RefusedStream if there are too many, NoError after the final GOAWAY
	WindowUpdated              // Stream may send again; nil = all streams may
	Response                   // client side: a response head for Stream: call ReadResponse
	GoAwayReceived             // client side: the peer accepts no more streams; see UnprocessedStreams
)

// Event is the result of a frame. Data refers to the bytes given to Next, or is valid until the next call.
type Event struct {
	Kind   Kind
	Stream *Stream
	Data   []byte
	Code   Code
	Err    error
}

// Conn is one side of a connection: the server's after Start, the client's after StartClient. It belongs to one
// goroutine.
type Conn struct {
	// Out holds the bytes to send. The caller clears it after sending.
	Out []byte

	options       Options
	client        *client // nil on the server's side
	streams       map[uint32]*Stream
	pendingResets []uint32 // IDs of streams whose reset SendResets has yet to write
	recentlyReset []uint32 // IDs of streams that this side has reset recently, as a ring
	nextReset     int      // next position in recentlyReset
	last          uint32   // highest stream opened by the client
	block         block
	decoder       *hpack.Decoder
	encoder       encoder
	budget        budget
	err           error // fatal error of the connection
	pendingErr    error // fatal error found outside of Next, which will return it

	prefaceRead  bool // the client's preface was read
	settingsRead bool // the peer's first SETTINGS frame was read
	goAway       goAwayState
	peerGoAway   bool // the peer has sent GOAWAY

	headStream    uint32 // stream whose head continues in further frames; 0 = none
	continuations int    // CONTINUATION frames of that head so far
	partialHead   []byte // received part of that head
	endStream     bool   // the head ends the stream

	send    int64 // send window of the connection
	initial int64 // initial send window of new streams
	recv    int32 // receive window of the connection
	credit  int32 // consumed bytes that are not announced in a WINDOW_UPDATE yet; negative while the window shrinks

	reserved  int32         // sum of the streams' reservations
	headStart int32         // window for the next stream; see giveHeadStart
	rtt       time.Duration // estimate of the round trip for new streams; zero if unknown
}

// Start makes c the server side of a new connection and writes its settings.
func (c *Conn) Start(o Options, now time.Time) {
	c.begin(o, now)
	o = c.options
	c.Out = appendHeader(c.Out, 3*6, frameSettings, 0, 0)
	c.Out = appendSetting(c.Out, settingStreams, uint32(o.MaxStreams))
	c.Out = appendSetting(c.Out, settingListSize, listSize(o.Limits))
	c.Out = appendSetting(c.Out, settingConnect, 1)
	c.Out = appendWindow(c.Out, 0, ConnWindow-initialWindow)
}

func (c *Conn) begin(o Options, now time.Time) {
	if o.MaxStreams <= 0 {
		o.MaxStreams = DefaultStreams
	}
	if o.Texts == nil {
		o.Texts = new(StringCache)
	}
	if o.Memory == nil {
		o.Memory = unlimitedMemory{}
	}
	o.MaxWindow = min(max(cmp.Or(o.MaxWindow, DefaultMaxWindow), StreamWindow), maxReserved)
	o.Limits = o.Limits.WithDefaults()
	o.ResetRate, o.FrameRate = cmp.Or(o.ResetRate, DefaultResetRate), cmp.Or(o.FrameRate, DefaultFrameRate)
	*c = Conn{Out: c.Out[:0], options: o, streams: make(map[uint32]*Stream), send: initialWindow, initial: initialWindow, recv: ConnWindow}
	c.block.limits, c.block.underscores = o.Limits, o.Underscores
	c.decoder = hpack.NewDecoder(tableSize, c.block.field)
	c.block.decoder = c.decoder
	c.encoder.hpack = hpack.NewEncoder(&c.encoder)
	c.encoder.cache = o.Texts
	c.budget = newBudget(o, now)
}

// Clock sets the time for the peer's budget and for the size of the windows. Call it before Next, as often as is convenient.
func (c *Conn) Clock(now time.Time) { c.budget.clock(now) }

// Streams yields the open streams in no order. They may be closed during the iteration.
func (c *Conn) Streams() iter.Seq[*Stream] { return maps.Values(c.streams) }

// Open returns the number of open streams.
func (c *Conn) Open() int { return len(c.streams) }

// SettingsReceived reports whether the peer's preface and settings were read.
func (c *Conn) SettingsReceived() bool { return c.settingsRead }

// MidHead reports whether a head is incomplete.
func (c *Conn) MidHead() bool { return c.headStream != 0 }

// Next processes the first frame of b. It returns the frame's length and the resulting event. ErrShort means that more
// bytes are needed: call again with the same bytes and more. Any other error is an *Error and ends the connection; Out
// then contains a GOAWAY.
func (c *Conn) Next(b []byte) (n int, e Event, err error) {
	if c.err == nil && c.pendingErr != nil {
		c.fail(c.pendingErr)
	}
	if c.err != nil {
		return 0, e, c.err
	}
	if n, e, err = c.next(b); err != nil && err != ErrShort {
		c.fail(err)
	}
	return n, e, err
}

// fail ends the connection with a GOAWAY.
func (c *Conn) fail(err error) {
	c.err = err
	code := InternalError
	why := ""
	if e, ok := err.(*Error); ok {
		code, why = e.Code, e.Reason
	}
	c.Out = appendGoAway(c.Out, c.lastPeerStream(), code, why)
}

func (c *Conn) next(b []byte) (n int, e Event, err error) {
	if !c.prefaceRead {
		have := min(len(b), len(Preface))
		switch {
		case string(b[:have]) != Preface[:have]:
			return 0, e, errPreface
		case have < len(Preface):
			return 0, e, ErrShort
		}
		c.prefaceRead = true
		return have, e, nil
	}
	if len(b) < headerSize {
		return 0, e, ErrShort
	}
	size := int(b[0])<<16 | int(b[1])<<8 | int(b[2])
	f := frame{kind: frameType(b[3]), flags: b[4], stream: binary.BigEndian.Uint32(b[5:]) & maxStreamID}
	switch {
	case size > MaxFrame:
		return 0, e, errFrameSize
	case !c.settingsRead && (f.kind != frameSettings || f.has(flagAck)):
		return 0, e, errPreface
	case c.headStream != 0 && (f.kind != frameContinuation || f.stream != c.headStream):
		return 0, e, errContinuation
	case len(b) < headerSize+size:
		return 0, e, ErrShort
	}
	n = headerSize + size
	f.payload = b[headerSize:n:n]
	e, err = c.handle(&f)
	return n, e, err
}

// handle processes a complete frame.
func (c *Conn) handle(f *frame) (Event, error) {
	switch f.kind {
	case frameData:
		return c.data(f)
	case frameHeaders:
		return c.headers(f)
	case frameContinuation:
		return c.continuation(f)
	case frameReset:
		return c.reset(f)
	case frameWindow:
		return c.window(f)
	}
	if err := c.budget.frame(1); err != nil {
		return Event{}, err
	}
	switch f.kind {
	case frameSettings:
		return c.settings(f)
	case framePing:
		return Event{}, c.ping(f)
	case frameGoAway:
		if f.stream != 0 {
			return Event{}, errStreamID
		}
		if len(f.payload) < 8 {
			return Event{}, errFrameLength
		}
		c.peerGoAway = true
		return c.receiveGoAway(f), nil
	case framePriority:
		// Priorities are ignored (RFC 9113 section 5.3.2), even of a stream that depends on itself.
		switch {
		case f.stream == 0:
			return Event{}, errStreamID
		case len(f.payload) != 5:
			return Event{}, errFrameLength
		}
	case framePush:
		return Event{}, errPush
	}
	return Event{}, nil // unknown frame types are ignored (RFC 9113 section 5.5)
}

// idle reports whether a stream was never opened.
func (c *Conn) idle(id uint32) bool { return id&1 == 0 || id > c.last }

// mayArriveLate reports whether a frame for a closed stream can be explained by the peer not knowing yet that it was
// reset or refused.
func (c *Conn) mayArriveLate(id uint32) bool {
	if c.client != nil {
		return true // recentlyReset may not hold all of them; the budget limits late frames
	}
	for _, b := range c.recentlyReset {
		if b == id {
			return true
		}
	}
	return false
}

// rememberReset stores a stream that this side has closed before the peer did.
func (c *Conn) rememberReset(id uint32) {
	if len(c.recentlyReset) < maxRecentlyReset {
		c.recentlyReset = append(c.recentlyReset, id)
		return
	}
	c.recentlyReset[c.nextReset] = id
	c.nextReset = (c.nextReset + 1) % maxRecentlyReset
}

// unpad removes the padding of a payload (RFC 9113 section 6.1).
func unpad(f *frame) ([]byte, error) {
	p := f.payload
	if !f.has(flagPadded) {
		return p, nil
	}
	if len(p) == 0 {
		return nil, errFrameLength
	}
	pad := int(p[0])
	if pad >= len(p) {
		return nil, errPadding
	}
	return p[1 : len(p)-pad], nil
}

// data processes a DATA frame (RFC 9113 section 6.1).
func (c *Conn) data(f *frame) (Event, error) {
	if f.stream == 0 {
		return Event{}, errStreamID
	}
	content, err := unpad(f)
	if err != nil {
		return Event{}, err
	}
	size, end := int32(len(f.payload)), f.has(flagEndStream)
	if c.recv -= size; c.recv < 0 {
		return Event{}, errWindow
	}
	s := c.streams[f.stream]
	switch {
	case s == nil:
		c.creditConn(size)
		if end {
			c.pendingResets = slices.DeleteFunc(c.pendingResets, func(id uint32) bool { return id == f.stream })
		}
		return Event{}, c.lateFrame(f.stream)
	case s.remoteClosed:
		c.creditConn(size)
		return c.breakStream(s, StreamClosed, nil)
	case c.awaitsResponse(s):
		c.creditConn(size)
		return c.breakStream(s, ProtocolError, ErrEarlyContent)
	case size > s.recv:
		c.creditConn(size)
		return c.breakStream(s, FlowControlError, nil)
	case !s.fits(len(content), end):
		c.creditConn(size)
		return c.breakStream(s, ProtocolError, ErrLengthMismatch)
	}
	s.remoteClosed = end
	c.received(s, size, int32(len(content)))
	if len(content) > 0 {
		c.budget.transfers++
	} else if !end {
		if err := c.budget.frame(emptyCost); err != nil {
			return Event{}, err
		}
	}
	c.finish(s)
	return Event{Kind: Content, Stream: s, Data: content}, nil
}

// lateFrame decides whether a DATA or HEADERS frame for a stream that is not open is an error.
func (c *Conn) lateFrame(id uint32) error {
	switch {
	case c.idle(id):
		return errIdle
	case !c.mayArriveLate(id):
		return errClosed
	}
	return c.budget.frame(lateCost)
}

// headers processes a HEADERS frame (RFC 9113 section 6.2).
func (c *Conn) headers(f *frame) (Event, error) {
	if f.stream&1 == 0 {
		return Event{}, errStreamID
	}
	p, err := unpad(f)
	if err != nil {
		return Event{}, err
	}
	if f.has(flagPriority) {
		if len(p) < 5 {
			return Event{}, errFrameLength
		}
		p = p[5:]
	}
	if (f.stream <= c.last || c.client != nil) && c.streams[f.stream] == nil {
		if err := c.lateFrame(f.stream); err != nil {
			return Event{}, err
		}
	}
	c.endStream = f.has(flagEndStream)
	if f.has(flagEndHeaders) {
		return c.decode(f.stream, p)
	}
	c.headStream, c.continuations = f.stream, 0
	c.setPartialHead(bytes.Clone(p))
	return Event{}, c.checkBlock()
}

// continuation processes a CONTINUATION frame (RFC 9113 section 6.10).
func (c *Conn) continuation(f *frame) (Event, error) {
	if c.headStream == 0 {
		return Event{}, errContinuation
	}
	c.continuations++
	c.setPartialHead(append(c.partialHead, f.payload...))
	if err := c.checkBlock(); err != nil {
		return Event{}, err
	}
	if !f.has(flagEndHeaders) {
		return Event{}, nil
	}
	id, p := c.headStream, c.partialHead
	c.headStream = 0
	c.setPartialHead(nil) // release the buffer: continuations are rare
	return c.decode(id, p)
}

// PartialHeadBytes returns the memory of a head whose last frame has not arrived.
func (c *Conn) PartialHeadBytes() int { return cap(c.partialHead) }

func (c *Conn) setPartialHead(b []byte) {
	c.options.Memory.Charge(cap(b) - cap(c.partialHead))
	c.partialHead = b
}

// checkBlock limits the size of a head in several frames. It is decoded only when it is complete. A head that is too
// long ends the connection: it cannot be skipped, because later heads refer to its HPACK entries.
func (c *Conn) checkBlock() error {
	limit := c.options.Limits.Head
	if c.continuations > max(minContinuations, limit/continuationBytes) || len(c.partialHead) > maxBlock(limit) {
		return errBlockSize
	}
	return nil
}

// decode decodes a head, or the trailer section if the stream already has its head.
func (c *Conn) decode(id uint32, p []byte) (Event, error) {
	fresh := id > c.last
	isResponse := !fresh && c.awaitsResponse(c.streams[id])
	c.block.begin(!fresh && !isResponse)
	c.block.response = c.client != nil
	for len(p) > 0 {
		n := min(len(p), decodeStep)
		if _, err := c.decoder.Write(p[:n]); err != nil {
			return Event{}, errHPACK
		}
		if c.block.flood {
			return Event{}, errCalmFields
		}
		p = p[n:]
	}
	if c.decoder.Close() != nil {
		return Event{}, errHPACK
	}
	c.block.done()
	switch {
	case isResponse:
		return c.response(c.streams[id])
	case !fresh:
		return c.trailers(c.streams[id])
	}
	c.last = id
	if c.goAway == goAwayFinal {
		c.rememberReset(id) // the final GOAWAY told the peer that this stream is not processed, so it may retry elsewhere
		return Event{Kind: Refused}, c.budget.frame(lateCost)
	}
	c.budget.transfers++
	if len(c.streams) >= c.options.MaxStreams {
		c.rememberReset(id)
		c.Out = appendReset(c.Out, id, RefusedStream)
		return Event{Kind: Refused, Code: RefusedStream}, c.budget.waste(1)
	}
	return Event{Kind: Request}, nil
}

// Accept opens the stream of the Request event that Next has just returned, and fills h with its head. The errors are
// reasons to reject the request, like those of http1.Parser. The stream is open even after an error.
func (c *Conn) Accept(s *Stream, h *head.Head) error {
	*s = Stream{ID: c.last, Owner: s.Owner, send: c.initial, recv: StreamWindow, remoteClosed: c.endStream, toSend: -1, expected: c.block.length}
	s.opened = c.budget.now
	c.streams[s.ID] = s
	h.Reset()
	h.Backslashes = c.options.Backslashes
	err := c.block.request(h, c.endStream)
	if err != nil {
		s.expected, s.refused = -1, true
		if c.pendingErr == nil {
			c.pendingErr = c.budget.waste(errorCost)
		}
	}
	s.connect = err == nil && c.block.connects()
	if err == nil {
		c.giveHeadStart(s)
	}
	return err
}

// trailers processes a trailer section. s is nil if its stream is closed.
func (c *Conn) trailers(s *Stream) (Event, error) {
	switch {
	case s == nil:
		return Event{}, nil
	case s.remoteClosed:
		return c.breakStream(s, StreamClosed, nil)
	case !c.endStream, s.connect: // RFC 9113 section 8.5
		return c.breakStream(s, ProtocolError, ErrTrailerSection)
	case c.block.err != nil:
		return c.breakStream(s, ProtocolError, c.block.err)
	case !s.fits(0, true):
		return c.breakStream(s, ProtocolError, ErrLengthMismatch)
	}
	s.remoteClosed = true
	c.endWindow(s)
	c.finish(s)
	return Event{Kind: Trailers, Stream: s, Data: c.block.raw}, nil
}

// reset processes a RST_STREAM frame (RFC 9113 section 6.4).
func (c *Conn) reset(f *frame) (Event, error) {
	switch {
	case len(f.payload) != 4:
		return Event{}, errFrameLength
	case f.stream == 0:
		return Event{}, errStreamID
	case c.idle(f.stream):
		return Event{}, errIdle
	}
	s := c.streams[f.stream]
	if s == nil {
		return Event{}, c.budget.frame(1)
	}
	if err := c.countReset(s, false); err != nil {
		return Event{}, err
	}
	c.close(s)
	return Event{Kind: StreamReset, Stream: s, Code: Code(binary.BigEndian.Uint32(f.payload))}, nil
}

// breakStream resets a stream because of a peer's error. It counts like a reset by the peer, which could otherwise
// cause unlimited resets this way.
func (c *Conn) breakStream(s *Stream, code Code, why error) (Event, error) {
	c.Out = appendReset(c.Out, s.ID, code)
	c.rememberReset(s.ID)
	c.close(s)
	return Event{Kind: StreamError, Stream: s, Code: code, Err: why}, c.countReset(s, true)
}

// close removes a stream. Content that the caller still holds counts as consumed.
func (c *Conn) close(s *Stream) {
	s.closed = true
	delete(c.streams, s.ID)
	c.endWindow(s)
	c.creditConn(s.held)
	s.held = 0
}

// finish closes a stream that has ended in both directions.
func (c *Conn) finish(s *Stream) {
	if s.remoteClosed && s.localClosed && !s.closed {
		if !s.refused {
			c.budget.complete()
		}
		c.close(s)
	}
}

// settings processes a SETTINGS frame (RFC 9113 section 6.5).
func (c *Conn) settings(f *frame) (Event, error) {
	p := f.payload
	switch {
	case f.stream != 0:
		return Event{}, errStreamID
	case len(p)%6 != 0, f.has(flagAck) && len(p) > 0:
		return Event{}, errFrameLength
	case f.has(flagAck):
		return Event{}, nil
	}
	initial := c.initial
	for ; len(p) > 0; p = p[6:] {
		v := binary.BigEndian.Uint32(p[2:])
		switch binary.BigEndian.Uint16(p) {
		case settingTableSize:
			c.encoder.hpack.SetMaxDynamicTableSize(min(v, tableSize))
		case settingPush:
			if v > 1 || (v == 1 && c.client != nil) {
				return Event{}, errSettings // a server must not enable push (RFC 9113 section 8.4)
			}
		case settingStreams:
			c.setPeerMaxStreams(v)
		case settingListSize:
			if c.client != nil {
				c.client.maxHead = int64(v)
			}
		case settingInitialWindow:
			if v > maxWindow {
				return Event{}, errSettingWindow
			}
			initial = int64(v)
		case settingFrameSize:
			if v < MaxFrame || v > 1<<24-1 {
				return Event{}, errSettings
			}
		}
	}
	c.settingsRead = true
	c.Out = appendHeader(c.Out, 0, frameSettings, flagAck, 0)
	change := initial - c.initial
	c.initial = initial
	if change == 0 && c.client == nil {
		return Event{}, nil
	}
	for _, s := range c.streams { // after all settings of the frame, so that it is done once
		if s.send += change; s.send > maxWindow {
			return Event{}, errSettingWindow
		}
		s.blocked = s.blocked && s.send <= 0
	}
	return Event{Kind: WindowUpdated}, nil
}

// ping processes a PING frame (RFC 9113 section 6.7).
func (c *Conn) ping(f *frame) error {
	switch {
	case f.stream != 0:
		return errStreamID
	case len(f.payload) != 8:
		return errFrameLength
	case !f.has(flagAck):
		c.Out = appendPing(c.Out, flagAck, f.payload)
	case c.goAway == goAwayAnnounced && string(f.payload) == string(goAwayPing[:]):
		c.FinishGoAway()
	}
	return nil
}
