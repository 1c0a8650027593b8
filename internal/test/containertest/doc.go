// Package containertest runs containers for tests: a Docker daemon with networks, and a whole Kubernetes on one node. Both have
// namespaces of their own, which end with the test. They need root and the programs of scripts/container-deps.sh.
//
// Only _test.go files import it.
package containertest
