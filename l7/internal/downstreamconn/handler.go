package downstreamconn

import (
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
)

// Handler serves the requests of an entrypoint. It is called on the loop of the connection.
type Handler interface {
	// Settings returns the current settings.
	Settings() *Settings
	// NewRequest is called when the first byte of a request has come. The head will be parsed into the one returned.
	NewRequest(c *Conn, now time.Time) (Request, *head.Head)
	// Refused logs a connection that ends without a request.
	Refused(c *Conn, reason accesslog.Reason, err error)
	// Broken counts and logs a connection that has broken HTTP/2.
	Broken(s *H2Conn, detail string)
	// Throttled logs that the requests of a connection are postponed, because the client has cancelled too many.
	Throttled(s *H2Conn)
}

// Request is a request in progress, with its response. It ends by Conn.Done or Conn.Close.
type Request interface {
	// Parser returns the parser of the head. It belongs to the request, so that idle connections are small.
	Parser() *http1.Parser
	// Start is called when the head is complete; now is when that was.
	Start(now time.Time)
	// Refuse answers a malformed request.
	Refuse(err error)
	// HeadTimedOut answers a request whose head has not come in time.
	HeadTimedOut()
	// ClientReady is called when the client has sent something, or can take something.
	ClientReady()
	// BuffersBody reports whether the request body is being read into memory.
	BuffersBody() bool
	// Tick checks the timeouts.
	Tick()
	// Abort ends the request together with its connection.
	Abort(by accesslog.Side, reason accesslog.Reason)
	// StreamReset ends the request because its HTTP/2 stream was reset. err is the client's error, nil if there is none.
	StreamReset(by accesslog.Side, reason accesslog.Reason, err error)
	// Recycle is called when the request has ended and nobody uses it any more.
	Recycle()
}

// Settings are the options of an entrypoint that concern its connections. They never change.
type Settings struct {
	Limits            http1.Limits
	Underscores       http1.Underscores
	TargetHost        bool
	Backslashes       bool
	MaxStreams        int // 0 = http2.DefaultStreams
	ResetRate         int // see http2.Options
	FrameRate         int // see http2.Options
	MaxWindow         int // see http2.Options
	HandshakeTimeout  time.Duration
	ReadTimeout       time.Duration
	SendTimeout       time.Duration // 0 = no limit
	KeepAliveTimeout  time.Duration
	KeepAliveRequests int           // 0 = no limit
	KeepAliveTime     time.Duration // 0 = no limit
	MaxAge            time.Duration // 0 = no limit
	Tick              time.Duration // between two checks of the timeouts
}

// Entrypoint is what the connections of an entrypoint share.
type Entrypoint struct {
	Handler
	renewals atomic.Uint32 // calls of StartRenewal
	counters []h2Counters  // by loop
}

// NewEntrypoint returns an entrypoint whose requests h serves.
func NewEntrypoint(h Handler, loops int) *Entrypoint {
	return &Entrypoint{Handler: h, counters: make([]h2Counters, loops)}
}
