package http2

// goAwayState is the progress of a graceful shutdown by this side.
type goAwayState uint8

const (
	goAwayNone      goAwayState = iota
	goAwayAnnounced             // the first GOAWAY was sent
	goAwayFinal                 // the GOAWAY with the last stream was sent
)

// goAwayPing is the payload of the PING after the first GOAWAY: its acknowledgment shows that the peer has seen the
// GOAWAY.
var goAwayPing = [8]byte{'w', 'e', 'i', 'r', 'b', 'y', 'e', 0}

// StartGoAway begins a graceful shutdown: requests in flight are still served. When the peer has acknowledged it, or by
// FinishGoAway, the last stream is announced (RFC 9113 section 6.8).
func (c *Conn) StartGoAway() {
	if c.goAway == goAwayNone && c.err == nil {
		c.goAway = goAwayAnnounced
		c.Out = appendGoAway(c.Out, maxStreamID, NoError, "")
		c.Out = appendPing(c.Out, 0, goAwayPing[:])
	}
}

// FinishGoAway announces the last stream that is processed; later ones are refused.
func (c *Conn) FinishGoAway() {
	if c.goAway != goAwayFinal && c.err == nil {
		c.goAway = goAwayFinal
		c.Out = appendGoAway(c.Out, c.lastPeerStream(), NoError, "")
	}
}

// GoingAway reports whether StartGoAway was called and the last stream is not announced yet.
func (c *Conn) GoingAway() bool { return c.goAway == goAwayAnnounced }

// Done reports whether the connection can be closed.
func (c *Conn) Done() bool {
	return c.err != nil || (len(c.streams) == 0 && (c.goAway == goAwayFinal || c.peerGoAway))
}
