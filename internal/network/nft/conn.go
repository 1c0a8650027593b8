package nft

import (
	"errors"
	"sync"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
)

// bufferSize must hold a whole transaction, and the acknowledgments of all its messages.
const bufferSize = 16 << 20

// Conn changes tables through one netlink socket, because closing a socket after a transaction takes tens of
// milliseconds. The zero value is ready, and safe for concurrent use.
type Conn struct {
	mu   sync.Mutex
	conn *nftables.Conn // nil if not open
}

// Use calls f with the socket. After an error, it discards the socket, which may have unread responses.
func (c *Conn) Use(f func(*nftables.Conn) error) (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conn == nil {
		if c.conn, err = nftables.New(nftables.AsLasting(), nftables.WithSockOptions(c.setSocket)); err != nil {
			return err
		}
	}
	if err = f(c.conn); err != nil {
		_ = c.conn.CloseLasting()
		c.conn = nil
	}
	return err
}

func (c *Conn) setSocket(socket *netlink.Conn) error {
	return errors.Join(socket.SetWriteBuffer(bufferSize), socket.SetReadBuffer(bufferSize))
}

// Close closes the socket. The next call of Use opens another.
func (c *Conn) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conn != nil {
		_ = c.conn.CloseLasting()
		c.conn = nil
	}
}
