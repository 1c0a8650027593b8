// Package kubernetes follows the objects of a Kubernetes cluster through its HTTP API, and writes their status.
//
// It has no informers of client-go, which would double the size of weir and need ten times the memory.
package kubernetes
