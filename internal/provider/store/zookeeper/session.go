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
	"time"

	"github.com/weirlb/weir/internal/provider/store"
)

const (
	dialTimeout    = store.DialTimeout
	sessionTimeout = 30 * time.Second // the server ends the session if it hears nothing for so long
	maxPacket      = 64 << 20         // bytes; a node has 1 MiB at most, unless the server is set otherwise
)

// Kinds of requests, and numbers of packets that have none of their own.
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

// errorCode is the code with which a server refuses a request.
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

// session speaks the protocol of ZooKeeper. It is used by one goroutine.
type session struct {
	conn    net.Conn
	in      *bufio.Reader
	sent    int32 // number of the last request
	changed bool  // an event has come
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
	hello := packet{}.int32(0).int64(0).int32(int32(sessionTimeout / time.Millisecond)).int64(0).text(string(make([]byte, 16)))
	if err := s.write(hello); err != nil {
		return err
	}
	answer, err := s.packet()
	if err != nil {
		return err
	}
	if answer.readInt32(); answer.readInt32() <= 0 || answer.bad {
		return errors.New("the server begins no session")
	}
	if username+password == "" {
		return nil
	}
	if err := s.write(packet{}.int32(authPacket).int32(opAuth).int32(0).text("digest").text(username + ":" + password)); err != nil {
		return err
	}
	_, err = s.answer(authPacket)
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

// answer returns the answer with a number. It notes events on the way.
func (s *session) answer(number int32) (*reader, error) {
	for {
		r, err := s.packet()
		if err != nil {
			return nil, err
		}
		of := r.readInt32()
		r.readInt64() // number of the last change
		code := r.readInt32()
		switch {
		case r.bad:
			return nil, errors.New("the answer is not that of ZooKeeper")
		case of == eventPacket:
			s.changed = true
		case of == number && code != 0:
			return nil, errorCode(code)
		case of == number:
			return r, nil
		}
	}
}

// request is a question about a node. The server sends an event when the answer changes.
type request struct {
	kind int32
	path string
}

// ask sends requests and passes their answers on, in the same order.
func (s *session) ask(requests []request, use func(asked request, r *reader, err error) error) error {
	const together = 200 // requests that are sent before their answers are read
	for len(requests) > 0 {
		now := requests[:min(len(requests), together)]
		var packets []packet
		for i, r := range now {
			packets = append(packets, packet{}.int32(s.sent+int32(i)+1).int32(r.kind).text(r.path).bool(true))
		}
		if err := s.write(packets...); err != nil {
			return err
		}
		for _, asked := range now {
			s.sent++
			r, err := s.answer(s.sent)
			if _, refused := errors.AsType[errorCode](err); err != nil && !refused {
				return err
			}
			if err := use(asked, r, err); err != nil {
				return err
			}
		}
		requests = requests[len(now):]
	}
	return nil
}

// wait returns after an event, or after d. It keeps the session alive meanwhile.
func (s *session) wait(d time.Duration) error {
	for end := time.Now().Add(d); !s.changed && time.Now().Before(end); {
		if err := s.conn.SetDeadline(time.Now().Add(min(time.Until(end), sessionTimeout/6))); err != nil {
			return err
		}
		if _, err := s.in.Peek(1); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		if err := s.conn.SetDeadline(time.Now().Add(dialTimeout)); err != nil {
			return err
		}
		if err := s.write(packet{}.int32(pingPacket).int32(opPing)); err != nil {
			return err
		}
		if _, err := s.answer(pingPacket); err != nil { // events come before it
			return err
		}
	}
	return nil
}
