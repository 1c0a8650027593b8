package admin

import (
	"net/http"
	"time"
)

const (
	// gateWidth is how many requests pass a gate at a time.
	gateWidth = 2
	// stallTimeout is how long a client that has passed a gate may stop reading.
	stallTimeout = 10 * time.Second
	// stallUnit is how much such a client must read within stallTimeout.
	stallUnit = 64 << 10
)

// gate queues requests whose memory grows with the configuration, so that concurrent requests do not multiply it.
type gate chan struct{}

// pass returns a handler that waits for its turn.
func (g gate) pass(handle http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		select {
		case g <- struct{}{}:
			defer func() { <-g }()
		case <-r.Context().Done():
			replyError(w, http.StatusServiceUnavailable, "too many large requests at the same time; try again later")
			return
		}
		handle(&watchedResponse{ResponseWriter: w, end: time.Now().Add(writeTimeout)}, r)
	}
}

// passLists is like pass, except for requests that select one service.
func (g gate) passLists(handle http.HandlerFunc) http.HandlerFunc {
	queued := g.pass(handle)
	return func(w http.ResponseWriter, r *http.Request) {
		if selectedService(r) == "" {
			queued(w, r)
		} else {
			handle(w, r)
		}
	}
}

// watchedResponse fails if the client stops reading, so that the client cannot hold a gate until the write timeout.
type watchedResponse struct {
	http.ResponseWriter
	end  time.Time // of the whole response
	left int       // bytes until the deadline is extended
}

// Write implements http.ResponseWriter.
func (w *watchedResponse) Write(b []byte) (written int, err error) {
	for len(b) > 0 && err == nil {
		if w.left == 0 {
			w.left = stallUnit
			deadline := time.Now().Add(min(stallTimeout, time.Until(w.end)))
			_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(deadline) // routed responses never block
		}
		var n int
		n, err = w.ResponseWriter.Write(b[:min(len(b), w.left)])
		b, written, w.left = b[n:], written+n, w.left-n
	}
	return written, err
}
