package l4

import (
	"bytes"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/internal/quic"
	"github.com/weirlb/weir/upstream"
)

// quicServer is the server of QUIC connections. It has the router through which they came.
type quicServer struct {
	router  string
	pool    *upstream.Pool
	backend *upstream.Backend
	idSize  uint8
	next    *quicServer // another server that may have the connection, or nil
}

// maxQUICServers is how many a loop remembers. Beyond it, it begins anew.
const maxQUICServers = 4096

// quicID is the connection ID that the client of a flow uses. The server chose it. size is 0 if it is not known.
type quicID struct {
	size    uint8
	changes uint8 // a client that changes it more often than any real one is not followed
	bytes   [quic.MaxID]byte
}

func (q *quicID) set(id []byte) { q.size = uint8(copy(q.bytes[:], id)) }

// QUICServers says which server of a pool has which ID, where servers write them into connection IDs (QUIC-LB).
type QUICServers struct {
	Router string // of the connections
	Pool   *upstream.Pool
	IDs    *quic.ServerIDs
	Addrs  map[string]netip.AddrPort // by server ID
}

// knownConnections is what all loops of an entrypoint know about connections.
type knownConnections struct {
	byID     *quic.IDs[quicServer]
	byClient *quic.IDs[quicServer] // by the client's IP address: the server of its latest connection
}

// connectionIDs finds the server of a connection whose client has a new address, because it has moved to another network or port or its NAT
// has forgotten it. What a server calls a connection is visible during the handshake. Later names are encrypted, but seen when the client
// uses them. One that a client uses for the first time from a new address is unknown, unless it has the server's ID in it.
type connectionIDs struct {
	known   *knownConnections // nil = not needed
	written []QUICServers     // with IDs of this loop's own
	servers map[quicServer]*quicServer

	ambiguous bool // the datagram that is being forwarded may belong to another flow
}

// newKnownConnections returns room for the flows of an entrypoint, or what old has.
func newKnownConnections(old *udpSettings, r *UDPRoute, maxFlows int) *knownConnections {
	const most = 1 << 18 // 4 MiB
	switch {
	case r.byRule == nil:
		return nil
	case old != nil && old.known != nil:
		return old.known
	}
	return &knownConnections{quic.NewIDs[quicServer](min(maxFlows, most)), quic.NewIDs[quicServer](min(maxFlows, most/4))}
}

func (c *connectionIDs) reset(set *udpSettings) {
	c.known, c.written, c.servers = set.known, slices.Clone(set.quicServers), make(map[quicServer]*quicServer)
	for i := range c.written {
		c.written[i].IDs = c.written[i].IDs.Clone()
	}
}

// find returns the servers that may have the connection of a datagram, and its ID. hasFlow: the client's address is not new.
func (c *connectionIDs) find(p []byte, client netip.Addr, hasFlow bool) (servers *quicServer, id []byte) {
	if hasFlow {
		if servers, id = c.known.byID.Find(p); servers == nil {
			servers, id = c.read(p)
		}
		return servers, id
	}
	if servers, id = c.read(p); servers == nil {
		servers, id = c.known.byID.Find(p)
	}
	if servers == nil && isPathProbe(p) {
		at := client.As16()
		servers = c.known.byClient.Get(at[:])
	}
	return servers, id
}

// isPathProbe reports whether a datagram can be the first one of a client that has changed its address on purpose. It has to be as long as the
// path must be able to carry (RFC 9000 section 8.2.1).
func isPathProbe(p []byte) bool {
	const fixed, least = 0x40, 1200
	return len(p) >= least && !quic.IsLong(p) && p[0]&fixed != 0
}

// read returns the server whose ID is in the connection ID of a datagram after the handshake. Before, clients choose connection IDs.
func (c *connectionIDs) read(p []byte) (*quicServer, []byte) {
	if len(c.written) == 0 || len(p) == 0 || quic.IsLong(p) {
		return nil, nil
	}
	for i := range c.written {
		s := &c.written[i]
		id, ok := s.IDs.Read(p[1:])
		if !ok {
			continue
		}
		addr, ok := s.Addrs[string(id)]
		if !ok {
			continue
		}
		for _, b := range s.Pool.Backends() {
			if b.Addr() == addr {
				return c.remember(quicServer{s.Router, s.Pool, b, uint8(s.IDs.Len()), nil}), p[1 : 1+s.IDs.Len()]
			}
		}
	}
	return nil, nil
}

// learn remembers that a connection ID belongs to the server of a flow.
func (c *connectionIDs) learn(w *flowSocket, id []byte) {
	if w.id.changes == 255 || bytes.Equal(id, w.id.bytes[:w.id.size]) {
		return
	}
	w.id.changes++
	w.id.set(id)
	c.setOwners(id, w.flow.Key.Client.Addr(), c.serverOf(w, nil))
}

// serverOf returns the server of a flow, followed by others.
func (c *connectionIDs) serverOf(w *flowSocket, others *quicServer) *quicServer {
	return c.remember(quicServer{udpRouteOf(w.flow).Name, w.flow.Pool(), w.flow.Backend(), w.id.size, others})
}

// setOwners remembers the servers that may have a client's connection.
func (c *connectionIDs) setOwners(id []byte, client netip.Addr, servers *quicServer) {
	at := client.As16()
	c.known.byID.Set(id, servers)
	c.known.byClient.Set(at[:], servers)
}

// remember returns a pointer that is the same for the same server.
func (c *connectionIDs) remember(s quicServer) *quicServer {
	if known := c.servers[s]; known != nil {
		return known
	}
	if len(c.servers) == maxQUICServers {
		clear(c.servers)
	}
	c.servers[s] = new(s)
	return c.servers[s]
}

// fromServer learns from a datagram of a server: the ID in its handshake.
func (c *connectionIDs) fromServer(w *flowSocket, p []byte) {
	if c.known == nil || !quic.IsLong(p) {
		return
	}
	if id, ok := quic.SenderID(p); ok {
		c.learn(w, id)
	}
}

// fromClient learns from a datagram of a client: the ID after the handshake, which is as long as that in the handshake.
func (c *connectionIDs) fromClient(w *flowSocket, p []byte) {
	if c.known == nil || w.id.size == 0 || c.ambiguous {
		return
	}
	if id, ok := quic.ShortID(p, int(w.id.size)); ok {
		c.learn(w, id)
	}
}
