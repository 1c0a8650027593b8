// Package kubernetes watches the objects of a Kubernetes cluster through its HTTP API, and writes their status.
//
// It avoids client-go's informers, which would double the size of the binary and use ten times the memory.
package kubernetes
