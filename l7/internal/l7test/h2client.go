package l7test

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"testing"

	xhttp2 "golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/weirlb/weir/l7/http2"
)

// H2Client is an HTTP/2 client that can send any frames.
type H2Client struct {
	*xhttp2.Framer
	T           testing.TB
	Conn        net.Conn
	hpack       *hpack.Encoder
	block       bytes.Buffer
	Responses   map[uint32]*H2Response
	GoAway      *xhttp2.GoAwayFrame // the last one
	GoAwayDebug string
	NoAcks      bool           // nothing is acknowledged any more
	Window      map[uint32]int // bytes of content that may be sent, beyond those that a connection begins with; by stream, 0 = on all
}

// H2Response is what has come on a stream.
type H2Response struct {
	Status   string
	Interims []string
	Fields   []hpack.HeaderField
	Body     bytes.Buffer
	Trailers []hpack.HeaderField
	Ended    bool
	Reset    *xhttp2.ErrCode
}

// NewH2Client starts HTTP/2 on a connection.
func NewH2Client(t testing.TB, c net.Conn, settings ...xhttp2.Setting) *H2Client {
	t.Helper()
	w := &H2Client{Framer: xhttp2.NewFramer(c, bufio.NewReader(c)), T: t, Conn: c, Responses: make(map[uint32]*H2Response), Window: make(map[uint32]int)}
	w.AllowIllegalWrites = true
	w.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	w.hpack = hpack.NewEncoder(&w.block)
	if _, err := io.WriteString(c, http2.Preface); err != nil {
		t.Fatal(err)
	}
	if err := w.WriteSettings(settings...); err != nil {
		t.Fatal(err)
	}
	return w
}

// RequestFields are the fields of a request, names and values in turn.
func RequestFields(method, path string, more ...string) []string {
	return append([]string{":method", method, ":scheme", "http", ":authority", "a", ":path", path}, more...)
}

// SendHead sends a HEADERS frame. fields are names and values in turn.
func (w *H2Client) SendHead(id uint32, end bool, fields ...string) error {
	w.block.Reset()
	for i := 0; i < len(fields); i += 2 {
		_ = w.hpack.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]})
	}
	return w.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: id, BlockFragment: w.block.Bytes(), EndStream: end, EndHeaders: true})
}

// SendGet sends a GET request.
func (w *H2Client) SendGet(id uint32, path string) error {
	return w.SendHead(id, true, RequestFields("GET", path)...)
}

// sendRequest sends a request as far as it is complete.
func (w *H2Client) sendRequest(id uint32, s *parsedRequest) {
	w.T.Helper()
	ends := s.complete && len(s.trailers) == 0
	_ = w.SendHead(id, ends && len(s.pieces) == 0, s.fields...)
	for i, p := range s.pieces {
		w.sendContent(id, []byte(p), ends && i == len(s.pieces)-1)
	}
	if len(s.trailers) > 0 {
		_ = w.SendHead(id, true, s.trailers...)
	}
}

// sendContent sends a body within the windows, until the response has ended.
func (w *H2Client) sendContent(id uint32, p []byte, end bool) {
	w.T.Helper()
	for len(p) > 0 {
		if r := w.Responses[id]; r != nil && r.Ended {
			return
		}
		n := min(len(p), 16<<10, 65535+w.Window[0], 65535+w.Window[id])
		if n == 0 {
			if err := w.ReadEvent(true); err != nil {
				w.T.Fatalf("no room is given: %v", err)
			}
			continue
		}
		_ = w.WriteData(id, end && n == len(p), p[:n])
		w.Window[0] -= n
		w.Window[id] -= n
		p = p[n:]
	}
}

// ReadEvent handles the next frame. With grant set, content opens the windows again.
func (w *H2Client) ReadEvent(grant bool) error {
	f, err := w.ReadFrame()
	if err != nil {
		return err
	}
	id := f.Header().StreamID
	r := w.Responses[id]
	if r == nil {
		r = new(H2Response)
		w.Responses[id] = r
	}
	switch f := f.(type) {
	case *xhttp2.MetaHeadersFrame:
		status := f.PseudoValue("status")
		switch {
		case len(status) == 3 && status[0] == '1':
			r.Interims = append(r.Interims, status)
		case status != "":
			r.Status, r.Fields = status, f.RegularFields()
		default:
			r.Trailers = f.RegularFields()
		}
		r.Ended = f.StreamEnded()
	case *xhttp2.DataFrame:
		r.Body.Write(f.Data())
		r.Ended = f.StreamEnded()
		if n := f.Header().Length; grant && n > 0 {
			_ = w.WriteWindowUpdate(0, n)
			_ = w.WriteWindowUpdate(id, n)
		}
	case *xhttp2.RSTStreamFrame:
		code := f.ErrCode
		r.Reset, r.Ended = &code, true
	case *xhttp2.WindowUpdateFrame:
		w.Window[id] += int(f.Increment)
	case *xhttp2.GoAwayFrame:
		w.GoAway, w.GoAwayDebug = f, string(f.DebugData())
	case *xhttp2.PingFrame:
		if !f.IsAck() && !w.NoAcks {
			_ = w.WritePing(true, f.Data)
		}
	case *xhttp2.SettingsFrame:
		if !f.IsAck() && !w.NoAcks {
			_ = w.WriteSettingsAck()
		}
	}
	return nil
}

// Response waits for the end of a response.
func (w *H2Client) Response(id uint32) *H2Response {
	w.T.Helper()
	for w.Responses[id] == nil || !w.Responses[id].Ended {
		if err := w.ReadEvent(true); err != nil {
			w.T.Fatalf("stream %d is not answered: %v; %+v, %s", id, err, w.Responses[id], w.GoAwayDebug)
		}
	}
	return w.Responses[id]
}

// WantResponse checks a response.
func (w *H2Client) WantResponse(id uint32, status, body string) {
	w.T.Helper()
	if r := w.Response(id); r.Status != status || r.Body.String() != body {
		w.T.Errorf("stream %d: %s %q, want %s %q", id, r.Status, r.Body.String(), status, body)
	}
}

// WantBody waits for the first bytes of a body and checks them.
func (w *H2Client) WantBody(id uint32, text string) {
	w.T.Helper()
	for w.Responses[id] == nil || (w.Responses[id].Body.Len() < len(text) && !w.Responses[id].Ended) {
		if err := w.ReadEvent(true); err != nil {
			w.T.Fatalf("stream %d: %v; %+v", id, err, w.Responses[id])
		}
	}
	if got := w.Responses[id].Body.String(); got != text {
		w.T.Errorf("stream %d has got %q, want %q", id, got, text)
	}
}

// ReadToEnd reads until the connection ends.
func (w *H2Client) ReadToEnd() error {
	for {
		if err := w.ReadEvent(false); err != nil {
			return err
		}
	}
}

// WantGoAway checks that the connection ends by a GOAWAY with a code and a detail.
func (w *H2Client) WantGoAway(code xhttp2.ErrCode, word string) {
	w.T.Helper()
	err := w.ReadToEnd()
	var timeout net.Error
	if (errors.As(err, &timeout) && timeout.Timeout()) || w.GoAway == nil || w.GoAway.ErrCode != code || w.GoAwayDebug != word {
		w.T.Errorf("ended by %v, %v %q, want %v %q", err, w.GoAway, w.GoAwayDebug, code, word)
	}
}

// WantGracefulGoAway checks for a GOAWAY without a last stream, and after another request for one that names it.
func (w *H2Client) WantGracefulGoAway(next uint32) {
	w.T.Helper()
	for w.GoAway == nil {
		if err := w.ReadEvent(true); err != nil {
			w.T.Fatal(err)
		}
	}
	if w.GoAway.LastStreamID != 1<<31-1 || w.GoAway.ErrCode != xhttp2.ErrCodeNo {
		w.T.Errorf("first %v", w.GoAway)
	}
	w.SendGet(next, "/") // it was on its way
	for w.GoAway.LastStreamID != next {
		if err := w.ReadEvent(true); err != nil {
			w.T.Fatalf("%v; last %v", err, w.GoAway)
		}
	}
	if w.GoAway.ErrCode != xhttp2.ErrCodeNo {
		w.T.Errorf("last %v", w.GoAway)
	}
}

// Ending describes how the connection has ended; otherwise is for one without a GOAWAY.
func (w *H2Client) Ending(otherwise string) string {
	if w.GoAway == nil {
		return otherwise
	}
	return fmt.Sprintf("ended by GOAWAY %v %q", w.GoAway.ErrCode, w.GoAwayDebug)
}

// text returns the response as HTTP/1.1, where a body of unknown length ends with the text.
func (r *H2Response) text() string {
	if r.Status == "" {
		return "[reset]"
	}
	code, _ := strconv.Atoi(r.Status)
	text := fmt.Sprintf("HTTP/1.1 %s %s\r\n", r.Status, http.StatusText(code))
	for _, f := range r.Fields {
		name := http.CanonicalHeaderKey(f.Name)
		if name == "Www-Authenticate" {
			name = "WWW-Authenticate"
		}
		text += name + ": " + f.Value + "\r\n"
	}
	text += "\r\n" + r.Body.String()
	if r.Reset != nil && *r.Reset != 0 {
		text += "[reset]"
	}
	return text
}

// FieldOf returns the value of a field.
func FieldOf(fields []hpack.HeaderField, name string) string {
	for _, f := range fields {
		if f.Name == name {
			return f.Value
		}
	}
	return ""
}

// NewHTTP2Client returns the client of the standard library, over TLS or with prior knowledge.
func NewHTTP2Client(t testing.TB, config *tls.Config) *http.Client {
	t.Helper()
	tr := &http.Transport{TLSClientConfig: config, DisableCompression: true, Protocols: new(http.Protocols)}
	if config == nil {
		tr.Protocols.SetUnencryptedHTTP2(true)
	} else {
		tr.Protocols.SetHTTP2(true)
	}
	t.Cleanup(tr.CloseIdleConnections)
	return &http.Client{Transport: tr, Timeout: Patience}
}

// Clients calls do with a client of each version of HTTP.
func Clients(t testing.TB, do func(t testing.TB, version string, c *http.Client)) {
	c := &http.Client{Transport: &http.Transport{DisableCompression: true}, Timeout: Patience}
	do(t, "HTTP/1.1", c)
	c.CloseIdleConnections()
	c = NewHTTP2Client(t, nil)
	do(t, "HTTP/2", c)
	c.CloseIdleConnections()
}
