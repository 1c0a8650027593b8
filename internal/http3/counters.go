package http3

import (
	"errors"
	"maps"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
)

// GoAway is why weir tells a client to connect anew, in the words of HTTP/2's metrics.
type GoAway string

// The reasons. Others begin with h3- and name an error of the client.
const (
	Shutdown         GoAway = "shutdown"
	EntrypointClosed GoAway = "entrypoint"

	goAwayCertificate GoAway = "certificate"
	goAwayAge         GoAway = "age"
	goAwayMemory      GoAway = "memory"
)

// violation returns how a client has broken HTTP/3, by the error that has ended its connection; empty = it has not.
func violation(cause error) GoAway {
	var end *quic.ApplicationError
	if !errors.As(cause, &end) || end.Remote || end.ErrorCode == quic.ApplicationErrorCode(http3.ErrCodeNoError) {
		return ""
	}
	return GoAway(strings.ReplaceAll(strings.ToLower(http3.ErrCode(end.ErrorCode).String()), "_", "-"))
}

// Counters count the HTTP/3 connections of an entrypoint.
type Counters struct {
	opened, ended            atomic.Int64
	requests, requestsOver   atomic.Int64
	failed                   atomic.Int64 // handshakes
	received, sent           atomic.Int64 // bytes
	packetsSent, packetsLost atomic.Int64
	mutex                    sync.Mutex
	goAways                  map[GoAway]int64
}

// Stats are the values of Counters.
type Stats struct {
	Connections, Active      int64 // after their handshake
	Requests, ActiveRequests int64
	FailedHandshakes         int64
	BytesIn, BytesOut        int64 // of UDP datagrams, with all that QUIC adds and repeats
	PacketsSent, PacketsLost int64
	GoAways                  map[GoAway]int64 // connections that weir has told to end
}

// Stats may be called from any goroutine.
func (n *Counters) Stats() Stats {
	over, requestsOver := n.ended.Load(), n.requestsOver.Load() // first, so that the difference is never negative
	s := Stats{
		Connections: n.opened.Load(), Requests: n.requests.Load(), FailedHandshakes: n.failed.Load(),
		BytesIn: n.received.Load(), BytesOut: n.sent.Load(), PacketsSent: n.packetsSent.Load(), PacketsLost: n.packetsLost.Load(),
	}
	s.Active, s.ActiveRequests = s.Connections-over, s.Requests-requestsOver
	n.mutex.Lock()
	defer n.mutex.Unlock()
	s.GoAways = maps.Clone(n.goAways)
	return s
}

func (n *Counters) goAway(why GoAway) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.goAways == nil {
		n.goAways = make(map[GoAway]int64)
	}
	n.goAways[why]++
}

// Sync counts the traffic of open connections since the last call. Each end does so, too.
func (l *listener) Sync() { l.each((*conn).countTraffic) }

// countTraffic is called with the listener's mutex.
func (c *conn) countTraffic() {
	n, now, last := c.listener.options.Counters, c.quic.ConnectionStats(), &c.counted
	n.received.Add(int64(now.BytesReceived - last.BytesReceived))
	n.sent.Add(int64(now.BytesSent - last.BytesSent))
	n.packetsSent.Add(int64(now.PacketsSent - last.PacketsSent))
	now.PacketsLost = max(now.PacketsLost, last.PacketsLost) // it sinks when a packet arrives that was given up
	n.packetsLost.Add(int64(now.PacketsLost - last.PacketsLost))
	*last = now
}
