package wan

import (
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

const (
	// window is the flow-control window of the client and the origin, so that neither limits a transfer.
	window = 16 << 20

	grpcType    = "application/grpc"
	grpcPrefix  = 5        // bytes before a gRPC message
	messageSize = 32 << 10 // bytes of a gRPC message, with its prefix
)

// Origin is the server behind a balancer. It speaks HTTP/1.1, and HTTP/2 without TLS.
//
// A request for /ID/SIZE gets a response of SIZE bytes, after its own body was read and counted under ID.
type Origin struct {
	server   http.Server
	received sync.Map // *atomic.Int64 by ID
}

// NewOrigin serves the listeners until Close.
func NewOrigin(listeners ...net.Listener) *Origin {
	o := new(Origin)
	o.server.Handler, o.server.Protocols = o, new(http.Protocols)
	o.server.Protocols.SetHTTP1(true)
	o.server.Protocols.SetUnencryptedHTTP2(true)
	o.server.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: window, MaxReceiveBufferPerConnection: window}
	for _, l := range listeners {
		go func() { _ = o.server.Serve(l) }() // it ends with Close
	}
	return o
}

// Close closes the listeners and all connections.
func (o *Origin) Close() { _ = o.server.Close() }

// ServeHTTP implements http.Handler.
func (o *Origin) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	id, text, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	size, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	if _, err := io.Copy(counter{o.counter(id)}, r.Body); err != nil {
		return
	}
	if r.Header.Get("Content-Type") == grpcType {
		w.Header().Set("Content-Type", grpcType)
		w.Header().Set("Trailer", "Grpc-Status")
		_ = http.NewResponseController(w).Flush() // the client notices a failure
		w.Header().Set("Grpc-Status", "0")
	} else {
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Content-Length", text)
	}
	_, _ = io.Copy(w, &messages{left: size}) // the client notices a failure
}

// counter returns the number of request body bytes that have arrived for an ID.
func (o *Origin) counter(id string) *atomic.Int64 {
	n, _ := o.received.LoadOrStore(id, new(atomic.Int64))
	return n.(*atomic.Int64)
}

// counter counts and discards bytes.
type counter struct{ n *atomic.Int64 }

func (c counter) Write(p []byte) (int, error) {
	c.n.Add(int64(len(p)))
	return len(p), nil
}

// messages is a body that is valid as a gRPC stream if its size is a multiple of messageSize.
type messages struct {
	left   int64
	offset int // in the current message
}

var message = func() []byte {
	b := make([]byte, messageSize)
	binary.BigEndian.PutUint32(b[1:], messageSize-grpcPrefix)
	return b
}()

func (m *messages) Read(p []byte) (int, error) {
	if m.left == 0 {
		return 0, io.EOF
	}
	n := copy(p[:min(int64(len(p)), m.left)], message[m.offset:])
	m.left, m.offset = m.left-int64(n), (m.offset+n)%messageSize
	return n, nil
}
