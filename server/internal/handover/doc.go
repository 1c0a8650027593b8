// Package handover passes messages and descriptors between a process and the one that it has started to replace it. It
// knows nothing of what they mean.
//
// Start starts the new process with one end of a socket pair, so there is no path, no file mode and no race, and both
// processes have the same rights. The new process finds its end with Inherited. The first message is the version of the
// protocol; a process that does not know it refuses the handover. A message is a kind, a JSON value and descriptors. What a
// receiver does not know in the value, it ignores.
package handover
