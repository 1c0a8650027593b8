package weirtest

import (
	"cmp"
	"net"
	"os"
	"strconv"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// onHost is a test that works on a host.
type onHost struct {
	testing.TB
	host *Host
}

// T returns a t with which the functions of this package start servers, run programs and look for free ports on the host. Where servers listen
// at 127.0.0.1 otherwise, they then have the host's address.
func (h *Host) T(t testing.TB) testing.TB { return onHost{t, h} }

// hostOf returns the host on which a test works, nil if it has none.
func hostOf(t testing.TB) *Host {
	on, _ := t.(onHost)
	return on.host
}

// here runs f where the test works. f must not start goroutines that use the network.
func here(t testing.TB, f func()) {
	t.Helper()
	if h := hostOf(t); h != nil {
		h.Do(f)
		return
	}
	f()
}

// ownIP returns the address at which servers of a test listen.
func ownIP(t testing.TB) string {
	if h := hostOf(t); h != nil {
		return h.Addr.String()
	}
	return "127.0.0.1"
}

// ownAddr returns an address of a server with a port.
func ownAddr(t testing.TB, port int) string { return net.JoinHostPort(ownIP(t), strconv.Itoa(port)) }

// join puts the calling thread on the host. A goroutine that calls it stays locked to the thread, so that the runtime ends that instead of using it
// elsewhere.
func (h *Host) join() error {
	ns, err := os.Open(namespaceFile(h.Name))
	if err != nil {
		return err
	}
	return cmp.Or(unix.Setns(int(ns.Fd()), syscall.CLONE_NEWNET), ns.Close())
}
