//go:build system && !race

package clustertest

import (
	"bufio"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// service is a group of servers behind one entrypoint.
type service struct {
	name     string
	network  string // tcp or udp
	port     uint16 // of the entrypoint
	check    object
	protocol protocol
	servers  []*server

	primary  *server // nil = the service has no roles
	replaced *server // a former primary that does not follow the current one; nil = none
}

// trueHealth returns what a correct health check says about a server between events.
func (s *service) trueHealth(of *server) string {
	if s.primary != nil && s.primary != of {
		return "down"
	}
	return "up"
}

// server is a stand-in or a real database. A nil function means that the server does not support the event.
type server struct {
	name string
	addr netip.AddrPort

	crash, hang func()
	restore     func() // after crash or hang, in the previous role
	promote     func()
	follow      func(primary *server)
	pauseAPI    func(time.Duration) // of Patroni

	down      bool    // it has not been restored since it was replaced
	forbidden *window // open while it is not the primary
}

func (c *tier) startServers() {
	c.app = c.standIns(&service{name: "app", network: "tcp", port: 8000, check: object{"type": "redis"}, protocol: redisProtocol})
	if c.udp {
		c.echo = c.standIns(&service{name: "echo", network: "udp", port: 7000, check: object{"type": "udp", "send": "who", "expect": "laddr"}})
	}
	switch c.database {
	case "":
		return
	case "standIn":
		c.db = c.standIns(&service{name: "db", network: "tcp", port: 6379, check: object{"type": "redis", "role": "primary"}, protocol: redisProtocol})
		for _, replica := range c.db.servers[1:] {
			replica.follow(c.db.servers[0])
		}
	default:
		c.db = c.realDatabase()
	}
	c.db.primary = c.db.servers[0]
	for _, replica := range c.db.servers[1:] {
		replica.forbidden = c.forbid(singleWriter, replica, 0)
	}
}

// standIn is a server that speaks enough of the Redis protocol for health checks, role checks and clients, or that answers datagrams.
type standIn struct {
	tier    *tier
	host    *weirtest.Host
	network string
	addr    netip.AddrPort

	mu       sync.Mutex
	sockets  map[io.Closer]bool // nil = crashed
	thawed   chan struct{}      // closed unless it hangs
	primary  *standIn           // nil = it is a primary
	runID    string
	replID   string
	replID2  string // of the primary that it followed before its promotion
	offset2  int64
	handlers sync.WaitGroup
}

func (c *tier) standIns(s *service) *service {
	all := make(map[*server]*standIn)
	for i, h := range c.site.machines {
		in := &standIn{tier: c, host: h, network: s.network, addr: netip.AddrPortFrom(c.backAddr(h), s.port+1), thawed: make(chan struct{})}
		in.restore()
		c.Cleanup(func() { in.crash(); in.thaw(); in.handlers.Wait() })
		one := &server{
			name: fmt.Sprintf("%s-%d", s.name, i+1), addr: in.addr, crash: in.crash, hang: in.hang, restore: in.restore, promote: in.promote,
			follow: func(primary *server) { in.locked(func() { in.primary = all[primary] }) },
		}
		all[one], s.servers = in, append(s.servers, one)
	}
	return s
}

func (s *standIn) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func newID() string {
	id := make([]byte, 20)
	_, _ = rand.Read(id)
	return hex.EncodeToString(id)
}

func (s *standIn) crash() {
	s.locked(func() {
		for socket := range s.sockets {
			_ = socket.Close()
		}
		s.sockets = nil
	})
}

func (s *standIn) hang() { s.locked(func() { s.thawed = make(chan struct{}) }) }

func (s *standIn) thaw() {
	s.locked(func() {
		select {
		case <-s.thawed:
		default:
			close(s.thawed)
		}
	})
}

func (s *standIn) awaitThaw() {
	var thawed chan struct{}
	s.locked(func() { thawed = s.thawed })
	<-thawed
}

func (s *standIn) restore() {
	s.thaw()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sockets != nil {
		return
	}
	s.runID, s.replID, s.replID2, s.offset2 = newID(), newID(), strings.Repeat("0", 40), -1 // like Redis without persistence
	if s.network == "udp" {
		conn := s.tier.listenUDP(s.host, s.addr)
		s.sockets = map[io.Closer]bool{conn: true}
		s.handlers.Go(func() { s.answerDatagrams(conn) })
		return
	}
	ln := s.tier.listenTCP(s.host, s.addr)
	s.sockets = map[io.Closer]bool{ln: true}
	s.handlers.Go(func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			s.handlers.Go(func() { s.serve(conn) })
		}
	})
}

func (s *standIn) promote() {
	followed, _ := s.followed()
	s.locked(func() { s.primary, s.replID, s.replID2, s.offset2 = nil, newID(), followed, s.offset()+1 })
}

func (s *standIn) offset() int64 { return time.Since(s.tier.created).Milliseconds() }

// followed returns the replication ID of a replica's primary, and whether the link to it is up.
func (s *standIn) followed() (id string, linked bool) {
	var primary *standIn
	s.locked(func() { primary = s.primary })
	if primary != nil {
		primary.locked(func() { id, linked = primary.replID, primary.sockets != nil })
	}
	return id, linked
}

func (s *standIn) answerDatagrams(conn *net.UDPConn) {
	buf := make([]byte, 256)
	for n, from, err := conn.ReadFromUDPAddrPort(buf); err == nil; n, from, err = conn.ReadFromUDPAddrPort(buf) {
		s.awaitThaw()
		_, _ = conn.WriteToUDPAddrPort(fmt.Appendf(nil, "laddr=%s source=%s %s", s.addr, from, buf[:n]), from)
	}
}

func (s *standIn) serve(conn net.Conn) {
	defer conn.Close()
	crashed := false
	s.locked(func() {
		if crashed = s.sockets == nil; !crashed {
			s.sockets[conn] = true
		}
	})
	defer s.locked(func() { delete(s.sockets, conn) })
	for r := bufio.NewReader(conn); !crashed; {
		command, err := readCommand(r)
		if w := s.tier.waiters.named(command); w != nil {
			_ = conn.(*net.TCPConn).SetKeepAlive(false)
			w.server.Store(conn.(*net.TCPConn))
		}
		for err == nil {
			s.awaitThaw()
			_, err = io.WriteString(conn, s.reply(command))
			if command != "SUBSCRIBE" {
				break
			}
			time.Sleep(requestInterval)
		}
		if err != nil {
			return
		}
	}
}

// readCommand returns the first word of an inline command or of an array.
func readCommand(r *bufio.Reader) (command string, err error) {
	line, err := r.ReadString('\n')
	if count, isArray := strings.CutPrefix(strings.TrimSpace(line), "*"); isArray {
		words, _ := strconv.Atoi(count)
		for i := range 2 * words {
			next, readErr := r.ReadString('\n')
			err = readErr
			if i == 1 {
				line = next
			}
		}
	}
	command, _, _ = strings.Cut(strings.TrimSpace(line), " ")
	return strings.ToUpper(command), err
}

func bulk(text string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text) }

func (s *standIn) reply(command string) string {
	followed, linked := s.followed()
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case command == "PING":
		return "+PONG\r\n"
	case strings.HasPrefix(command, checksumCommand):
		return withChecksum(command)
	case command == "CLIENT" || command == "SUBSCRIBE":
		return bulk(fmt.Sprintf("laddr=%s \n", s.addr))
	case command == "ROLE" && s.primary == nil:
		return fmt.Sprintf("*3\r\n%s:%d\r\n*0\r\n", bulk("master"), s.offset())
	case command == "ROLE" && linked:
		return fmt.Sprintf("*5\r\n%s%s:%d\r\n%s:%d\r\n", bulk("slave"), bulk(s.primary.addr.Addr().String()), s.primary.addr.Port(), bulk("connected"), s.offset())
	case command == "ROLE":
		return fmt.Sprintf("*5\r\n%s%s:%d\r\n%s:-1\r\n", bulk("slave"), bulk(s.primary.addr.Addr().String()), s.primary.addr.Port(), bulk("connect"))
	case command == "INFO":
		role, id := "role:master", s.replID
		if s.primary != nil {
			id, role = followed, fmt.Sprintf("role:slave\r\nmaster_host:%s\r\nmaster_port:%d\r\nmaster_link_status:%s",
				s.primary.addr.Addr(), s.primary.addr.Port(), map[bool]string{true: "up", false: "down"}[linked])
		}
		return bulk(fmt.Sprintf("run_id:%s\r\n%s\r\nmaster_replid:%s\r\nmaster_replid2:%s\r\nmaster_repl_offset:%d\r\nsecond_repl_offset:%d\r\n",
			s.runID, role, id, s.replID2, s.offset(), s.offset2))
	}
	return "-ERR unknown command\r\n"
}
