// Package ecmp keeps connections when routers change which node receives their packets.
//
// The nodes on a network segment form a ring. If conntrack does not know a packet's connection, nftables rules pass the
// packet to the next node (rules.go). The TTL counts the remaining hops. A packet that no node knows returns to the
// first node, which handles it as usual: it resets the connection, or starts a UDP flow. While another node has been
// silent only briefly, it drops the packet instead (hold.go).
//
// Nodes find each other through records in the cluster (members.go). A node uses only the nodes that return its probes,
// which have a foreign source address like the clients' packets. The rules return the probes, so neither an upgrade nor
// blocked cluster traffic changes the ring.
package ecmp
