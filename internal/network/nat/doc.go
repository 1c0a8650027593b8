// Package nat forwards TCP connections and UDP flows in the kernel, with nftables rules in a table of its own.
//
// The table is updated in one transaction, so each packet sees either the old or the new rules. Conntrack keeps open
// connections on their servers. The table outlives the process: forwarding continues during a restart, and the next
// process takes the table over.
//
// Each flow has a connection mark that identifies its server (marks.go), so that the flows of one server can be deleted
// without examining the others.
//
// Further tables are owned by one process and deleted with it (processtable.go). They hold the servers of flows that
// other nodes forward (pins.go), drop firewall probes (prober.go), and mark replies for a relay that keeps client
// addresses (replyrouting.go).
package nat
