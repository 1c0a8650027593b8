package l4

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
)

// On an entrypoint with a StartTLS protocol, weir first plays the server, until the client begins TLS. Then the name in the ClientHello
// decides the route, and weir plays the client towards the server, until that expects a ClientHello, too.

// greet says what a server says first.
func (c *downstreamConn) greet() {
	if greeting := c.settings.StartTLS.Greeting(); greeting != "" {
		_ = c.client.Write([]byte(greeting)) // a failure shows when the answer is read
	}
}

// answerCommands answers the client until it begins TLS. It returns true if the connection has ended.
func (c *downstreamConn) answerCommands() (done bool) {
	for held := c.client.Peeked(); len(held) > 0; held = c.client.Peeked() {
		response, n, begins, err := c.settings.StartTLS.Answer(held)
		switch err {
		case peek.ErrShort:
			return false
		case peek.ErrPlain, peek.ErrQuit:
			_ = c.client.Write([]byte(response)) // best effort; the connection is closed anyway
			if err == peek.ErrQuit {
				c.end(accesslog.Client, accesslog.Done)
			} else {
				c.fail(accesslog.Weir, accesslog.NoRoute, errNoStartTLS)
			}
			return true
		}
		// What follows a request for TLS may have been added by an attacker on the network (CVE-2011-0411). Clients of MySQL do not wait for a
		// response, so theirs is the ClientHello.
		if err != nil || begins && len(held) > n && c.settings.StartTLS != peek.MySQL {
			c.fail(accesslog.Client, accesslog.MalformedHello, err)
			return true
		}
		if begins && c.settings.StartTLS == peek.MySQL {
			// The server needs the client's capabilities and character set, too. There is no room for a field of their own.
			c.watched = int64(binary.LittleEndian.Uint32(held[4:])) | int64(held[12])<<32
		}
		if begins && c.settings.StartTLS == peek.RDP {
			if c.waitsForRDP() {
				return false
			}
			response = c.answerRDP(held)
		}
		if c.settings.StartTLS == peek.XMPP {
			if domain := peek.StreamDomain(held); domain != nil {
				d := c.ownDetails()
				d.serverName = append(d.serverName[:0], domain...) // unless there is a name in TLS
			}
		}
		c.client.Consume(n)
		if response != "" && c.client.Write([]byte(response)) != nil {
			c.end(accesslog.Client, accesslog.ClientAbort)
			return true
		}
		if c.encryptionAnswered = begins; begins {
			return false
		}
	}
	return false
}

// askServer begins the way to TLS on a new connection to a backend. If weir has terminated the client's TLS and the backend is to get
// plaintext, that is only to read its greeting, because the client had one.
func (c *downstreamConn) askServer() {
	c.phase, c.upgradeStep = negotiating, 0
	c.server.SetHandler(c)
	c.server.Uncork() // a server that speaks first waits for the PROXY header
	c.continueAsking()
}

// continueAsking is called when the backend has replied. Two steps of upgradeStep are one of the protocol: to send and to read.
func (c *downstreamConn) continueAsking() {
	steps := c.settings.StartTLS.Steps()
	if c.tls == accesslog.Terminated && c.Pool.Options().TLS == nil {
		if c.settings.StartTLS.Greeting() == "" {
			steps = nil
		} else {
			steps = steps[:1]
		}
	}
	for int(c.upgradeStep/2) < len(steps) {
		step := &steps[c.upgradeStep/2]
		switch {
		case c.upgradeStep%2 == 1:
			if step.Reply != nil && !c.readReply(step.Reply) {
				return
			}
		case step.Send != "":
			request := bytes.ReplaceAll([]byte(step.Send), []byte(peek.ServerNameHere), c.serverName())
			if c.settings.StartTLS == peek.RDP {
				asked, _ := c.requestedRDP()
				request = asked.Message()
			}
			if c.settings.StartTLS == peek.MySQL {
				binary.LittleEndian.PutUint32(request[4:], uint32(c.watched))
				binary.LittleEndian.PutUint32(request[8:], mysqlMaxPacket)
				request[12] = byte(c.watched >> 32)
			}
			if err := c.server.Write(request); err != nil {
				c.connectFailed(accesslog.ConnectFailed, err)
				return
			}
		}
		c.upgradeStep++
	}
	c.watched = 0
	if c.settings.StartTLS == peek.MySQL {
		c.startRelay() // the TLS is the client's
		return
	}
	c.secureServer()
}

// readReply reads a reply of the backend. It returns false if that is not complete, or refuses TLS: then another backend is tried.
func (c *downstreamConn) readReply(check func([]byte) error) bool {
	for {
		held := c.server.Peeked()
		err := check(held)
		if err == nil {
			if c.settings.StartTLS == peek.RDP && !c.agreesRDP(held) {
				return false
			}
			c.server.Consume(len(held))
			return true
		}
		if errors.Is(err, peek.ErrShort) {
			err = c.server.Fill(peekLimit)
		}
		switch err {
		case nil:
		case eventloop.ErrAgain:
			return false
		default:
			c.connectFailed(accesslog.ConnectFailed, err)
			return false
		}
	}
}
