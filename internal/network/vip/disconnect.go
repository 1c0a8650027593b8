package vip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
)

// How long resetting connections may delay the removal of an address: normally, and when yielding to another node.
const (
	disconnectTimeout = time.Second
	yieldTimeout      = 100 * time.Millisecond
)

const stateListen = 10 // TCP_LISTEN

// connection is a local TCP socket.
type connection struct {
	family uint8
	id     netlink.SocketID
}

func connectionsTo(ip netip.Addr) (found []connection, err error) {
	families := []uint8{syscall.AF_INET6}
	if ip.Is4() {
		families = append(families, syscall.AF_INET) // dual-stack listeners accept IPv4 connections too
	}
	for _, family := range families {
		all, err := netlink.SocketDiagTCP(family)
		if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
			return nil, fmt.Errorf("list connections: %w", err)
		}
		for _, s := range all {
			if local, _ := netip.AddrFromSlice(s.ID.Source); local.Unmap() == ip && s.State != stateListen {
				found = append(found, connection{family, s.ID})
			}
		}
	}
	return found, nil
}

func (c connection) client() client {
	addr, _ := netip.AddrFromSlice(c.id.Destination)
	return client{netip.AddrPortFrom(addr.Unmap(), c.id.DestinationPort), c.id.SourcePort}
}

// disconnect resets the TCP connections to a local address before it is removed. Their clients would otherwise notice
// only when they next send. It does nothing if the kernel lacks INET_DIAG_DESTROY.
func disconnect(ip netip.Addr, limit time.Duration) error {
	end := time.Now().Add(limit)
	all, err := connectionsTo(ip)
	if err != nil {
		return err
	}
	for _, c := range all {
		r := nl.NewNetlinkRequest(nl.SOCK_DESTROY, syscall.NLM_F_ACK)
		r.AddData(&destroyRequest{c.family, c.id})
		_, err := r.Execute(syscall.NETLINK_INET_DIAG, 0)
		switch {
		case errors.Is(err, syscall.EOPNOTSUPP) || time.Now().After(end):
			return nil
		case err != nil && !errors.Is(err, syscall.ENOENT):
			return fmt.Errorf("reset a connection: %w", err)
		}
	}
	return nil
}

// destroyRequest is the kernel's struct inet_diag_req_v2, as an nl.NetlinkRequestData.
type destroyRequest struct {
	family uint8
	id     netlink.SocketID
}

func (r *destroyRequest) Len() int { return 56 }

func (r *destroyRequest) Serialize() []byte {
	b := make([]byte, r.Len())
	b[0], b[1] = r.family, syscall.IPPROTO_TCP
	binary.NativeEndian.PutUint32(b[4:], ^uint32(0)) // all states
	binary.BigEndian.PutUint16(b[8:], r.id.SourcePort)
	binary.BigEndian.PutUint16(b[10:], r.id.DestinationPort)
	from, to := r.id.Source, r.id.Destination
	if r.family == syscall.AF_INET {
		from, to = from.To4(), to.To4()
	}
	copy(b[12:28], from)
	copy(b[28:44], to)
	binary.NativeEndian.PutUint32(b[44:], r.id.Interface)
	binary.NativeEndian.PutUint32(b[48:], r.id.Cookie[0])
	binary.NativeEndian.PutUint32(b[52:], r.id.Cookie[1])
	return b
}
