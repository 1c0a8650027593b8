// Package bgp announces addresses to routers with BGP (RFC 4271), and uses BFD (RFC 5880) so that both sides detect
// failures quickly. It accepts no routes and no incoming connections.
//
// A Speaker has one session for each peer, which connects, sends updates and keeps the connection alive. Each peer may
// also have a BFD session, which runs whether or not BGP is up. All BFD sessions share their receiving sockets.
package bgp
