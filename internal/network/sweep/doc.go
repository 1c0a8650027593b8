// Package sweep closes the ends of TCP connections that a failover or a network fault has left open. A reset is sent
// only once, so a peer that misses it, and sends nothing, would otherwise wait for hours.
//
// A reset needs the sequence number, which is gone with the socket. But a peer responds to a handshake segment on an
// open connection with an ACK (RFC 5961, section 4), and a host without that connection responds to the ACK with the
// right reset. A connection that still works is not affected, so it is safe to probe an end by mistake (probe.go).
//
// The ACK of a client reaches the owner of the virtual IP. Each node therefore lists its clients for the other nodes,
// and a new owner probes the clients that it has heard of. A node that loses connections probes their servers itself,
// and reports their clients to the owner until the owner confirms (ledger.go).
package sweep
