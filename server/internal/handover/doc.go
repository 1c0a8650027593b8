// Package handover passes messages and file descriptors between a process and its replacement, without interpreting
// them.
//
// Start gives the new process one end of a socket pair. There is no socket path, so there are no file permissions and
// no races, and both processes have the same privileges. The new process finds its end with Inherited. The first
// message carries the protocol version; a process that does not support that version refuses the handover. A message
// has a kind, a JSON value and descriptors. Receivers ignore unknown fields of the value.
package handover
