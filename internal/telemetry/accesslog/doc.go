// Package accesslog writes one line for each connection, flow or request that has ended.
//
// The encoders, AppendJSON and AppendCommon, append a Record to a byte slice without allocating. They escape all client
// input and configured names, so that a line cannot be forged or broken. The Writer writes encoded lines to a file, a
// standard stream or syslog. Each event loop appends to its own Buffer, and queues whole chunks without locking or
// blocking. If the sink is too slow, records are dropped and counted, so a slow disk never delays a connection.
package accesslog
