//go:build system

package e2e_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// path is a lan with one way to forward. Its methods do there what the functions of the same names do on loopback.
type path struct {
	*lan
	by   forwarding
	keys string // further ones of all entrypoints, each after a comma
}

// onBothPaths runs a test with the relay and with the kernel, each in a network of its own.
func onBothPaths(t *testing.T, test func(t *testing.T, s *path)) {
	inBothWays(t, func(t *testing.T, by forwarding) { test(t, &path{lan: newLAN(t, 1), by: by}) })
}

func (s *path) serve(t *testing.T, b weirtest.Behaviour) *weirtest.Backend {
	t.Helper()
	return weirtest.Serve(s.servers[0].T(t), b)
}

// moved returns a configuration with its entrypoints at the balancer. Each has to be on a line of its own.
func (s *path) moved(config string) string {
	entrypoint := regexp.MustCompile(`address: "(?:127\.0\.0\.1|` + s.balancer.Addr.String() + `):(\d+(?:/udp)?)"`)
	return entrypoint.ReplaceAllString(config, s.listen(s.by, "${1}")+s.keys)
}

func (s *path) start(t *testing.T, config string) *weirtest.WeirProcess {
	t.Helper()
	return s.weir(t, s.moved(config))
}

func (s *path) reload(t *testing.T, w *weirtest.WeirProcess, config string) {
	t.Helper()
	w.Reload(s.moved(config))
	s.awaitKernel(t, w)
}

// command runs weir with a command line on the balancer.
func (s *path) command(t *testing.T, args ...string) result {
	t.Helper()
	return resultOf(t, s.balancer.Command(weirtest.Binary(t), args...))
}

func (s *path) connect(addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), soon)
	defer cancel()
	return s.client.Dial(ctx, "tcp", addr)
}

func (s *path) dial(t *testing.T, addr string) *net.TCPConn {
	t.Helper()
	return dialBy(t, s.connect, addr)
}

// refuses reports whether an address refuses connections. The kernel gets its rules a moment after weir has closed an entrypoint.
func (s *path) refuses(t *testing.T, addr string) bool {
	t.Helper()
	if s.by == "kernel" {
		rule := regexp.MustCompile(fmt.Sprintf(`tcp \. %s : goto`, portOf(addr)))
		weirtest.Eventually(t, soon, func() bool { return !rule.MatchString(weirtest.Run(s.balancer.T(t), "nft", "list", "ruleset")) }, "the kernel leaves "+addr)
	}
	conn, err := s.connect(addr)
	if err == nil {
		conn.Close()
	}
	return err != nil
}

// ends reports whether io.ReadAll has returned because weir has ended the connection: the relay closes it, the kernel resets it.
func (s *path) ends(err error) bool {
	if s.by == "kernel" {
		return errors.Is(err, syscall.ECONNRESET)
	}
	return err == nil
}
