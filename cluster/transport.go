package cluster

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// maxInbound is how many incoming connections may be open at a time. Further ones are closed at once.
	maxInbound = 64
	// maxUnread bounds the bytes received on all of them without authentication: memberlist reads a whole message
	// before it checks the key.
	maxUnread = 4 * MaxMessage
)

var errUnread = errors.New("too many unauthenticated bytes on all cluster connections together")

// meteredTransport wraps memberlist's transport. It counts traffic, limits the resources that unauthenticated senders
// can use, and sets a deadline on each outgoing connection, which memberlist omits for messages of its user.
type meteredTransport struct {
	memberlist.NodeAwareTransport
	timeout time.Duration
	former  *formerPeers // their traffic is dropped
	packets chan *memberlist.Packet
	streams chan net.Conn
	closing chan struct{} // closed first: incoming packets and connections are dropped from then on
	stop    chan struct{}
	running sync.WaitGroup
	once    sync.Once

	lifelines lifelines

	inbound  atomic.Int64
	unread   atomic.Int64
	rejected atomic.Uint64 // connections closed because of maxInbound
	sent     traffic
	received traffic
}

// traffic counts one direction.
type traffic struct{ packets, packetBytes, streams, streamBytes atomic.Uint64 }

func newMeteredTransport(inner memberlist.NodeAwareTransport, timeout time.Duration, former *formerPeers) *meteredTransport {
	t := &meteredTransport{
		NodeAwareTransport: inner,
		timeout:            timeout,
		former:             former,
		packets:            make(chan *memberlist.Packet),
		streams:            make(chan net.Conn),
		closing:            make(chan struct{}),
		stop:               make(chan struct{}),
	}
	t.running.Go(t.run)
	return t
}

// run forwards incoming packets and connections. It continues while the wrapped transport shuts down, which waits until
// its last packet is taken.
func (t *meteredTransport) run() {
	for {
		select {
		case p := <-t.NodeAwareTransport.PacketCh():
			if t.former.refuses(p.From) {
				continue
			}
			t.received.packets.Add(1)
			t.received.packetBytes.Add(uint64(len(p.Buf)))
			select {
			case t.packets <- p:
			case <-t.closing:
			}
		case conn := <-t.NodeAwareTransport.StreamCh():
			t.accept(conn)
		case <-t.stop:
			return
		}
	}
}

// accept forwards a connection, or closes it if too many are open or it comes from a former peer.
func (t *meteredTransport) accept(conn net.Conn) {
	if t.former.refuses(conn.RemoteAddr()) {
		_ = conn.Close()
		return
	}
	if t.inbound.Load() >= maxInbound {
		t.rejected.Add(1)
		_ = conn.Close()
		return
	}
	t.inbound.Add(1)
	t.received.streams.Add(1)
	counted := &inboundConn{Conn: conn, transport: t}
	select {
	case t.streams <- counted:
	case <-t.closing:
		_ = counted.Close()
	}
}

// PacketCh implements memberlist.Transport.
func (t *meteredTransport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh implements memberlist.Transport.
func (t *meteredTransport) StreamCh() <-chan net.Conn { return t.streams }

// WriteTo implements memberlist.Transport.
func (t *meteredTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, memberlist.Address{Addr: addr})
}

// WriteToAddress implements memberlist.NodeAwareTransport.
func (t *meteredTransport) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	t.sent.packets.Add(1)
	t.sent.packetBytes.Add(uint64(len(b)))
	return t.NodeAwareTransport.WriteToAddress(b, to)
}

// DialTimeout implements memberlist.Transport.
func (t *meteredTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// DialAddressTimeout implements memberlist.NodeAwareTransport.
func (t *meteredTransport) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	conn, err := t.NodeAwareTransport.DialAddressTimeout(to, timeout)
	if err != nil {
		return nil, err
	}
	if err := conn.SetDeadline(time.Now().Add(t.timeout)); err != nil {
		_ = conn.Close()
		return nil, err
	}
	t.sent.streams.Add(1)
	return &outboundConn{Conn: conn, transport: t}, nil
}

// Shutdown implements memberlist.Transport.
func (t *meteredTransport) Shutdown() (err error) {
	t.once.Do(func() {
		close(t.closing)
		t.lifelines.close()
		err = t.NodeAwareTransport.Shutdown()
		close(t.stop)
		t.running.Wait()
	})
	return err
}

// inboundConn is an incoming connection, which may come from anywhere.
type inboundConn struct {
	net.Conn
	transport *meteredTransport
	held      atomic.Int64
	once      sync.Once
}

// Read implements net.Conn.
func (c *inboundConn) Read(b []byte) (int, error) {
	if c.transport.unread.Load() >= maxUnread {
		return 0, errUnread
	}
	n, err := c.Conn.Read(b)
	if n == 1 && b[0] == lifelineMark && c.held.Load() == 0 {
		c.release()
		c.transport.lifelines.serve(c.Conn)
		_ = c.Close()
		return 0, errLifeline
	}
	c.held.Add(int64(n))
	c.transport.unread.Add(int64(n))
	c.transport.received.streamBytes.Add(uint64(n))
	return n, err
}

// Write implements net.Conn.
func (c *inboundConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.transport.sent.streamBytes.Add(uint64(n))
	return n, err
}

// Close implements net.Conn.
func (c *inboundConn) Close() error {
	c.release()
	return c.Conn.Close()
}

// release stops counting the connection toward the limits.
func (c *inboundConn) release() {
	c.once.Do(func() {
		c.transport.unread.Add(-c.held.Load())
		c.transport.inbound.Add(-1)
	})
}

// outboundConn is a connection to another node.
type outboundConn struct {
	net.Conn
	transport *meteredTransport
}

// Read implements net.Conn.
func (c *outboundConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.transport.received.streamBytes.Add(uint64(n))
	return n, err
}

// Write implements net.Conn.
func (c *outboundConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.transport.sent.streamBytes.Add(uint64(n))
	return n, err
}
