// Package accesslog writes one line for each connection, flow or request that has ended.
//
// The encoders, AppendJSON and AppendCommon, append a Record to a byte slice without allocating. They escape every byte
// that comes from a client or from a name in the configuration, so that nobody can forge or break a line. The Writer writes
// encoded lines to a file or to a standard stream. Each event loop appends to a Buffer of its own, and queues whole chunks
// for the writer without a lock and without blocking. If the sink is too slow, records are dropped and counted, so that a
// slow disk never slows a connection.
package accesslog
