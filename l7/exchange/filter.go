package exchange

import (
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

const (
	filterRead   = 16 << 10 // read size for a filtered body
	filterBudget = 32 << 10 // bytes filtered per turn of the loop; filtering costs more than copying
)

// Filter changes the content of a response: it appends its output to dst and returns that. It may hold output back
// until step tells otherwise. content is valid until it returns. A Filter belongs to one exchange and is called on its
// loop; only its last call has the step End or Dropped.
type Filter func(dst, content []byte, step Step) []byte

// Step tells a filter what follows the content.
type Step uint8

const (
	More    Step = iota // more content
	Pause               // nothing for now: flush, because the client waits
	End                 // nothing: the body is complete
	Dropped             // the exchange has ended early: release resources
)

// Filter adds f to the filters of the response's body. It is for Response hooks; filters run in the order in which
// those are called, the nearest to the backend first. The response is sent without a length: chunked, or up to the end
// of the HTTP/2 stream or the HTTP/1.0 connection. It returns false, and never calls f, if there is no body, or only
// weir's own. Filters run only as fast as the client reads, one read ahead; bodies without filters are not copied.
func (x *Exchange) Filter(f Filter) bool {
	if x.response.local || x.phase < waiting || x.phase > wrapped || !x.response.head.Framing().HasBody() ||
		x.request.isHead() || x.response.filters.n == len(x.response.filters.of) {
		return false
	}
	x.response.filters.add(f)
	return true
}

func (r *response) frameFiltered(noChunks bool) {
	keep := r.head.KeepAlive
	f := head.Framing{Kind: head.Chunked}
	if noChunks {
		f.Kind = head.UntilClose
	}
	r.fixedLength = r.head.Framing().Kind == head.Length
	r.head.SetFraming(f)
	r.head.KeepAlive = keep // describes the server connection
	r.filtered = true
}

// appendFiltered appends the filtered form of the body bytes in rest, and returns how many it consumed.
func (r *response) appendFiltered(out, rest []byte) ([]byte, int, error) {
	n := 0
	for n < len(rest) && !r.body.Done() {
		m, piece, err := r.body.Next(rest[n:])
		switch {
		case piece == http1.Data:
			out = r.appendOutput(out, rest[n:n+m], More)
			r.unflushed = true
		case piece == http1.Trailer:
			t := r.trailers()
			*t = append(*t, rest[n:n+m]...) // the parser limits their size
		}
		n += m
		if err != nil {
			return out, n, err
		}
	}
	if r.body.Done() {
		out = r.endFiltered(out)
	}
	return out, n, nil
}

// appendOutput runs content through the filters and appends the result with its framing.
func (r *response) appendOutput(out, content []byte, step Step) []byte {
	for i, f := range r.filters.of[:r.filters.n] {
		dst := f(r.worker.outputs[i][:0], content, step)
		if cap(dst) <= scratchKept {
			r.worker.outputs[i] = dst
		}
		content = dst
	}
	r.filteredBytes += int64(len(content))
	before := len(out)
	if r.head.Framing().Kind == head.Chunked {
		out = http1.AppendChunk(out, content)
	} else {
		out = append(out, content...)
	}
	r.bytes += int64(len(out) - before)
	return out
}

// endFiltered appends the remaining output of the filters and the end of the body.
func (r *response) endFiltered(out []byte) []byte {
	out = r.appendOutput(out, nil, End)
	r.filters = inlineList[Filter]{}
	r.unflushed = false
	if r.head.Framing().Kind == head.Chunked {
		before := len(out)
		if len(r.trailer) > 0 {
			out = append(append(out, "0\r\n"...), http1.CleanTrailer(r.trailer)...) // with the empty line
		} else {
			out = http1.AppendLastChunk(out)
		}
		r.bytes += int64(len(out) - before)
	}
	return out
}

func (r *response) filterPiece(l *upstreamconn.Conn) (int, error) {
	b, err := l.Stream.Receive(filterRead)
	out, n := r.worker.scratch(), 0
	if len(b) == 0 {
		err = ended(&r.body, err)
		if r.body.Done() {
			out = r.endFiltered(out)
		}
	} else {
		out, n, err = r.appendFiltered(out, b)
	}
	if len(out) > 0 {
		_ = r.client.Stream.Write(out) // the error is reported by the next read
	}
	if len(b) > 0 {
		l.Stream.Unread(b[n:])
	}
	r.worker.keepScratch(out)
	return n, err
}

// flushFilters flushes the filters while the server is idle, unless the body has a known length.
func (r *response) flushFilters() {
	if !r.unflushed || r.fixedLength {
		return
	}
	r.unflushed = false
	out := r.appendOutput(r.worker.scratch(), nil, Pause)
	if len(out) > 0 {
		_ = r.client.Stream.Write(out) // the error is reported by the next read
	}
	r.worker.keepScratch(out)
}

// dropFilters makes the filters release their resources.
func (r *response) dropFilters() {
	for _, f := range r.filters.of[:r.filters.n] {
		_ = f(nil, nil, Dropped)
	}
	r.filters = inlineList[Filter]{}
}
