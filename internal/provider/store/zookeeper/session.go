package zookeeper

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/provider/store"
)

const (
	dialTimeout    = store.DialTimeout
	sessionTimeout = 30 * time.Second // the server ends a session that is idle for this long
	maxPacket      = 64 << 20         // bytes; by default, a node holds at most 1 MiB
)

// Opcodes, and the reserved transaction IDs (xid) of special packets.
const (
	opExists      = 3
	opGetData     = 4
	opGetChildren = 8
	opPing        = 11
	opAuth        = 100

	eventPacket = -1
	pingPacket  = -2
	authPacket  = -4
)

// errorCode is the error in a response.
type errorCode int32

const (
	noNode     errorCode = -101
	noAuth     errorCode = -102
	authFailed errorCode = -115
)

func (e errorCode) Error() string {
	switch e {
	case noNode:
		return "no such node"
	case noAuth:
		return "the user may not read it"
	case authFailed:
		return "user or password is wrong"
	}
	return fmt.Sprintf("ZooKeeper refuses it with error %d", int32(e))
}

// session implements the ZooKeeper protocol. It is not safe for concurrent use.
type session struct {
	conn net.Conn
	in   *bufio.Reader
	sent int32 // xid of the last request

	watched map[string]bool // the paths whose events are recorded
	changed map[string]bool // the watched paths with an event
}

// connect starts a session. The connection is closed when ctx ends.
func connect(ctx context.Context, endpoint, username, password string) (*session, error) {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", endpoint)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	s := &session{conn: conn, in: bufio.NewReader(conn)}
	if err := s.begin(username, password); err != nil {
		conn.Close()
		return nil, fmt.Errorf("%s: %w", endpoint, err)
	}
	return s, nil
}

func (s *session) begin(username, password string) error {
	if err := s.conn.SetDeadline(time.Now().Add(dialTimeout)); err != nil {
		return err
	}
	const timeout = int32(sessionTimeout / time.Millisecond)
	hello := packet{}.int32(0).int64(0).int32(timeout).int64(0).text(string(make([]byte, 16)))
	if err := s.write(hello); err != nil {
		return err
	}
	response, err := s.packet()
	if err != nil {
		return err
	}
	response.readInt32()
	if response.readInt32() <= 0 || response.bad {
		return errors.New("the server begins no session")
	}
	if username+password == "" {
		return nil
	}
	if err := s.write(packet{}.int32(authPacket).int32(opAuth).int32(0).text("digest").text(username + ":" +
		password)); err != nil {
		return err
	}
	_, err = s.response(authPacket)
	return err
}

func (s *session) write(packets ...packet) error {
	var all []byte
	for _, p := range packets {
		all = binary.BigEndian.AppendUint32(all, uint32(len(p)))
		all = append(all, p...)
	}
	_, err := s.conn.Write(all)
	return err
}

func (s *session) packet() (*reader, error) {
	var length [4]byte
	if _, err := io.ReadFull(s.in, length[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(length[:])
	if n > maxPacket {
		return nil, errors.New("the answer is not that of ZooKeeper")
	}
	body := make([]byte, n)
	_, err := io.ReadFull(s.in, body)
	return &reader{rest: body}, err
}

// response returns the response with the given xid. It records any watch events that precede it.
func (s *session) response(number int32) (*reader, error) {
	for {
		r, err := s.packet()
		if err != nil {
			return nil, err
		}
		of := r.readInt32()
		r.readInt64() // zxid
		code := r.readInt32()
		switch {
		case r.bad:
			return nil, errors.New("the answer is not that of ZooKeeper")
		case of == eventPacket:
			r.readInt64() // the type of the event, and the state of the session
			if path := r.readText(); s.watched[path] {
				s.changed[path] = true
			}
		case of == number && code != 0:
			return nil, errorCode(code)
		case of == number:
			return r, nil
		}
	}
}

// request is a read of a node. It also sets a watch on the node.
type request struct {
	kind int32
	path string
}

// pipeline pipelines requests and calls use with each response, in order.
func (s *session) pipeline(requests []request, use func(asked request, r *reader, err error) error) error {
	const together = 200 // requests in flight
	for now := range slices.Chunk(requests, together) {
		if err := s.conn.SetDeadline(time.Now().Add(sessionTimeout)); err != nil {
			return err
		}
		var packets []packet
		for i, r := range now {
			packets = append(packets, packet{}.int32(s.sent+int32(i)+1).int32(r.kind).text(r.path).bool(true))
		}
		if err := s.write(packets...); err != nil {
			return err
		}
		for _, asked := range now {
			s.sent++
			r, err := s.response(s.sent)
			if _, refused := errors.AsType[errorCode](err); err != nil && !refused {
				return err
			}
			if err := use(asked, r, err); err != nil {
				return err
			}
		}
	}
	return nil
}

// wait returns after a watch event or after d, and sends pings to keep the session alive.
func (s *session) wait(d time.Duration) error {
	for end := time.Now().Add(d); len(s.changed) == 0 && time.Now().Before(end); {
		if err := s.conn.SetDeadline(time.Now().Add(min(time.Until(end), sessionTimeout/6))); err != nil {
			return err
		}
		if _, err := s.in.Peek(1); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		if err := s.ping(dialTimeout); err != nil {
			return err
		}
	}
	return nil
}

// ping receives the events for all writes that the server has applied, because they precede the response.
func (s *session) ping(timeout time.Duration) error {
	if err := s.conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if err := s.write(packet{}.int32(pingPacket).int32(opPing)); err != nil {
		return err
	}
	_, err := s.response(pingPacket)
	return err
}

// packet is a request, or a part of one. Its methods append a value.
type packet []byte

func (p packet) int32(v int32) packet { return binary.BigEndian.AppendUint32(p, uint32(v)) }
func (p packet) int64(v int64) packet { return binary.BigEndian.AppendUint64(p, uint64(v)) }
func (p packet) text(v string) packet { return append(p.int32(int32(len(v))), v...) }

func (p packet) bool(v bool) packet {
	if v {
		return append(p, 1)
	}
	return append(p, 0)
}

// reader decodes a response. If the response is too short, bad is set and all further values are zero.
type reader struct {
	rest []byte
	bad  bool
}

func (r *reader) take(n int) []byte {
	if n < 0 || n > len(r.rest) {
		r.bad, r.rest = true, nil
		return nil
	}
	taken := r.rest[:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *reader) readInt32() int32 {
	if b := r.take(4); b != nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

func (r *reader) readInt64() int64 {
	if b := r.take(8); b != nil {
		return int64(binary.BigEndian.Uint64(b))
	}
	return 0
}

// readText reads a string. The length -1 encodes null.
func (r *reader) readText() string {
	if n := r.readInt32(); n > 0 {
		return string(r.take(int(n)))
	}
	return ""
}
