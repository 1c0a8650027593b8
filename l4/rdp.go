package l4

import (
	"errors"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/upstream"
)

// A server of RDP chooses among the ways to secure the connection that the client has, before weir knows which server that is. So weir tells
// the client what a server of the entrypoint has chosen last, and asks one for the first client. If the server that the client gets chooses
// another way, the client has to connect anew.

// answerRDP returns the answer to a connection request, and keeps both for the server. There is no room for a field of their own.
func (c *downstreamConn) answerRDP(message []byte) (response string) {
	request, _, _ := peek.ParseRDPRequest(message)
	last := c.settings.entrypoint.rdp.Load()
	choice := request.Choose(peek.RDPChoice{Protocol: byte(last), Flags: byte(last >> 8)})
	c.watched = int64(request.Protocols) | int64(request.Flags)<<32 | int64(choice.Protocol)<<40
	return string(choice.Message())
}

// requestedRDP returns the client's request and the protocol that it was told.
func (c *downstreamConn) requestedRDP() (r peek.RDPRequest, told byte) {
	return peek.RDPRequest{Protocols: uint32(c.watched), Flags: byte(c.watched >> 32)}, byte(c.watched >> 40)
}

// agreesRDP reports whether a server has chosen what the client was told. If not, another server may.
func (c *downstreamConn) agreesRDP(answer []byte) bool {
	choice, _ := peek.ParseRDPChoice(answer)
	request, told := c.requestedRDP()
	last := c.settings.entrypoint.rdp.Load()
	next := request.Learn(peek.RDPChoice{Protocol: byte(last), Flags: byte(last >> 8)}, choice)
	c.settings.entrypoint.rdp.Store(uint32(next.Protocol) | uint32(next.Flags)<<8)
	if choice.Protocol == told {
		return true
	}
	c.tlsRefused = true // no fault of the server's
	c.tryAnother(accesslog.ConnectFailed, errRDPSelection, time.Now())
	return false
}

// rdpQuestion asks a server what it chooses, while a client waits.
type rdpQuestion struct {
	server eventloop.Conn
	timer  eventloop.Timer
	worker *worker
	pool   *upstream.Pool
	client *downstreamConn
	since  time.Time // start of the client's connection, whose object may be used for another one meanwhile
}

const rdpQuestionTimeout = 3 * time.Second

// waitsForRDP reports whether the client waits for the answer to a question, and asks it if nobody has.
func (c *downstreamConn) waitsForRDP() bool {
	if c.settings.entrypoint.rdp.Load() != 0 || c.upgradeStep != 0 {
		return c.upgradeStep != 0
	}
	for _, r := range c.settings.table.routes {
		if r.TLS == NoTLS || !canMatch(r.Rule, c.source().Addr()) {
			continue
		}
		for _, pool := range upstream.Pools(*r.Service.chooser.Load()) {
			for _, b := range pool.Backends() {
				if b.Health() == upstream.Down {
					continue
				}
				q := &rdpQuestion{worker: c.worker, pool: pool, client: c, since: c.start}
				if q.server.Dial(c.worker.loop, b.Addr(), q) != nil {
					continue
				}
				c.worker.loop.Arm(&q.timer, rdpQuestionTimeout, q)
				c.upgradeStep = 1
				return true
			}
		}
	}
	return false
}

// waits reports whether the client is still there.
func (q *rdpQuestion) waits() bool { return q.client.phase == sniffing && q.client.start == q.since }

// Connected asks the question.
func (q *rdpQuestion) Connected(_ *eventloop.Conn, err error) {
	if err != nil || !q.waits() {
		q.end(peek.RDPChoice{})
		return
	}
	q.server.SetHandler(q)
	if version := q.pool.Options().ProxyProtocol; version != 0 {
		var room [peek.MaxProxyHeader]byte
		q.server.Cork(appendProxy(room[:0], version, q.client.source(), q.client.destinationAddr()))
	}
	if q.server.Write(peek.RDPAnything.Message()) != nil {
		q.end(peek.RDPChoice{})
	}
}

// Ready reads the answer.
func (q *rdpQuestion) Ready(*eventloop.Conn) {
	for {
		choice, err := peek.ParseRDPChoice(q.server.Peeked())
		if errors.Is(err, peek.ErrShort) {
			if err = q.server.Fill(peekLimit); err == nil {
				continue
			}
			if err == eventloop.ErrAgain {
				return
			}
		}
		q.end(choice)
		return
	}
}

// Expired gives up.
func (q *rdpQuestion) Expired(*eventloop.Timer) { q.end(peek.RDPChoice{}) }

// end answers the client, with the zero value as if the server had chosen the best way.
func (q *rdpQuestion) end(choice peek.RDPChoice) {
	q.worker.loop.Disarm(&q.timer)
	q.server.Reset()
	if !q.waits() {
		return
	}
	c := q.client
	if choice.Protocol == 0 {
		choice = peek.RDPAnything.Choose(choice)
	}
	c.settings.entrypoint.rdp.CompareAndSwap(0, uint32(choice.Protocol)|uint32(choice.Flags)<<8)
	c.upgradeStep = 0
	c.sniff()
}
