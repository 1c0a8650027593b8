package nft

import (
	"errors"
	"sync"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// bufferSize must hold a whole transaction, and the acknowledgments of all its messages.
const bufferSize = 16 << 20

// OwnerFlag is NFT_TABLE_F_OWNER, available since Linux 5.12. Only the socket that has created such a table can change
// it, and the kernel deletes the table when that socket is closed.
const OwnerFlag = 2

// Conn changes tables through one netlink socket, because closing a socket after a transaction takes tens of
// milliseconds. The zero value is ready, and safe for concurrent use.
type Conn struct {
	mu     sync.Mutex
	conn   *nftables.Conn // nil if not open
	socket *netlink.Conn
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
	c.socket = socket
	return errors.Join(socket.SetWriteBuffer(bufferSize), socket.SetReadBuffer(bufferSize))
}

// OwnTable creates a table with OwnerFlag. The table exists until Close, or until Use fails.
func (c *Conn) OwnTable(t *nftables.Table) error {
	return c.Use(func(*nftables.Conn) error { return CreateTable(c.socket, t, OwnerFlag) })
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

// CreateTable creates a table with flags, which package nftables does not send.
func CreateTable(socket *netlink.Conn, t *nftables.Table, flags uint32) error {
	boundary := func(kind netlink.HeaderType) netlink.Message {
		header := netlink.Header{Type: kind, Flags: netlink.Request}
		return netlink.Message{Header: header, Data: []byte{0, 0, 0, unix.NFNL_SUBSYS_NFTABLES}}
	}
	attributes, err := netlink.MarshalAttributes([]netlink.Attribute{
		{Type: unix.NFTA_TABLE_NAME, Data: []byte(t.Name + "\x00")},
		{Type: unix.NFTA_TABLE_FLAGS, Data: binaryutil.BigEndian.PutUint32(flags)},
	})
	if err != nil {
		return err
	}
	create := netlink.Message{
		Header: netlink.Header{
			Type:  unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_NEWTABLE,
			Flags: netlink.Request | netlink.Acknowledge | netlink.Create,
		},
		Data: append([]byte{byte(t.Family), 0, 0, 0}, attributes...),
	}
	messages := []netlink.Message{boundary(unix.NFNL_MSG_BATCH_BEGIN), create, boundary(unix.NFNL_MSG_BATCH_END)}
	if _, err := socket.SendMessages(messages); err != nil {
		return err
	}
	_, err = socket.Receive()
	return err
}
