package admin

import (
	"errors"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

const (
	// maxConns is the maximum number of open connections of the admin endpoint, if descriptors are plentiful.
	maxConns = 256

	// requestGrace is how long a new connection is safe from eviction, so that its first request can be read.
	requestGrace = 20 * time.Millisecond
	// responseGrace is how long a query is safe from eviction.
	responseGrace = 100 * time.Millisecond
	// retryInterval is how often a new connection checks whether another one can be evicted.
	retryInterval = 5 * time.Millisecond
)

// connLimit returns the maximum number of connections for a limit of open files. The connections must fit into the
// descriptors that the server keeps free of traffic, and leave some of them for health checks.
func connLimit(openFiles uint64) int { return int(min(max(openFiles/16, 4), maxConns)) }

// limited is a listener with a maximum number of open connections. At the maximum, a new connection evicts one that is
// idle or slow. Otherwise any client could block the probes, and a supervisor would restart a healthy process.
type limited struct {
	net.Listener
	max int

	mu     sync.Mutex
	conns  []*limitedConn
	spare  *os.File // closed to accept a connection when no other descriptor is left; may be nil
	closed bool
}

func limit(ln net.Listener) net.Listener {
	l := &limited{Listener: ln, max: maxConns}
	if files := new(syscall.Rlimit); syscall.Getrlimit(syscall.RLIMIT_NOFILE, files) == nil {
		l.max = connLimit(files.Cur)
	}
	l.keepSpare()
	return l
}

// keepSpare opens the spare descriptor if it is missing. The caller holds the lock.
func (l *limited) keepSpare() {
	if l.spare == nil && !l.closed {
		l.spare, _ = os.Open(os.DevNull) // tried again when the next connection ends
	}
}

// Accept implements net.Listener.
func (l *limited) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	for errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		// accept fails even if no client waits, and other goroutines would take a descriptor that is freed too early.
		if l.awaitClient() && !l.freeDescriptor() {
			time.Sleep(retryInterval)
		}
		conn, err = l.Listener.Accept()
	}
	if err != nil {
		return nil, err
	}
	c := &limitedConn{Conn: conn, listener: l}
	for !l.admit(c, time.Now()) {
		if !l.evict(time.Now()) {
			time.Sleep(retryInterval)
		}
	}
	return c, nil
}

// awaitClient waits briefly for a connection in the accept queue. It returns false only if there certainly is none.
func (l *limited) awaitClient() (waiting bool) {
	socket, ok := l.Listener.(syscall.Conn)
	if !ok {
		return true
	}
	raw, err := socket.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { waiting = pollReadable(fd, 50*time.Millisecond) }) // delays Close
	}
	return waiting || err != nil
}

// pollReadable reports whether a descriptor becomes readable within the timeout.
func pollReadable(fd uintptr, timeout time.Duration) bool {
	const pollIn = 1
	request := struct {
		fd              int32
		events, revents int16
	}{fd: int32(fd), events: pollIn}
	wait := syscall.NsecToTimespec(timeout.Nanoseconds())
	n, _, errno := syscall.Syscall6(syscall.SYS_PPOLL,
		uintptr(unsafe.Pointer(&request)), 1, uintptr(unsafe.Pointer(&wait)), 0, 0, 0)
	return errno == 0 && n > 0
}

// freeDescriptor closes the spare descriptor, after evicting a connection to replace it if necessary.
func (l *limited) freeDescriptor() bool {
	closeSpare := func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		spare := l.spare
		l.spare = nil
		return spare != nil && spare.Close() == nil
	}
	return closeSpare() || (l.evict(time.Now()) && closeSpare())
}

// admit counts a connection if there is room for it. A closed listener always admits its last connection, because the
// process that inherits the socket cannot serve that client.
func (l *limited) admit(c *limitedConn, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed && len(l.conns) >= l.max {
		return false
	}
	c.accepted, c.since = now, now
	l.conns = append(l.conns, c)
	return true
}

// evict closes one connection. It returns false if none may be closed yet.
func (l *limited) evict(now time.Time) bool {
	c := l.victim(now)
	if c != nil {
		_ = c.Close()
	}
	return c != nil
}

// victim returns the connection that has waited longest for its client. If most connections are serving queries, as
// with clients that do not read the responses, the oldest query is a candidate too. The result may be nil.
func (l *limited) victim(now time.Time) *limitedConn {
	l.mu.Lock()
	defer l.mu.Unlock()
	var idle, query *limitedConn
	queries := 0
	for _, c := range l.conns {
		switch {
		case c.activity == awaitingClient && now.Sub(c.accepted) >= requestGrace:
			if idle == nil || c.since.Before(idle.since) {
				idle = c
			}
		case c.activity == servingQuery:
			queries++
			if query == nil || c.since.Before(query.since) {
				query = c
			}
		}
	}
	if idle == nil && 2*queries > len(l.conns) && now.Sub(query.since) >= responseGrace {
		return query
	}
	return idle
}

// Close implements net.Listener.
func (l *limited) Close() error {
	l.mu.Lock()
	l.closed = true
	if l.spare != nil {
		_ = l.spare.Close()
		l.spare = nil
	}
	l.mu.Unlock()
	return l.Listener.Close()
}

// activity is what a connection is doing. It decides whether the connection may be evicted.
type activity uint8

const (
	awaitingClient activity = iota // idle, or in a handshake or an unfinished request
	servingQuery                   // the client can safely repeat the request
	servingCommand                 // never evicted, because the client needs the result; probes count as commands
)

// limitedConn is a connection of a limited listener.
type limitedConn struct {
	net.Conn
	listener *limited
	closed   atomic.Bool

	// The listener's lock guards these fields.
	accepted time.Time
	activity activity
	since    time.Time // start of the activity
}

func (c *limitedConn) setActivity(a activity, now time.Time) {
	c.listener.mu.Lock()
	defer c.listener.mu.Unlock()
	c.activity, c.since = a, now
}

// Close implements net.Conn.
func (c *limitedConn) Close() error {
	err := c.Conn.Close()
	l := c.listener
	if !c.closed.Swap(true) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.conns = slices.DeleteFunc(l.conns, func(other *limitedConn) bool { return other == c })
		l.keepSpare()
	}
	return err
}

// trackActivity tells the listener while a connection is serving a request. The body of a command must have been read.
func (m router) trackActivity(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c := peerOf(r).limited; c != nil {
			a := servingCommand
			if (r.Method == http.MethodGet || r.Method == http.MethodHead) && m.needs(r) != rightProbe {
				a = servingQuery
			}
			c.setActivity(a, time.Now())
			defer func() { c.setActivity(awaitingClient, time.Now()) }()
		}
		next.ServeHTTP(w, r)
	})
}
