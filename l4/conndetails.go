package l4

import (
	"net/netip"

	"github.com/weirlb/weir/internal/dnswire"
	"github.com/weirlb/weir/internal/network/offload"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// details holds what only some connections have, such as a PROXY header, a ClientHello or an error. It is separate to
// keep idle connections small, and is reused.
type details struct {
	peer        netip.AddrPort // address of the socket, if the client's is in a PROXY header
	destination netip.AddrPort // address the client connected to; invalid = see destinationAddr
	serverName  []byte         // server name (SNI)
	alpn        []byte         // ALPN protocol that was negotiated, or the first one offered

	err       error            // the latest error, for the access log
	errReason accesslog.Reason // the reason that err explains
	declined  bool             // another process did not take the connection; see ConnSender

	negotiation negotiation      // with the current backend; nil if there is none
	startTLS    *startTLSSession // set when the client asks for STARTTLS
	unrouted    *unroutedTLS     // set while weir terminates TLS in order to read PostgreSQL's startup message
	refusal     pendingRefusal   // set in the phase refusing

	hop hop // the connection to the backend, if that is an entrypoint of this process; otherwise zero

	offloaded   *offload.Conn // set while the kernel moves the bytes
	offloadWait offloadWait
	protection  protection

	dns dnswire.Stream // see recursionFilter

	usage usage // see CloseIdle

	nested []*Service // see nestedServices
}

// setCause records the error behind a reason. The access log shows it if the connection ends for that reason.
func (c *downstreamConn) setCause(reason accesslog.Reason, err error) {
	if err != nil || c.details != nil {
		d := c.ownDetails()
		d.errReason, d.err = reason, err
	}
}

// ownDetails returns the connection's details for writing. It creates them on first use.
func (c *downstreamConn) ownDetails() *details {
	if c.details == nil {
		c.details = c.worker.newDetails()
	}
	return c.details
}

// newDetails returns empty details.
func (w *worker) newDetails() *details {
	n := len(w.freeDetails)
	if n == 0 {
		return new(details)
	}
	d := w.freeDetails[n-1]
	w.freeDetails = w.freeDetails[:n-1]
	return d
}

// recycleDetails keeps d with its memory for another connection.
func (w *worker) recycleDetails(d *details) {
	w.loop.Disarm(&d.offloadWait.timer)
	w.loop.Disarm(&d.protection.timer)
	d.protection.exposure.End()
	*d = details{serverName: d.serverName[:0], alpn: d.alpn[:0]}
	if len(w.freeDetails) < maxFreeConns {
		w.freeDetails = append(w.freeDetails, d)
	}
}

// peer returns the address of the socket's other end, which differs from source after a PROXY header.
func (c *downstreamConn) peer() netip.AddrPort {
	if c.details != nil && c.details.peer.IsValid() {
		return c.details.peer
	}
	return c.source()
}

// serverName returns the client's SNI. It is valid until the connection ends.
func (c *downstreamConn) serverName() []byte {
	if c.details == nil {
		return nil
	}
	return c.details.serverName
}

// alpn returns the ALPN protocol that was negotiated, or the first one offered.
func (c *downstreamConn) alpn() []byte {
	if c.details == nil {
		return nil
	}
	return c.details.alpn
}

// destinationAddr returns the address the client connected to. If the listener accepts on all addresses, it asks the
// kernel, which requires the client's socket to be open.
func (c *downstreamConn) destinationAddr() netip.AddrPort {
	if c.details != nil && c.details.destination.IsValid() {
		return c.details.destination
	}
	if addr := c.listener.Addr(); !addr.Addr().IsUnspecified() {
		return addr
	}
	addr := c.client.Local()
	if addr.IsValid() {
		c.ownDetails().destination = addr
	}
	return addr
}
