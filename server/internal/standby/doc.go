// Package standby chooses the active server of the services that use one server at a time.
//
// The choice is the service's health.PrimaryRecord, which the topology stores and replicates. Any node may make a new
// choice, and the latest one wins. Each node then carries it out in three steps:
//
//  1. It makes new clients wait, and closes its connections to all other servers.
//  2. It reports the choice to the other nodes.
//  3. It lets clients reach the server, once all live nodes have reported the same choice.
//
// The reports also list the servers that each node can use. So a node that has lost its own path to the active server
// cannot end the sessions of the other nodes. If it has lost those nodes too, they contest its choice when it returns;
// see contest.go.
package standby
