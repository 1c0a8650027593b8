// Package cluster replicates between the nodes of a cluster what each has observed of the backends, the orders of
// operators, and a checksum of the configuration.
//
// It is a pure core with a thin shell. The core opens no socket, starts no goroutine and reads no clock: received messages
// and times are arguments, and messages to send are returned. The shell, Node, exchanges them with the other nodes by means
// of the gossip library memberlist, which only this package uses.
//
//	probes and connections of this node            other nodes
//	             |                                      |
//	        Observations                             Message
//	             |                                      |
//	             |  Report (own observations)           |
//	             +---------------> Replica <------------+
//	             |                 Store   records by member, merged by version
//	             |                 Members alive, confirmed, reliable
//	             |                    | Votes, Groups, Acks
//	             v                    v
//	           Decide: own observations; reports of others cause extra probes
//	             |
//	          Decision and Reason -> the pool        OperatorOrders (drain, weight) override it
//
// # What is replicated
//
// A record is a key and a value of one member, which alone may change it: what it observed of a backend (Report), its copy
// of an operator's order (OperatorOrder), checksums of its configuration and of its Maglev tables (Groups). The member is
// also called the record's observer. Records are delivered in three ways, each of which makes up for losses of the one
// before: directly to every member while the cluster is small, by gossip, and on request. Heartbeats carry a hash of all
// records of their sender, so a node that lacks some notices and requests them. Store is a semilattice: the order, the
// number and the path of deliveries do not matter.
//
// Each backend is probed by three members (Probers), at evenly spaced times (Phase). The first report of a failure, or of a
// recovery, makes every other node probe the backend once (Decision.Verify).
//
// The program adds records of its own, such as the primary of each service and the keys of TLS session tickets. With
// Node.Send and Node.Broadcast, it also exchanges configurations, certificates, the counts of limits, stick tables, and
// the servers of flows. Package internal/clustertag lists the tags of all records and messages.
//
// # What is not replicated
//
// Health is not. Each node decides on it from its own observations and from what others observed themselves, so a wrong
// report cannot confirm itself by way of other nodes. Clocks are not compared either: a member measures durations itself,
// the receiver notes when a record came, and versions order the records of one member. Only orders have a time, that of a
// hybrid logical clock; see Timestamp. Reports by different probe definitions have different keys and are not mixed
// (SpecOf, OtherProbes).
//
// # Why a node cannot take backends away from others
//
// A node takes a backend out of service only if it has seen it fail itself. Reports of others make it probe at once, and
// then one failure counts as much as several in a row do otherwise. So a node that is faulty, malicious or cut off from all
// backends changes nothing where they work, and no quorum has to decide which node is right. Silent, failed, partitioned or
// restarted nodes change nothing either. Whether a pool may end up without backends is decided by the pool.
//
// # How Node works
//
// One goroutine, the loop, owns the Replica, the OperatorOrders and the keys. Everything else passes events to it, and
// whatever may block runs elsewhere:
//
//	memberlist's callbacks --> memberList, inbox --+           +--> packets: gossip, or directly to a member
//	                                               |           |
//	Set, Issue, Read, ... --------- ops -------> loop ---------+--> streamSender: one connection at a time to each member
//	                                               |           |
//	rejoiner: nodes that should be members --------+           +--> stateSaver: the state file
//	                                                           |
//	                                                           +--> watcher: NodeOptions.Watch gets an Update
//
// The callbacks copy their arguments and return, since memberlist makes most of them with its lock held. All queues are
// bounded. Heartbeats reveal what was dropped.
//
// After an Update, and at regular intervals, the user calls Node.EvaluateHealth, which decides about the backends concerned.
package cluster
