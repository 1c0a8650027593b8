package weirtest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"syscall"
	"testing"
)

// Ports are selected below the range for outgoing connections (from 32768 on Linux), where a connection could use one before
// the server binds it, and below those of package bench.
const (
	lowestPort  = 10000
	highestPort = 20000
)

// FreePort returns a port that is free for TCP and UDP on all addresses. No other test gets it before t ends.
func FreePort(t testing.TB) int {
	t.Helper()
	return FreePorts(t, 1)
}

// FreePorts returns the first of n adjacent ports that are free for TCP and UDP. No other test gets them before t ends.
func FreePorts(t testing.TB, n int) int {
	t.Helper()
	for range 200 {
		first := lowestPort + rand.IntN(highestPort-lowestPort-n)
		free := false
		here(t, func() { free = reserve(t, first, n) })
		if free {
			return first
		}
	}
	t.Fatalf("found no %d adjacent free ports between %d and %d", n, lowestPort, highestPort)
	return 0
}

// FreeAddr returns a free address as host:port, on loopback unless the test works on another host.
func FreeAddr(t testing.TB) string {
	t.Helper()
	return ownAddr(t, FreePort(t))
}

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// reserve reports whether n ports are free, and reserves them among the processes of all tests on this host: a server binds its port a moment later.
// The locks are sockets without a file, which end with their process.
func reserve(t testing.TB, first, n int) bool {
	t.Helper()
	var locks []net.Listener
	for port := first; port < first+n; port++ {
		lock, err := net.Listen("unix", fmt.Sprintf("@weirtest-port-%d", port))
		if err == nil {
			locks = append(locks, lock)
		}
		if err != nil || !isFree(port) {
			closeAll(locks)
			return false
		}
	}
	t.Cleanup(func() { closeAll(locks) })
	return true
}

func closeAll(all []net.Listener) {
	for _, l := range all {
		_ = l.Close()
	}
}

// On first use, package os tests for pidfd support by forking without syscall.ForkLock. That child would inherit
// the sockets of a concurrent isFree and keep the port bound, so the first use happens before any test runs.
func init() {
	if self, err := os.FindProcess(os.Getpid()); err == nil {
		_ = self.Release()
	}
}

func isFree(port int) bool {
	// A process that another test forked now would keep the port bound until it has executed its program.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	addr := fmt.Sprintf(":%d", port)
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return false
	}
	defer l.Close()
	p, err := net.ListenPacket("udp", addr)
	if err != nil {
		return false
	}
	p.Close()
	return true
}
