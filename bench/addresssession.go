package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"time"
)

const (
	sessionCount = 20
	queryPause   = 500 * time.Millisecond
)

var errStandby = errors.New("the server is a standby")

// databaseSession is a session with PostgreSQL 14 or later.
type databaseSession struct {
	conn    net.Conn
	in      *bufio.Reader
	backend string // process ID
	standby bool

	number int
	lost   bool
}

func startupMessage() []byte {
	body := "\x00\x03\x00\x00user\x00" + trustedUser + "\x00\x00"
	return append(binary.BigEndian.AppendUint32(nil, uint32(4+len(body))), body...)
}

func queryMessage(query string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{'Q'}, uint32(5+len(query))), query+"\x00"...)
}

// login opens a session from a host. The timeout remains as the connection's deadline.
func login(from *sceneHost, addr string, timeout time.Duration) (*databaseSession, error) {
	deadline := time.Now().Add(timeout)
	conn, err := from.dial(net.JoinHostPort(addr, "5432"), timeout)
	if err != nil {
		return nil, err
	}
	_ = conn.SetDeadline(deadline) // fails only for a closed connection
	s := &databaseSession{conn: conn, in: bufio.NewReader(conn)}
	if _, err := s.exchange(startupMessage()); err != nil {
		conn.Close()
		return nil, err
	}
	return s, nil
}

// exchange sends a message, and reads until the server is ready again. It returns the value of a result with one column.
func (s *databaseSession) exchange(message []byte) (value string, err error) {
	if _, err := s.conn.Write(message); err != nil {
		return "", err
	}
	for {
		var head [5]byte
		if _, err := io.ReadFull(s.in, head[:]); err != nil {
			return "", err
		}
		size := binary.BigEndian.Uint32(head[1:]) - 4
		if size > 1<<16 {
			return "", fmt.Errorf("unexpected message %q", head)
		}
		body := make([]byte, size)
		if _, err := io.ReadFull(s.in, body); err != nil {
			return "", err
		}
		switch kind := head[0]; {
		case kind == 'Z':
			return value, nil
		case kind == 'E':
			return "", fmt.Errorf("error from PostgreSQL: %q", body)
		case kind == 'K' && size >= 4:
			s.backend = fmt.Sprint(binary.BigEndian.Uint32(body))
		case kind == 'S' && string(body) == "in_hot_standby\x00on\x00":
			s.standby = true
		case kind == 'D' && size >= 6:
			value = string(body[6:])
		}
	}
}

// openSessions opens the sessions that a fault may cost.
func openSessions(client *sceneHost) (sessions []*databaseSession, err error) {
	for i := range sessionCount {
		s, err := login(client, sceneVirtual, readyLimit)
		if err != nil {
			return nil, fmt.Errorf("open session %d: %w", i, err)
		}
		if s.standby {
			return nil, fmt.Errorf("open session %d: %w", i, errStandby)
		}
		_ = s.conn.SetDeadline(time.Time{}) // fails only for a closed connection
		s.number = i
		sessions = append(sessions, s)
	}
	return sessions, nil
}

// work uses the session until ctx ends, and then checks that it still has the same backend. A quarter of the sessions
// send short queries, a quarter always wait for a slow query, and the rest are idle.
func (s *databaseSession) work(ctx context.Context) {
	const short, slow = "select pg_backend_pid()", "select pg_backend_pid() from pg_sleep(1)"
	_ = pause(ctx, time.Duration(s.number)*time.Second/sessionCount) // spreads the queries
	for ctx.Err() == nil && !s.lost {
		switch s.number % 4 {
		case 0:
			s.query(short)
			_ = pause(ctx, queryPause)
		case 2:
			s.query(slow)
		default:
			<-ctx.Done()
		}
	}
	if !s.lost {
		s.query(short)
	}
}

// query runs a query that returns the backend's process ID, and marks the session as lost if that fails.
func (s *databaseSession) query(text string) {
	backend, err := s.exchange(queryMessage(text))
	if err == nil && backend != s.backend {
		err = fmt.Errorf("backend %s has replaced backend %s", backend, s.backend)
	}
	if err != nil {
		log.Printf("session %d (%s) is lost: %v", s.number, []string{"short queries", "idle", "slow queries", "idle"}[s.number%4], err)
		s.lost = true
	}
}
