package nat

import (
	"bytes"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// Package nftables 0.3.0 sends the direction of a ct expression as four bytes instead of one. The kernel accepts that,
// but logs a warning for each rule. The library's only hook for outgoing messages is its test dialer.

// dialForRules returns a connection that corrects the direction, and its socket, which the caller must close.
func dialForRules() (*nftables.Conn, *netlink.Conn, error) {
	socket, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	if err != nil {
		return nil, nil, err
	}
	if err := enlargeBuffers(socket); err != nil {
		_ = socket.Close()
		return nil, nil, err
	}
	exchange := func(requests []netlink.Message) ([]netlink.Message, error) {
		if requests == nil {
			responses, err := socket.Receive()
			for i := range responses { // the caller must neither wait for more parts, nor compare the port with its own
				responses[i].Header.Flags &^= netlink.Multi
				responses[i].Header.PID = 0
			}
			return responses, err
		}
		for _, m := range requests {
			if m.Header.Type == unix.NFNL_SUBSYS_NFTABLES<<8|unix.NFT_MSG_NEWRULE {
				shortenDirection(m.Data)
			}
		}
		_, err := socket.SendMessages(requests)
		return nil, err
	}
	return &nftables.Conn{TestDial: exchange}, socket, nil
}

// shortenDirection corrects a rule that loads the original destination port. Padding keeps the size of the rule.
func shortenDirection(rule []byte) {
	const dataHeaderSize, registerSize = 4, 8 // before and after the key
	key := appendAttribute(nil, unix.NFTA_CT_KEY, binaryutil.BigEndian.PutUint32(uint32(expr.CtKeyPROTODST)))
	name := appendAttribute(nil, unix.NFTA_EXPR_NAME, []byte("ct\x00"))
	for _, after := range bytes.Split(rule, name)[1:] {
		if rest, found := bytes.CutPrefix(after[min(dataHeaderSize, len(after)):], key); found {
			copy(rest[registerSize:], appendAttribute(nil, unix.NFTA_CT_DIRECTION, []byte{0}))
		}
	}
}
