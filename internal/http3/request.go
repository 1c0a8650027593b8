package http3

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

const (
	maxUnsent   = 64 << 10 // bytes of a response that wait for the client
	maxUnread   = 64 << 10 // bytes of a request that wait for the server
	pieceOfBody = 16 << 10
	stallChecks = 4 // of whether the client reads, in each timeout
)

// request is a request with its response. The event loop puts the response in, and the goroutine of the request takes it out.
type request struct {
	stream   exchange.HTTP3Stream
	deadline func(time.Time) error // of writes to the client
	unsent   atomic.Int64          // bytes of the response that wait for the client
	activity *activity             // of the connection
	client   context.Context       // of the connection
	unwatch  func() bool           // stops to wait for the end of the request's context

	mutex    sync.Mutex
	changed  sync.Cond
	heads    []response
	body     []byte
	trailers []byte
	finished bool
	broken   bool
	over     bool // the loop has no more to say
	starved  bool // the loop waits for room
	uploads  bool // more of the request's body may come
	unread   int  // bytes of the request's body that the loop has and the server has not taken
}

// response is the head of a response.
type response struct {
	status   int
	fields   http.Header
	bodiless bool
}

func newRequest(deadline func(time.Time) error, a *activity) *request {
	q := &request{deadline: deadline, activity: a}
	q.changed.L = &q.mutex
	return q
}

// Respond implements exchange.HTTP3Peer.
func (q *request) Respond(h *head.Head, bodiless bool) {
	r := response{h.Status(), make(http.Header, h.Count()+2), bodiless}
	for name, value := range h.All() {
		r.fields.Add(string(name), string(value))
	}
	q.change(func() { q.heads = append(q.heads, r) })
}

// Write implements exchange.HTTP3Peer.
func (q *request) Write(p []byte) (n int) {
	q.change(func() {
		n = min(maxUnsent-len(q.body), len(p))
		q.body = append(q.body, p[:n]...)
		q.starved = n < len(p)
		q.unsent.Add(int64(n))
	})
	return n
}

// Unsent implements exchange.HTTP3Peer.
func (q *request) Unsent() int { return int(q.unsent.Load()) }

// Consumed implements exchange.HTTP3Peer.
func (q *request) Consumed(n int) { q.change(func() { q.unread -= n }) }

// Finish implements exchange.HTTP3Peer.
func (q *request) Finish(trailers []byte) {
	q.change(func() { q.finished, q.trailers = true, append(q.trailers, trailers...) })
}

// Closed implements exchange.HTTP3Peer.
func (q *request) Closed(broken bool) {
	q.change(func() { q.over, q.broken = true, broken })
	if broken {
		_ = q.deadline(time.Now()) // ends a write that the client does not take
	}
}

// change changes what the goroutines see, which look at it after Flush.
func (q *request) change(do func()) {
	q.mutex.Lock()
	do()
	q.mutex.Unlock()
}

// Flush implements exchange.HTTP3Peer.
func (q *request) Flush() { q.changed.Broadcast() }

// respond sends the response until its end. It reports whether it is complete.
func (q *request) respond(w http.ResponseWriter, patience time.Duration) bool {
	var body []byte
	var out io.Writer = w
	var own *ownStream           // out, if the request may last longer than the response
	final, begun := false, false // the head of the response itself, not only informational ones, and a part of its body are written
	for {
		q.mutex.Lock()
		for len(q.heads) == 0 && len(q.body) == 0 && !q.finished && !q.over {
			q.changed.Wait()
		}
		heads, finished, broken, starved := q.heads, q.finished, q.broken || q.over && !q.finished, q.starved
		uploads := q.uploads && !q.over
		body, q.body = q.body, body[:0]
		q.heads, q.starved = nil, false
		q.mutex.Unlock()

		if broken {
			own.abort()
			return false
		}
		if starved {
			q.stream.Resume()
		}
		for _, h := range heads {
			writeHead(w, h)
			final = h.status >= 200
		}
		if uploads && !begun && (finished || len(body) > 0) {
			own = takeStream(w)
			out = own
		}
		if len(body) > 0 {
			begun = true
			if !q.write(out, body, patience) {
				own.abort()
				return false
			}
		}
		if finished {
			q.allow(patience) // for what the library still has
		}
		switch {
		case finished && own != nil:
			return q.endFirst(own)
		case finished:
			addTrailers(w.Header(), q.trailers)
			return true
		}
		if f, ok := w.(http.Flusher); ok && final && own == nil { // before the head, the library would make up a response
			f.Flush()
		}
	}
}

// write writes a part of the body. It gives up when the client has taken nothing of it for as long as patience; 0 = never.
func (q *request) write(w io.Writer, p []byte, patience time.Duration) bool {
	q.activity.beginWait()
	defer q.activity.endWait()
	for idle := 0; idle <= stallChecks && q.allow(patience/stallChecks); idle++ {
		n, err := w.Write(p)
		q.unsent.Add(-int64(n))
		switch p = p[n:]; {
		case err == nil:
			return true
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return false
		case n > 0:
			idle = 0
		}
	}
	return false
}

// allow lets writes take some time; 0 = any. It returns false after Closed has ended them.
func (q *request) allow(d time.Duration) bool {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if d > 0 && !q.broken {
		_ = q.deadline(time.Now().Add(d))
	}
	return !q.broken
}

// endFirst ends the response, and returns when the server has ended the request or does not read it any more.
func (q *request) endFirst(s *ownStream) bool {
	q.unwatch() // the request's context ends with the response
	defer context.AfterFunc(q.client, q.stream.Lost)()
	if s.end(q.trailers) != nil {
		s.abort()
		return false
	}
	q.mutex.Lock()
	for !q.over {
		q.changed.Wait()
	}
	q.mutex.Unlock()
	s.CancelRead(quic.StreamErrorCode(http3.ErrCodeNoError)) // what nobody has read
	return true
}

func writeHead(w http.ResponseWriter, h response) {
	fields := w.Header()
	clear(fields) // of an earlier, informational head
	maps.Copy(fields, h.fields)
	for _, name := range []string{"Date", "Content-Type"} { // the library would make them up
		if _, has := fields[name]; !has {
			fields[name] = nil
		}
	}
	if announced, has := fields["Trailer"]; has { // the library would drop fields of these names from the head
		delete(fields, "Trailer")
		fields["trailer"] = announced
	}
	w.WriteHeader(h.status)
	if f, ok := w.(http.Flusher); ok && h.bodiless && h.status >= 200 {
		f.Flush() // otherwise the library adds a length of 0
	}
}

// addTrailers adds trailers, which are lines, in the form that net/http has for those that were not announced.
func addTrailers(fields http.Header, lines []byte) {
	for line := range strings.SplitSeq(string(lines), "\r\n") {
		if name, value, ok := strings.Cut(line, ":"); ok {
			fields.Add(http.TrailerPrefix+name, strings.TrimSpace(value))
		}
	}
}

// sendBody passes on the body of a request, which begins with what was read ahead, if anything.
func (q *request) sendBody(r *http.Request, ahead <-chan piece) {
	defer q.change(func() { q.uploads = false })
	buffer := make([]byte, pieceOfBody)
	n, err := 0, error(nil)
	if ahead != nil {
		first := <-ahead
		n, err = copy(buffer, first.content), first.err
	}
	for {
		end := err == io.EOF && len(r.Trailer) == 0
		if (n > 0 || end) && !q.awaitRoom(n) {
			return
		}
		if n > 0 || end {
			q.stream.Content(buffer[:n], end)
		}
		switch {
		case end:
			return
		case err == io.EOF:
			q.stream.Trailers(trailerLines(r.Trailer))
			return
		case err != nil:
			q.stream.Lost()
			return
		}
		n, err = r.Body.Read(buffer)
	}
}

// awaitRoom waits until the loop may get n more bytes. It returns false if it wants none.
func (q *request) awaitRoom(n int) bool {
	q.activity.beginWait()
	defer q.activity.endWait()
	q.mutex.Lock()
	defer q.mutex.Unlock()
	for q.unread > 0 && q.unread+n > maxUnread && !q.over {
		q.changed.Wait()
	}
	q.unread += n
	return !q.over
}

func trailerLines(fields http.Header) (lines []byte) {
	for name, values := range fields {
		for _, value := range values {
			lines = append(append(append(append(lines, name...), ": "...), value...), "\r\n"...)
		}
	}
	return lines
}

var errMalformed = errors.New("http3: no such request in HTTP/1.1")

// appendHead appends the head of a request as HTTP/1.1 has it. The library has checked names and values. chunked says that a body of unknown
// length follows.
func appendHead(b []byte, r *http.Request, connects, chunked bool) ([]byte, error) {
	method, target := r.Method, r.RequestURI
	if connects { // RFC 9220; RFC 6455 section 4.1 is how HTTP/1.1 does it
		method = http.MethodGet
	}
	if strings.ContainsAny(target+r.Host, " \t\r\n") {
		return b, errMalformed
	}
	b = append(append(append(append(b, method...), ' '), target...), " HTTP/1.1\r\nHost: "...)
	b = append(append(b, r.Host...), "\r\n"...)
	for name, values := range r.Header {
		if name == "Host" {
			continue
		}
		for _, value := range values {
			b = append(append(append(append(b, name...), ": "...), value...), "\r\n"...)
		}
	}
	if connects {
		b = append(b, "Connection: Upgrade\r\nUpgrade: websocket\r\n"...)
	}
	if chunked {
		b = append(b, "Transfer-Encoding: chunked\r\n"...)
	}
	return append(b, "\r\n"...), nil
}
