package nft

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// sendBuffer is large enough for the tables of many services, because a transaction is sent in a single write.
const sendBuffer = 64 << 20

// Host is the connection to the kernel that any number of tables share. The zero value is ready. It opens its sockets in
// the network namespace of the first call that needs them. A Host and its tables are safe for concurrent use.
type Host struct {
	Log *slog.Logger // reports restored tables; may be nil
	// OldKernel makes the kernel refuse owned tables, like Linux before 5.12. It is for tests.
	OldKernel bool

	bulkQueue sync.Mutex // see Table.lock

	mu      sync.Mutex
	conn    *nftables.Conn // nil if closed
	socket  *netlink.Conn  // of conn; it owns the backups, so it stays open after errors
	canOwn  bool
	monitor *netlink.Conn   // nil until a table can be lost
	loaded  map[*Table]bool // the tables to restore
}

// Read calls f, which must not change anything, and must not call the Host or its tables.
func (h *Host) Read(f func(*nftables.Conn) error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.open(); err != nil {
		return err
	}
	err := f(h.conn)
	_ = drain(h.socket) // the rest of a failed read
	return err
}

// HasElement reports whether a set has a key. Its cost does not depend on the size of the set.
func (h *Host) HasElement(t *nftables.Table, set string, key []byte) (bool, error) {
	for _, kind := range []uint16{
		unix.NFTA_DATA_VALUE, unix.NFTA_SET_ELEM_KEY | netlink.Nested, unix.NFTA_LIST_ELEM | netlink.Nested,
	} {
		key = attribute(kind, key)
	}
	request := netlink.Message{
		Header: netlink.Header{Type: messageType(unix.NFT_MSG_GETSETELEM), Flags: netlink.Request},
		Data: slices.Concat([]byte{byte(t.Family), 0, 0, 0},
			attribute(unix.NFTA_SET_ELEM_LIST_TABLE, []byte(t.Name+"\x00")),
			attribute(unix.NFTA_SET_ELEM_LIST_SET, []byte(set+"\x00")),
			attribute(unix.NFTA_SET_ELEM_LIST_ELEMENTS|netlink.Nested, key)),
	}
	err := h.Read(func(*nftables.Conn) error {
		if _, err := h.socket.Send(request); err != nil {
			return err
		}
		return drain(h.socket) // the kernel has responded when the write returns
	})
	if errors.Is(err, unix.ENOENT) {
		return false, nil
	}
	return err == nil, err
}

// Close releases all tables, and closes the sockets. A later call opens them again.
func (h *Host) Close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	_ = h.release(newTransaction(), slices.Collect(maps.Keys(h.loaded))...) // closing the socket also deletes the owned tables
	h.unwatch()
	if h.conn != nil {
		_ = h.conn.CloseLasting()
		h.conn = nil
	}
}

// open opens the socket if necessary, and tests whether the kernel has owned tables.
func (h *Host) open() error {
	if h.conn != nil {
		return nil
	}
	conn, err := nftables.New(nftables.AsLasting(), nftables.WithSockOptions(func(socket *netlink.Conn) error {
		h.socket = socket
		_ = socket.SetOption(netlink.CapAcknowledge, true) // otherwise an error quotes its request
		return socket.SetWriteBuffer(sendBuffer)
	}))
	if err != nil {
		return err
	}
	trial := &nftables.Table{Name: fmt.Sprintf("weir_trial_%08x", rand.Uint32()), Family: nftables.TableFamilyINet}
	tx := newTransaction()
	tx.flags[trial.Name] = ownerFlag
	if h.OldKernel {
		tx.flags[trial.Name] = 1 << 20
	}
	tx.deleteTable(trial)
	err = h.commit(tx)
	if err != nil && !errors.Is(err, unix.EINVAL) && !errors.Is(err, unix.EOPNOTSUPP) {
		_ = conn.CloseLasting()
		return err
	}
	h.conn = conn
	h.canOwn = err == nil
	h.loaded = make(map[*Table]bool)
	return nil
}

// commit sends a transaction. The kernel has applied all of it, or nothing, when the write returns.
func (h *Host) commit(tx *transaction) error {
	if tx.elements >= manyElements {
		unmute := muteMonitors()
		defer unmute()
	}
	return h.send(tx)
}

// send is commit without muting.
func (h *Host) send(tx *transaction) error {
	messages, err := tx.messages()
	if err != nil || len(messages) == 0 {
		return err
	}
	_ = drain(h.socket) // the rest of a failed read
	if _, err := h.socket.SendMessages(messages); err != nil {
		return err
	}
	return drain(h.socket)
}

// drain discards the unread responses, and returns the first error among them.
func drain(socket *netlink.Conn) (first error) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	var overflow error
	err = raw.Control(func(fd uintptr) {
		var b [unix.NLMSG_HDRLEN + 4]byte // a header and an error number
		for {
			n, err := unix.Read(int(fd), b[:]) // does not block
			switch {
			case errors.Is(err, unix.ENOBUFS): // too many errors
				overflow = err
			case err != nil:
				return
			case first == nil && n == len(b) && binary.NativeEndian.Uint16(b[4:]) == unix.NLMSG_ERROR:
				if code := int32(binary.NativeEndian.Uint32(b[unix.NLMSG_HDRLEN:])); code != 0 {
					first = syscall.Errno(-code)
				}
			}
		}
	})
	return cmp.Or(first, overflow, err)
}
