// Package e2e tests the weir binary from the outside, with real clients and servers. Tests that need root or an
// installed program are in files with the build tag "system".
package e2e
