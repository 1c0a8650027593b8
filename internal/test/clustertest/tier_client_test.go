//go:build system && !race

package clustertest

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	requestInterval = 100 * time.Millisecond
	patience        = 12 * time.Second // of a TCP client; longer than holdFor
	slow            = 900*time.Millisecond + slack

	// Each TCP service has this many long-lived connections, which are replaced in turn.
	longLived = 8
	lifetime  = 16 * time.Second
)

// clients send requests until their context ends.
type clients struct {
	*tier
	ctx     context.Context
	running sync.WaitGroup
}

func (c *tier) startClients() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	all := &clients{tier: c, ctx: ctx}
	for _, s := range c.services() {
		if s.network == "udp" {
			for _, source := range c.site.sources {
				all.running.Go(func() { all.sendDatagrams(s, source) })
			}
			continue
		}
		all.running.Go(func() { all.connectRepeatedly(s, nil, requestInterval) })
		for slot := range longLived {
			all.running.Go(func() { all.stayConnected(s, slot) })
		}
	}
	if c.db != nil && c.wildcard && !c.keepClient { // every node can serve, so every node must know the primary
		for _, n := range c.nodes {
			all.running.Go(func() { all.connectRepeatedly(c.db, n, 3*requestInterval) })
		}
	}
	return func() { cancel(); all.running.Wait() }
}

func (c *clients) pause(d time.Duration) (running bool) {
	select {
	case <-c.ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func (c *clients) dial(s *service, source, to netip.Addr) (conn net.Conn, err error) {
	d := net.Dialer{Timeout: patience, LocalAddr: &net.TCPAddr{IP: source.AsSlice()}}
	if s.network == "udp" {
		d.LocalAddr = &net.UDPAddr{IP: source.AsSlice()}
	}
	c.site.client.Do(func() { conn, err = d.DialContext(c.ctx, s.network, netip.AddrPortFrom(to, s.port).String()) })
	return conn, err
}

// open connects, logs in, and asks which server has answered. The session is nil after an error.
func (c *clients) open(s *service, source int, through *node) (*session, attempt) {
	to, a := c.site.address, attempt{service: s, start: time.Now()}
	if through != nil {
		to, a.through = through.front, through.name
	}
	conn, err := c.dial(s, c.site.sources[source%len(c.site.sources)], to)
	if err != nil {
		return nil, c.finish(a, "", err)
	}
	a.client = conn.LocalAddr().String()
	abort := context.AfterFunc(c.ctx, func() { _ = conn.Close() })
	open := &session{Conn: conn, r: bufio.NewReader(conn), close: func() { abort(); _ = conn.Close() }}
	_ = conn.SetDeadline(a.start.Add(patience))
	address := ""
	if err = s.protocol.login(open); err == nil {
		address, err = s.protocol.who(open)
	}
	if a = c.finish(a, address, err); a.err != nil {
		open.close()
		return nil, a
	}
	return open, a
}

// finish completes and records an attempt, unless the end of the run has aborted it early.
func (c *clients) finish(a attempt, address string, err error) attempt {
	a.end, a.err = time.Now(), err
	if i := slices.IndexFunc(a.service.servers, func(s *server) bool { return s.addr.Addr().String() == address }); i >= 0 {
		a.server = a.service.servers[i]
	} else if err == nil {
		a.err = fmt.Errorf("unknown server %q", address)
	}
	if c.ctx.Err() == nil || (a.end.Sub(a.start) > overdue && !a.inSession) {
		c.attempted(a)
	}
	return a
}

// connectRepeatedly opens a connection at every interval, also while earlier ones wait.
func (c *clients) connectRepeatedly(s *service, through *node, interval time.Duration) {
	for i := 0; c.pause(interval); i++ {
		c.running.Go(func() {
			if open, _ := c.open(s, i, through); open != nil {
				open.close()
			}
		})
	}
}

// stayConnected keeps a connection busy. On half of the app connections only the server sends, as in a download.
func (c *clients) stayConnected(s *service, slot int) {
	for keep := lifetime * time.Duration(slot+1) / longLived; c.pause(requestInterval); keep = lifetime {
		open, first := c.open(s, slot, nil)
		if open == nil {
			continue
		}
		next, pause := s.protocol.who, 2*requestInterval
		if s == c.app && slot >= longLived/2 {
			_, _ = io.WriteString(open, "SUBSCRIBE\r\n")
			next, pause = readRedisAddress, 0
		}
		for (time.Since(first.end) < keep || c.keepConnections.Load()) && c.pause(pause) {
			a := attempt{service: s, client: first.client, inSession: true, start: time.Now()}
			_ = open.SetDeadline(a.start.Add(patience))
			c.awaitingReply.Store(open, a.start)
			address, err := next(open)
			c.awaitingReply.Delete(open)
			if a = c.finish(a, address, err); a.err != nil {
				if c.ctx.Err() == nil || a.end.Sub(a.start) > patience/2 {
					c.lost(loss{opened: first, last: a})
				}
				break
			}
		}
		open.close()
	}
}

// sendDatagrams is a client with a fixed port.
func (c *clients) sendDatagrams(s *service, source netip.Addr) {
	conn, err := c.dial(s, source, c.site.address)
	if err != nil {
		c.Errorf("UDP client: %v", err)
		return
	}
	defer conn.Close()
	buf := make([]byte, 256)
	signature := fmt.Sprintf("client=%s request ", conn.LocalAddr())
	for i := 0; c.pause(2 * requestInterval); i++ {
		if c.pauseDatagrams.Load() {
			continue
		}
		a, question, reply := attempt{service: s, client: conn.LocalAddr().String(), start: time.Now()}, fmt.Sprintf("%s%d", signature, i), ""
		_ = conn.SetDeadline(a.start.Add(slow))
		_, err := io.WriteString(conn, question)
		for err == nil && !strings.HasSuffix(reply, question) {
			var n int
			n, err = conn.Read(buf)
			reply = string(buf[:n])
			if err == nil && !strings.Contains(reply, signature) {
				c.violate(udpSessions, "%s received the response %q", a.client, reply)
			}
		}
		_, a.source, _ = strings.Cut(reply, "source=")
		a.source, _, _ = strings.Cut(a.source, " ")
		c.finish(a, localAddress(reply), err)
	}
}

// session is a client's connection.
type session struct {
	net.Conn
	r     *bufio.Reader
	close func()
}

// protocol is the smallest client of a database. who returns the IP address of the server.
type protocol struct {
	login func(*session) error
	who   func(*session) (string, error)
}

var redisProtocol = protocol{
	login: func(*session) error { return nil },
	who: func(s *session) (string, error) {
		if _, err := io.WriteString(s, "CLIENT INFO\r\n"); err != nil {
			return "", err
		}
		return readRedisAddress(s)
	},
}

func readRedisAddress(s *session) (string, error) {
	line, err := s.r.ReadString('\n')
	if err != nil {
		return "", err
	}
	var size int
	if _, err := fmt.Sscanf(line, "$%d", &size); err != nil {
		return "", fmt.Errorf("the reply is %q", line)
	}
	text := make([]byte, size+2)
	_, err = io.ReadFull(s.r, text)
	return localAddress(string(text)), err
}

// localAddress returns the IP address in the field laddr of CLIENT INFO.
func localAddress(info string) string {
	_, value, _ := strings.Cut(info, "laddr=")
	value, _, _ = strings.Cut(value, " ")
	host, _, _ := net.SplitHostPort(value)
	return host
}

var postgresProtocol = protocol{
	login: func(s *session) error {
		_, err := askPostgres(s, "", "\x00\x03\x00\x00user\x00postgres\x00\x00")
		return err
	},
	who: func(s *session) (string, error) { return askPostgres(s, "Q", "SELECT host(inet_server_addr())\x00") },
}

// askPostgres sends a message, reads until the server is ready again, and returns the first value of the last row.
func askPostgres(s *session, kind, body string) (value string, err error) {
	_, err = s.Write(append(binary.BigEndian.AppendUint32([]byte(kind), uint32(4+len(body))), body...))
	for header := make([]byte, 5); err == nil && header[0] != 'Z'; {
		if _, err = io.ReadFull(s.r, header); err != nil {
			break
		}
		message := make([]byte, binary.BigEndian.Uint32(header[1:])-4)
		_, err = io.ReadFull(s.r, message)
		switch header[0] {
		case 'E':
			err = fmt.Errorf("error %q", message)
		case 'D':
			value = string(message[6:])
		}
	}
	return value, err
}

var mysqlProtocol = protocol{
	login: func(s *session) error {
		if _, err := readMySQL(s); err != nil {
			return err
		}
		const protocol41AndSecureConnection, maxPacket, charset = "\x01\x82\x00\x00", "\x00\x00\x00\x01", "\x21"
		_, err := askMySQL(s, 1, protocol41AndSecureConnection+maxPacket+charset+strings.Repeat("\x00", 23)+"weir\x00\x00", 1)
		return err
	},
	who: func(s *session) (string, error) {
		packets, err := askMySQL(s, 0, "\x03SELECT @@bind_address", 5) // column count, column, EOF, row, EOF
		if err != nil {
			return "", err
		}
		return string(packets[3][1:]), nil
	},
}

func askMySQL(s *session, sequence byte, body string, replies int) (packets [][]byte, err error) {
	_, err = s.Write(append([]byte{byte(len(body)), 0, 0, sequence}, body...))
	for err == nil && len(packets) < replies {
		var packet []byte
		packet, err = readMySQL(s)
		packets = append(packets, packet)
	}
	return packets, err
}

func readMySQL(s *session) ([]byte, error) {
	header := make([]byte, 4)
	if _, err := io.ReadFull(s.r, header); err != nil {
		return nil, err
	}
	packet := make([]byte, binary.LittleEndian.Uint32(header)&0xffffff)
	_, err := io.ReadFull(s.r, packet)
	if err == nil && len(packet) > 0 && packet[0] == 0xff {
		err = fmt.Errorf("error %q", packet[1:])
	}
	return packet, err
}
