// Package nat lets the kernel forward TCP connections and UDP flows, by rules of nftables in a table of its own.
//
// The table is replaced as a whole in one transaction, so that each packet sees the old rules or the new ones. Connections that are open stay at
// their server, because conntrack knows them. The table outlives the process: what it forwards goes on while the process is restarted, and the next
// one takes the table over.
//
// Each flow has a connection mark that says which server it has, see mark.go. With it the flows of one server can end, without looking at all
// others.
//
// Further tables belong to one process and go with it, see processtable.go. They hold the servers of flows that other nodes forward (pins.go), drop
// probes of the host's firewall (prober.go), and mark replies for a relay that uses the addresses of clients (replyrouting.go).
package nat
