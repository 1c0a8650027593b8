package handover

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	maxPacket   = 32 << 10 // bytes in a packet, below the smallest send buffer
	maxRights   = 253      // descriptors in a packet; the kernel refuses more (SCM_MAX_FD)
	maxMessage  = 64 << 20 // bytes in a message
	maxFiles    = 1 << 20  // descriptors in a message
	sendTimeout = 10 * time.Second
)

// Link is one end of the connection between two processes. Send may be called from any goroutine, Receive from one.
type Link struct {
	conn        *net.UnixConn
	send        sync.Mutex
	interrupted atomic.Bool
}

// Message is a received message. The receiver owns the descriptors in Files, which are close-on-exec.
type Message struct {
	Kind    string          `json:"kind"`
	Content json.RawMessage `json:"content"`
	Files   []int           `json:"-"`
}

// Decode decodes the message's value.
func (m *Message) Decode(into any) error {
	if err := json.Unmarshal(m.Content, into); err != nil {
		return fmt.Errorf("handover message %q: %w", m.Kind, err)
	}
	return nil
}

// CloseFiles closes the descriptors of a message that is not used.
func (m *Message) CloseFiles() {
	for _, fd := range m.Files {
		_ = syscall.Close(fd)
	}
	m.Files = nil
}

// newLink makes a Link of an end of the socket pair and closes file.
func newLink(file *os.File) (*Link, error) {
	defer file.Close()
	conn, err := net.FileConn(file)
	if err != nil {
		return nil, fmt.Errorf("handover: %w", err)
	}
	unix, ok := conn.(*net.UnixConn)
	if !ok {
		_ = conn.Close()
		return nil, errors.New("handover: the inherited descriptor is not a Unix socket")
	}
	return &Link{conn: unix}, nil
}

// Attach makes a Link of a file that Detach has returned, and closes the file.
func Attach(file *os.File) (*Link, error) { return newLink(file) }

// Detach interrupts and closes the Link and returns its connection, for another process. The other end does not notice.
func (l *Link) Detach() (*os.File, error) {
	l.Interrupt()
	file, err := l.conn.File()
	if err != nil {
		return nil, fmt.Errorf("handover: %w", err)
	}
	return file, l.conn.Close()
}

// Close ends the connection. The other process receives io.EOF.
func (l *Link) Close() error { return l.conn.Close() }

// ErrInterrupted is returned by Receive after Interrupt.
var ErrInterrupted = errors.New("handover: interrupted")

// Interrupt makes the current and all later calls of Receive return ErrInterrupted. It may be called from any goroutine.
func (l *Link) Interrupt() {
	l.interrupted.Store(true)
	_ = l.conn.SetReadDeadline(time.Unix(1, 0)) // fails only on a closed connection
}

// Send sends a message with descriptors, of which the receiver gets copies. It fails if the other process does not
// receive.
func (l *Link) Send(kind string, content any, files ...int) error {
	value, err := json.Marshal(content)
	if err != nil {
		return fmt.Errorf("handover message %q: %w", kind, err)
	}
	text, err := json.Marshal(Message{Kind: kind, Content: value})
	if err != nil {
		return fmt.Errorf("handover message %q: %w", kind, err)
	}
	if len(text) > maxMessage || len(files) > maxFiles {
		return fmt.Errorf("handover message %q is too large: %d bytes, %d descriptors", kind, len(text), len(files))
	}
	l.send.Lock()
	defer l.send.Unlock()
	if err := l.conn.SetWriteDeadline(time.Now().Add(sendTimeout)); err != nil {
		return fmt.Errorf("handover message %q: %w", kind, err)
	}
	for {
		bytes, rights := min(len(text), maxPacket), min(len(files), maxRights)
		last := byte(1)
		if bytes < len(text) || rights < len(files) {
			last = 0
		}
		var control []byte
		if rights > 0 {
			control = syscall.UnixRights(files[:rights]...)
		}
		if _, _, err := l.conn.WriteMsgUnix(append([]byte{last}, text[:bytes]...), control, nil); err != nil {
			return fmt.Errorf("handover message %q: %w", kind, err)
		}
		if text, files = text[bytes:], files[rights:]; last == 1 {
			return nil
		}
	}
}

// Receive waits for a message until the deadline; the zero time means that there is none. It returns io.EOF when the other
// process has ended.
func (l *Link) Receive(deadline time.Time) (*Message, error) {
	err := l.conn.SetReadDeadline(deadline)
	if l.interrupted.Load() {
		return nil, ErrInterrupted
	}
	if err != nil {
		return nil, fmt.Errorf("handover: %w", err)
	}
	m := new(Message)
	text, err := l.receive(m)
	if err != nil && l.interrupted.Load() {
		err = ErrInterrupted
	}
	if err == nil {
		if err = json.Unmarshal(text, m); err != nil {
			err = fmt.Errorf("handover: malformed message: %w", err)
		}
	}
	if err != nil {
		m.CloseFiles()
		return nil, err
	}
	return m, nil
}

// receive collects the packets of a message.
func (l *Link) receive(m *Message) (text []byte, err error) {
	packet, control := make([]byte, 1+maxPacket), make([]byte, syscall.CmsgSpace(4*maxRights))
	for {
		n, rights, flags, _, err := l.conn.ReadMsgUnix(packet, control)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, fmt.Errorf("handover: %w", err)
		}
		files, parseErr := descriptors(control[:rights])
		m.Files = append(m.Files, files...)
		switch {
		case n == 0:
			return nil, io.EOF
		case parseErr != nil:
			return nil, fmt.Errorf("handover: %w", parseErr)
		case flags&syscall.MSG_CTRUNC != 0:
			return nil, errors.New("handover: not all descriptors could be received; check the limit of open files")
		case flags&syscall.MSG_TRUNC != 0, len(text)+n > maxMessage+1, len(m.Files) > maxFiles:
			return nil, errors.New("handover: the message is too large")
		}
		text = append(text, packet[1:n]...)
		if packet[0] == 1 {
			return text, nil
		}
	}
}

// descriptors returns the descriptors in a control message.
func descriptors(control []byte) (files []int, err error) {
	messages, err := syscall.ParseSocketControlMessage(control)
	if err != nil {
		return nil, err
	}
	for i := range messages {
		some, err := syscall.ParseUnixRights(&messages[i])
		if err != nil {
			return files, err
		}
		files = append(files, some...)
	}
	return files, nil
}
