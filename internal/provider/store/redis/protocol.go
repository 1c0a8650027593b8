package redis

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/store"
)

const (
	dialTimeout = store.DialTimeout
	maxReply    = 64 << 20 // bytes; each array element counts as 16
	maxDepth    = 8        // nesting of arrays
)

// conn is a connection that uses RESP2, the Redis protocol.
type conn struct {
	net.Conn
	in   *bufio.Reader
	left int64 // bytes that the current reply may still use
}

// serverError is an error reply.
type serverError string

func (e serverError) Error() string { return string(e) }

// dial connects and authenticates. The connection is closed when ctx ends.
func dial(ctx context.Context, addr string, tlsConfig func() (*tls.Config, error),
	username, password string) (*conn, error) {
	within, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	raw, err := new(net.Dialer).DialContext(within, "tcp", addr)
	if err != nil {
		return nil, err
	}
	if tlsConfig != nil {
		if raw, err = handshake(within, raw, addr, tlsConfig); err != nil {
			return nil, fmt.Errorf("%s: %w", addr, err)
		}
	}
	context.AfterFunc(ctx, func() { raw.Close() })
	c := &conn{Conn: raw, in: bufio.NewReader(raw)}
	login := []string{"AUTH", username, password}
	if username == "" {
		login = []string{"AUTH", password}
	}
	if username+password != "" {
		if _, err := c.do(within, login...); err != nil {
			raw.Close()
			return nil, fmt.Errorf("%s: %w", addr, err)
		}
	}
	return c, nil
}

func handshake(ctx context.Context, raw net.Conn, addr string,
	tlsConfig func() (*tls.Config, error)) (net.Conn, error) {
	config, err := tlsConfig()
	if err != nil {
		raw.Close()
		return nil, err
	}
	if config = config.Clone(); config == nil {
		config = new(tls.Config)
	}
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(addr)
	}
	secure := tls.Client(raw, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, err
	}
	return secure, nil
}

// do sends a command and returns its reply: a string, an int64, a []any, or nil.
func (c *conn) do(ctx context.Context, command ...string) (any, error) {
	if err := c.send(ctx, command...); err != nil {
		return nil, err
	}
	return c.receive()
}

// send sends a command. The connection gets the deadline of ctx.
func (c *conn) send(ctx context.Context, command ...string) error {
	deadline, _ := ctx.Deadline() // zero means no deadline
	if err := c.SetDeadline(deadline); err != nil {
		return err
	}
	var text strings.Builder
	fmt.Fprintf(&text, "*%d\r\n", len(command))
	for _, word := range command {
		fmt.Fprintf(&text, "$%d\r\n%s\r\n", len(word), word)
	}
	_, err := io.WriteString(c, text.String())
	return err
}

func (c *conn) receive() (any, error) {
	c.left = maxReply
	return c.value(0)
}

func (c *conn) value(depth int) (any, error) {
	read, err := c.in.ReadSlice('\n')
	if err != nil {
		return nil, err
	}
	line := strings.TrimRight(string(read), "\r\n")
	n, err := strconv.ParseInt(line[min(1, len(line)):], 10, 64)
	switch {
	case line == "" || depth > maxDepth:
	case line[0] == '+':
		return line[1:], nil
	case line[0] == '-':
		return nil, serverError(line[1:])
	case err != nil:
	case line[0] == ':':
		return n, nil
	case n < 0:
		return nil, nil
	case n > c.left:
		return nil, fmt.Errorf("the answer has more than %d MiB", maxReply>>20)
	case line[0] == '$':
		c.left -= n
		text := make([]byte, n+2)
		_, err := io.ReadFull(c.in, text)
		return string(text[:n]), err
	case line[0] == '*':
		return c.list(int(n), depth)
	}
	return nil, errors.New("the answer is not that of Redis")
}

func (c *conn) list(n, depth int) (any, error) {
	var all []any
	for range n {
		if c.left -= 16; c.left < 0 {
			return nil, fmt.Errorf("the answer has more than %d MiB", maxReply>>20)
		}
		v, err := c.value(depth + 1)
		if _, refused := errors.AsType[serverError](err); err != nil && !refused {
			return nil, err
		}
		all = append(all, v)
	}
	return all, nil
}
