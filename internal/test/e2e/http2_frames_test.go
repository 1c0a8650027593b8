package e2e_test

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// frames is an HTTP/2 client that sends arbitrary frames. read returns received frames one at a time.
type frames struct {
	*http2.Framer
	t     *testing.T
	conn  net.Conn
	hpack *hpack.Encoder
	block bytes.Buffer
	mu    sync.Mutex // serializes writes
}

// framesTo opens a TLS connection to addr with a server name.
func framesTo(t *testing.T, ca *weirtest.Authority, addr, name string) *frames {
	t.Helper()
	c := tls.Client(dial(t, addr), &tls.Config{RootCAs: ca.Pool(), ServerName: name, NextProtos: []string{"h2"}})
	_ = c.SetDeadline(time.Now().Add(time.Minute)) // before the timeout of the test
	if err := c.Handshake(); err != nil {
		t.Fatal(err)
	}
	return newFrames(t, c)
}

func newFrames(t *testing.T, c net.Conn) *frames {
	t.Helper()
	f := &frames{Framer: http2.NewFramer(c, c), t: t, conn: c}
	f.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	f.hpack = hpack.NewEncoder(&f.block)
	if _, err := io.WriteString(c, http2.ClientPreface); err != nil {
		t.Fatal(err)
	}
	if err := f.WriteSettings(); err != nil {
		t.Fatal(err)
	}
	return f
}

// ask sends request headers, given as names and values.
func (f *frames) ask(id uint32, end bool, fields ...string) {
	f.t.Helper()
	f.block.Reset()
	for i := 0; i < len(fields); i += 2 {
		_ = f.hpack.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]})
	}
	if err := f.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: f.block.Bytes(), EndStream: end, EndHeaders: true}); err != nil {
		f.t.Fatal(err)
	}
}

// read returns the next frame. It acknowledges SETTINGS and PING, and updates the flow control windows.
func (f *frames) read() (http2.Frame, error) {
	frame, err := f.ReadFrame()
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch v := frame.(type) {
	case *http2.PingFrame:
		if !v.IsAck() {
			_ = f.WritePing(true, v.Data)
		}
	case *http2.SettingsFrame:
		if !v.IsAck() {
			_ = f.WriteSettingsAck()
		}
	case *http2.DataFrame:
		if n := v.Header().Length; n > 0 {
			_ = f.WriteWindowUpdate(0, n)
			_ = f.WriteWindowUpdate(v.StreamID, n)
		}
	}
	return frame, nil
}

// answer reads until a request is answered. It returns the status and the last stream IDs of any GOAWAY frames received.
func (f *frames) answer(id uint32) (status string, last []uint32) {
	f.t.Helper()
	for {
		frame, err := f.read()
		if err != nil {
			f.t.Fatalf("stream %d: %v, GOAWAYs %d", id, err, last)
		}
		switch v := frame.(type) {
		case *http2.MetaHeadersFrame:
			if v.StreamID == id {
				status = v.PseudoValue("status")
			}
		case *http2.GoAwayFrame:
			last = append(last, v.LastStreamID)
		case *http2.RSTStreamFrame:
			if v.StreamID == id {
				return "reset " + v.ErrCode.String(), last
			}
		}
		if d, ok := frame.(interface{ StreamEnded() bool }); ok && frame.Header().StreamID == id && d.StreamEnded() {
			return status, last
		}
	}
}

// end reads to the end of the connection and returns the last stream IDs of the GOAWAY frames.
func (f *frames) end() (last []uint32, err error) {
	for {
		frame, err := f.read()
		if err != nil {
			return last, err
		}
		if v, ok := frame.(*http2.GoAwayFrame); ok {
			last = append(last, v.LastStreamID)
		}
	}
}

// install replaces the files of a certificate with those of another.
func install(t *testing.T, renewed, at *weirtest.Certificate) {
	t.Helper()
	for from, to := range map[string]string{renewed.CertFile: at.CertFile, renewed.KeyFile: at.KeyFile} {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
}

// stream is an HTTP/2 stream as a reader and writer, for one goroutine each.
type stream struct {
	f      *frames
	id     uint32
	status string
	in     []byte // received but not read
	ended  bool

	more  *sync.Cond
	room  int // flow control windows of the stream and the connection
	rooms int
}

func (f *frames) stream(id uint32) *stream {
	s := &stream{f: f, id: id, room: 65535, rooms: 65535}
	s.more = sync.NewCond(&f.mu)
	return s
}

// Read reads frames until there is data.
func (s *stream) Read(p []byte) (int, error) {
	for len(s.in) == 0 {
		if s.ended {
			return 0, io.EOF
		}
		frame, err := s.f.read()
		if err != nil {
			return 0, err
		}
		switch v := frame.(type) {
		case *http2.MetaHeadersFrame:
			s.status = v.PseudoValue("status")
		case *http2.DataFrame:
			s.in, s.ended = append(s.in, v.Data()...), v.StreamEnded()
		case *http2.RSTStreamFrame:
			return 0, fmt.Errorf("stream is reset: %v", v.ErrCode)
		case *http2.WindowUpdateFrame:
			s.f.mu.Lock()
			if v.StreamID == 0 {
				s.rooms += int(v.Increment)
			} else {
				s.room += int(v.Increment)
			}
			s.more.Signal()
			s.f.mu.Unlock()
		}
	}
	n := copy(p, s.in)
	s.in = s.in[n:]
	return n, nil
}

// Write waits for flow control windows.
func (s *stream) Write(p []byte) (n int, err error) {
	s.f.mu.Lock()
	defer s.f.mu.Unlock()
	for n < len(p) {
		size := min(s.room, s.rooms, len(p)-n, 16<<10)
		if size == 0 {
			s.more.Wait()
			continue
		}
		if err := s.f.WriteData(s.id, false, p[n:n+size]); err != nil {
			return n, err
		}
		s.room, s.rooms, n = s.room-size, s.rooms-size, n+size
	}
	return n, nil
}

// Close sends END_STREAM.
func (s *stream) Close() error {
	s.f.mu.Lock()
	defer s.f.mu.Unlock()
	return s.f.WriteData(s.id, true, nil)
}
