package l4

import (
	"net/netip"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/upstream"
)

// maxFreeSockets is how many closed flowSockets a loop keeps for reuse; the rest is garbage collected.
const maxFreeSockets = 1024

// udpUpstreamSocket is a UDP socket to a backend.
type udpUpstreamSocket struct {
	eventloop.UDPConn
	local netip.AddrPort // local address; invalid if it is that of a client, whose datagrams are not weir's own
	watch sourceWatch
}

// dial opens the socket. anyPort: the server answers from a port of its choice.
func (w *udpUpstreamSocket) dial(k *worker, addr netip.AddrPort, from eventloop.Origin, anyPort bool, r eventloop.Receiver, l eventloop.SendErrorHandler) error {
	var err error
	if anyPort {
		err = w.DialHost(k.batcher, addr.Addr(), from, r, l)
	} else {
		err = w.Dial(k.batcher, addr, from, r, l)
	}
	if err != nil {
		return err
	}
	w.remember(k, from.Client)
	return nil
}

// remember notes the address of a new socket. client is that of the flow, if there is one.
func (w *udpUpstreamSocket) remember(k *worker, client netip.AddrPort) {
	if w.local = w.Addr(); w.local.Addr() == client.Addr() && !k.server.localSockets.isHost(client.Addr()) {
		w.local = netip.AddrPort{}
		return
	}
	k.server.localSockets.add(w.local)
}

// closeSocket closes the socket.
func (w *udpUpstreamSocket) closeSocket(k *worker) {
	if w.local.IsValid() {
		k.server.localSockets.remove(w.local)
	}
	w.Close()
}

// send sends a client's datagram to the backend, after a PROXY header if the pool's options say so. They may change
// while the socket is open.
func (w *udpUpstreamSocket) send(k *worker, pool *upstream.Pool, key flow.Key, p []byte) {
	if pool.Options().ProxyProtocol != 0 {
		k.datagramBuf = append(peek.AppendProxyV2Datagram(k.datagramBuf[:0], key.Client, key.Local), p...)
		p = k.datagramBuf
	}
	w.Send(p)
}

// newUDPSocket returns an unopened flowSocket.
func (k *worker) newUDPSocket() *flowSocket {
	n := len(k.freeSockets)
	if n == 0 {
		return new(flowSocket)
	}
	w := k.freeSockets[n-1]
	k.freeSockets = k.freeSockets[:n-1]
	return w
}

// recycleUDPSocket keeps a closed flowSocket for reuse.
func (k *worker) recycleUDPSocket(w *flowSocket) {
	w.forwarder, w.flow = nil, nil
	w.quarantined, w.unnamed = false, false
	w.watch = sourceWatch{}
	w.serverPort = anyServerPort
	if len(k.freeSockets) < maxFreeSockets {
		k.freeSockets = append(k.freeSockets, w)
	}
}
