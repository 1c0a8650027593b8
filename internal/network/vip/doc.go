// Package vip decides which node of a cluster has which virtual IP address, and puts it there.
//
// Elector is the deciding half: it opens no socket and reads no clock. It gets what other nodes say (Standing), what the network answers,
// and the time, and returns what to do (Action). Manager runs it, with the interfaces of this host.
//
// # How an address finds its node
//
// Every node tells the others several times a second what it has and whether it could take more. The addresses of a node that falls
// silent go to the node that all others would choose, too: the first in the address's list of preferred nodes, else the one with the
// fewest. Before it takes an address, it asks on the network whether somebody still answers for it.
//
// # When an address leaves a running node
//
// Each node also sends a Report: how many services behind each address it cannot serve, and whether it reaches a witness in the address's
// network. The owner gives the address away only if the fault is proven to be its own; services.go has the steps.
//
// # Why two nodes do not keep one address
//
// The kernel removes an address after Lease unless the node renews it, so neither a killed nor a paused process holds one. If a partition
// has given an address two owners, they hear of each other as soon as it heals, and the one that saw fewer nodes, or has had the address
// for longer, gives way. The other announces the address again. Owners that cannot hear each other find each other by ARP or neighbour
// discovery (conflict.go).
//
// # Planned moves
//
// The owner names its successor, and goes on serving until that one has announced the address.
// After that it serves the connections that it has, whose packets the successor sends on to it.
package vip
