//go:build system

package kubetest

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// attemptTimeout limits an attempt that is repeated, or that must fail.
const attemptTimeout = time.Second

type client struct{ *host }

func hostPort(ip string, port int) string { return net.JoinHostPort(ip, strconv.Itoa(port)) }

// connect returns a connection and the name of its server.
func (c *client) connect(network, addr string, timeout time.Duration) (net.Conn, string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := c.Dial(ctx, network, addr)
	if err != nil {
		return nil, "", err
	}
	_ = conn.SetDeadline(time.Now().Add(timeout))
	if network == "udp" {
		_, _ = conn.Write([]byte("?")) // the read fails too
	}
	name, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		conn.Close()
	}
	return conn, strings.TrimSpace(name), err
}

// ask returns the name of the server that responds, or "".
func (c *client) ask(network, addr string, timeout time.Duration) string {
	conn, name, err := c.connect(network, addr, timeout)
	if err == nil {
		conn.Close()
	}
	return name
}

// awaitServer waits until a server responds at port 80. The empty name waits until none does.
func (c *client) awaitServer(network, ip, name string) {
	c.t.Helper()
	weirtest.Await(c.t, soon, func() string {
		if got := c.ask(network, hostPort(ip, 80), attemptTimeout); got != name {
			return fmt.Sprintf("%s to %s reaches %q, want %q", network, ip, got, name)
		}
		return ""
	})
}

func (c *client) expectClosed(ip string, port int) {
	c.t.Helper()
	if name := c.ask("tcp", hostPort(ip, port), attemptTimeout); name != "" {
		c.t.Errorf("port %d of %s reaches %s", port, ip, name)
	}
}

// open opens ten connections to each address.
func (c *client) open(addrs ...string) (conns []net.Conn) {
	c.t.Helper()
	for i := range 10 * len(addrs) {
		conn, _, err := c.connect("tcp", hostPort(addrs[i/10], 80), soon)
		if err != nil {
			c.t.Fatal(err)
		}
		conns = append(conns, conn)
	}
	return conns
}

// keepBusy exchanges data on the connections of open until end is called. A lost connection fails the test.
func (c *client) keepBusy(during string, addrs ...string) (end func()) {
	c.t.Helper()
	conns := c.open(addrs...)
	check := func() {
		for i := 0; i < len(conns) && !c.t.Failed(); i++ {
			if err := echo(conns[i]); err != nil {
				c.t.Errorf("%s has broken a connection at %s: %v", during, time.Now().Format(time.StampMilli), err)
			}
		}
	}
	stop := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(20 * time.Millisecond):
				check()
			}
		}
	})
	end = sync.OnceFunc(func() {
		close(stop)
		running.Wait()
		check()
		for _, conn := range conns {
			conn.Close()
		}
	})
	c.t.Cleanup(end)
	return end
}

func echo(conn net.Conn) error {
	_ = conn.SetDeadline(time.Now().Add(soon))
	message := []byte("ping")
	if _, err := conn.Write(message); err != nil {
		return err
	}
	_, err := io.ReadFull(conn, message)
	return err
}
