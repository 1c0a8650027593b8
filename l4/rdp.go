package l4

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/upstream"
)

// An RDP server chooses one of the client's security protocols, but weir must answer before it knows the server. So it
// repeats the last choice of any server of the entrypoint, and asks a server on behalf of the first client. If the
// client's own server chooses differently, the client has to reconnect.

// rdpLastChoice is the last choice of an entrypoint's servers. It is safe for concurrent use.
type rdpLastChoice struct{ packed atomic.Uint32 }

func packRDPChoice(c peek.RDPChoice) uint32 { return uint32(c.Protocol) | uint32(c.Flags)<<8 }

func (l *rdpLastChoice) known() bool               { return l.packed.Load() != 0 }
func (l *rdpLastChoice) set(c peek.RDPChoice)      { l.packed.Store(packRDPChoice(c)) }
func (l *rdpLastChoice) setFirst(c peek.RDPChoice) { l.packed.CompareAndSwap(0, packRDPChoice(c)) }

func (l *rdpLastChoice) get() peek.RDPChoice {
	packed := l.packed.Load()
	return peek.RDPChoice{Protocol: byte(packed), Flags: byte(packed >> 8)}
}

// rdpRequest is the tlsRequest of an RDP client.
type rdpRequest struct {
	offered   peek.RDPRequest
	announced byte // the security protocol in the response to the client
	waiting   bool // an rdpQuestion is in progress
}

func (r *rdpRequest) answer(c *downstreamConn, message []byte, _ string) (response string, ok bool) {
	last := &c.settings.entrypoint.rdp
	if !r.waiting && !last.known() {
		r.waiting = r.startQuestion(c)
	}
	if r.waiting {
		return "", false
	}
	r.offered, _, _ = peek.ParseRDPRequest(message)
	choice := r.offered.Choose(last.get())
	r.announced = choice.Protocol
	return string(choice.Message()), true
}

func (r *rdpRequest) repeat([]byte) []byte { return r.offered.Message() }

func (r *rdpRequest) checkReply(c *downstreamConn, reply []byte) error {
	choice, _ := peek.ParseRDPChoice(reply)
	last := &c.settings.entrypoint.rdp
	last.set(r.offered.Learn(last.get(), choice))
	if choice.Protocol != r.announced {
		return errRDPSelection
	}
	return nil
}

// rdpQuestion asks a server for its preferred security protocol while a client waits.
type rdpQuestion struct {
	server  eventloop.Conn
	timer   eventloop.Timer
	worker  *worker
	pool    *upstream.Pool
	request *rdpRequest
	client  *downstreamConn
	since   time.Time // client.start, to detect that the object has been reused
}

const rdpQuestionTimeout = 3 * time.Second

// startQuestion asks any server that the client could reach. It returns false if there is none.
func (r *rdpRequest) startQuestion(c *downstreamConn) bool {
	for _, route := range c.settings.table.routes {
		if route.TLS == NoTLS || !canMatch(route.Rule, c.source().Addr()) {
			continue
		}
		for _, pool := range upstream.Pools(*route.Service.chooser.Load()) {
			for _, b := range pool.Backends() {
				if b.Health() == upstream.Down {
					continue
				}
				q := &rdpQuestion{worker: c.worker, pool: pool, request: r, client: c, since: c.start}
				if q.server.DialFromOwn(c.worker.loop, pool.Source(b), b.Addr(), q) != nil {
					continue
				}
				c.worker.loop.Arm(&q.timer, rdpQuestionTimeout, q)
				return true
			}
		}
	}
	return false
}

// waits reports whether the client is still connected.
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

// end resumes the client. A zero choice stands for the strongest protocol.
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
	c.settings.entrypoint.rdp.setFirst(choice)
	q.request.waiting = false
	c.sniff()
}
