// Package redis reads keys from Redis or a compatible server.
package redis

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/provider/store"
)

// Options configure [Open].
type Options struct {
	Root               string // the root key
	Username, Password string
	DB                 int
	TLS                func() (*tls.Config, error) // nil means no TLS
	Sentinel           *Sentinel                   // if set, the endpoint is a Sentinel that names the server
}

// pollEvery is the polling interval for servers that send no keyspace notifications.
const pollEvery = 5 * time.Second

type client struct {
	options  Options
	endpoint string
	addr     string // the server's address
	commands *conn
	events   *conn         // receives keyspace notifications
	every    time.Duration // maximum time between two scans

	subscribed bool
	content    *store.Content  // of the last read; nil if the next read must scan
	changed    map[string]bool // keys with a notification since the last read
	scanAt     time.Time       // when the next scan is due, because SWAPDB and others send no notifications
}

// Open connects to HOST:PORT. The connection is closed when ctx ends.
func Open(ctx context.Context, endpoint string, o Options) (store.System, error) {
	o.Root = strings.TrimRight(o.Root, "/")
	c := &client{options: o, endpoint: endpoint, addr: endpoint, every: store.ResyncInterval}
	var err error
	if o.Sentinel != nil {
		if c.addr, err = o.Sentinel.server(ctx, endpoint, o.TLS); err != nil {
			return nil, err
		}
	}
	if c.commands, err = c.dial(ctx); err != nil {
		return nil, err
	}
	if err := c.subscribe(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *client) dial(ctx context.Context) (*conn, error) {
	conn, err := dial(ctx, c.addr, c.options.TLS, c.options.Username, c.options.Password)
	if err != nil || c.options.DB == 0 {
		return conn, err
	}
	within, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if _, err := conn.do(within, "SELECT", strconv.Itoa(c.options.DB)); err != nil {
		conn.Close()
		return nil, fmt.Errorf("%s: database %d: %w", c.addr, c.options.DB, err)
	}
	return conn, nil
}

// subscribe subscribes to keyspace notifications, or falls back to polling if they are disabled or forbidden.
func (c *client) subscribe(ctx context.Context) (err error) {
	if c.events, err = c.dial(ctx); err != nil {
		return err
	}
	within, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if !c.notifies(within) {
		c.every = pollEvery
		return nil
	}
	_, err = c.events.do(within, "PSUBSCRIBE", c.channel(c.pattern()))
	c.subscribed, c.changed = err == nil, make(map[string]bool)
	if _, refused := errors.AsType[serverError](err); refused {
		c.every, err = pollEvery, nil
	}
	return err
}

// notifies reports whether the server sends all relevant notifications. It returns false if CONFIG GET fails.
func (c *client) notifies(ctx context.Context) bool {
	reply, _ := c.commands.do(ctx, "CONFIG", "GET", "notify-keyspace-events")
	pair := fields(reply)
	has := func(flag string) bool { return len(pair) == 2 && strings.Contains(pair[1], flag) }
	return has("K") && (has("A") || (has("g") && has("$") && has("x") && has("e")))
}

// pattern returns a glob for all keys below the root.
func (c *client) pattern() string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(c.options.Root) + "/*"
}

func (c *client) Close() {
	c.commands.Close()
	if c.events != nil {
		c.events.Close()
	}
}

func (c *client) Read(ctx context.Context) (*store.Content, error) {
	if err := c.checkMaster(ctx); err != nil {
		return nil, err
	}
	if !c.subscribed {
		return c.scan(ctx)
	}
	if !time.Now().Before(c.scanAt) {
		c.content = nil
	}
	var err error
	if c.content, err = c.readChanged(ctx); err != nil {
		return nil, fmt.Errorf("%s: %w", c.addr, err)
	}
	clear(c.changed)
	if c.content == nil {
		c.content, err = c.scan(ctx)
		c.scanAt = time.Now().Add(c.every)
	}
	return c.content, err
}

// scan reads all keys.
func (c *client) scan(ctx context.Context) (*store.Content, error) {
	content := new(store.Content)
	for cursor := "0"; ; {
		reply, err := c.commands.do(ctx, "SCAN", cursor, "MATCH", c.pattern(), "COUNT", "1000")
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.addr, err)
		}
		page, _ := reply.([]any)
		if len(page) != 2 {
			return nil, fmt.Errorf("%s: the answer is not that of Redis", c.addr)
		}
		if err := c.values(ctx, content, fields(page[1])); err != nil {
			return nil, fmt.Errorf("%s: %w", c.addr, err)
		}
		if cursor, _ = page[0].(string); cursor == "0" || cursor == "" {
			return content, nil
		}
	}
}

// values adds the values of keys to content. It skips keys that have been deleted or do not hold a string.
func (c *client) values(ctx context.Context, content *store.Content, keys []string) error {
	command := append([]string{"MGET"}, keys...)
	if len(command) == 1 {
		return nil
	}
	reply, err := c.commands.do(ctx, command...)
	if err != nil {
		return err
	}
	values, _ := reply.([]any)
	for i, value := range values {
		if text, ok := value.(string); ok && i+1 < len(command) {
			if err := content.Put(strings.TrimPrefix(command[i+1], c.options.Root+"/"), text); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkMaster asks Sentinel whether the server is still the master. A replaced master may not know it yet.
func (c *client) checkMaster(ctx context.Context) error {
	s := c.options.Sentinel
	if s == nil || s.Replica {
		return nil
	}
	addr, err := s.server(ctx, c.endpoint, c.options.TLS)
	if err == nil && addr != c.addr {
		return fmt.Errorf("%s has been replaced by %s", c.addr, addr)
	}
	return nil // the server may still work while Sentinel is unreachable
}

func (c *client) Wait(ctx context.Context) error {
	within := c.every
	if !c.scanAt.IsZero() {
		within = time.Until(c.scanAt)
	}
	err := c.event(within)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// event waits for an event and records it.
func (c *client) event(within time.Duration) error {
	if err := c.events.SetDeadline(time.Now().Add(within)); err != nil {
		return err
	}
	if _, err := c.events.in.Peek(1); errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	} else if err != nil {
		return err
	}
	if err := c.events.SetDeadline(time.Now().Add(dialTimeout)); err != nil {
		return err
	}
	reply, err := c.events.receive()
	c.note(fields(reply))
	return err
}

// Sentinel configures the discovery of the server through Redis Sentinel.
type Sentinel struct {
	Master             string // the name of the master in Sentinel
	Username, Password string // credentials for Sentinel itself
	Replica            bool   // prefer a replica to the master
	Disconnected       bool   // also use replicas that have lost their link to the master
}

// server returns the address of the server to read from.
func (s *Sentinel) server(ctx context.Context, endpoint string, tlsConfig func() (*tls.Config, error)) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	c, err := dial(ctx, endpoint, tlsConfig, s.Username, s.Password)
	if err != nil {
		return "", fmt.Errorf("Sentinel: %w", err)
	}
	defer c.Close()
	if s.Replica {
		if addr := s.replica(ctx, c); addr != "" {
			return addr, nil
		}
	}
	reply, err := c.do(ctx, "SENTINEL", "get-master-addr-by-name", s.Master)
	if err != nil {
		return "", fmt.Errorf("Sentinel %s: %w", endpoint, err)
	}
	if addr := address(fields(reply)); addr != "" {
		return addr, nil
	}
	return "", fmt.Errorf("Sentinel %s knows no master %q", endpoint, s.Master)
}

// replica returns the address of a healthy replica, or "" if there is none.
func (s *Sentinel) replica(ctx context.Context, c *conn) string {
	reply, _ := c.do(ctx, "SENTINEL", "replicas", s.Master) // on an error, fall back to the master
	all, _ := reply.([]any)
	for _, i := range rand.Perm(len(all)) {
		known := make(map[string]string)
		pairs := fields(all[i])
		for j := 0; j+1 < len(pairs); j += 2 {
			known[pairs[j]] = pairs[j+1]
		}
		flags := known["flags"]
		down := strings.Contains(flags, "s_down") || strings.Contains(flags, "o_down") ||
			strings.Contains(flags, "disconnected")
		if !down && (s.Disconnected || known["master-link-status"] == "ok") {
			return address([]string{known["ip"], known["port"]})
		}
	}
	return ""
}

func fields(reply any) (all []string) {
	list, _ := reply.([]any)
	for _, value := range list {
		text, _ := value.(string)
		all = append(all, text)
	}
	return all
}

func address(pair []string) string {
	if len(pair) != 2 || pair[0] == "" {
		return ""
	}
	return net.JoinHostPort(pair[0], pair[1])
}
