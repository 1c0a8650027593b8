// Package handover passes messages and file descriptors between a process and its replacement, without interpreting
// them.
//
// Start gives the new process one end of a socket pair. There is no socket path, so there are no file permissions and
// no races, and both processes have the same privileges. The new process finds its end with Inherited. The first
// message carries the protocol version; a process that does not support that version refuses the handover. A message
// has a kind, a JSON value and descriptors. Receivers ignore unknown fields of the value.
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
	maxPacket   = 32 << 10 // bytes per packet; less than the smallest send buffer
	maxRights   = 253      // descriptors per packet; the kernel's SCM_MAX_FD
	maxMessage  = 64 << 20 // bytes per message
	maxFiles    = 1 << 20  // descriptors per message
	sendTimeout = 10 * time.Second
)

// Link is one end of the connection between two processes. Send is safe for concurrent use; Receive is not.
type Link struct {
	conn        *net.UnixConn
	sending     sync.Mutex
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

// CloseFiles closes the descriptors that remain in Files.
func (m *Message) CloseFiles() {
	for _, fd := range m.Files {
		_ = syscall.Close(fd)
	}
	m.Files = nil
}

// Attach turns a file from Pair or Detach into a Link, and closes the file.
func Attach(file *os.File) (*Link, error) {
	defer file.Close()
	return AttachCopy(file)
}

// AttachCopy is like Attach, but leaves the file open.
func AttachCopy(file *os.File) (*Link, error) {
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

// Detach interrupts and closes the Link, and returns its socket for another process. The peer does not notice.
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

// Shutdown makes current and future calls of Send fail in both processes. Receive returns the messages that were sent
// before, and then io.EOF. It is safe on any goroutine.
func (l *Link) Shutdown() {
	_, _ = l.conn.CloseRead(), l.conn.CloseWrite() // these fail only on a closed connection
}

// ErrInterrupted is returned by Receive after Interrupt.
var ErrInterrupted = errors.New("handover: interrupted")

// Interrupt makes current and future calls of Receive return ErrInterrupted. It is safe on any goroutine.
func (l *Link) Interrupt() {
	l.interrupted.Store(true)
	_ = l.conn.SetReadDeadline(time.Unix(1, 0)) // fails only on a closed connection
}

// Send sends a message. The receiver gets copies of the descriptors. Send fails if the peer stops reading.
func (l *Link) Send(kind string, content any, files ...int) error {
	if err := l.send(kind, content, files); err != nil {
		return fmt.Errorf("handover message %q: %w", kind, err)
	}
	return nil
}

// send splits a message into packets. The first byte of a packet is 1 if the packet is the last one.
func (l *Link) send(kind string, content any, files []int) error {
	text, err := json.Marshal(struct {
		Kind    string `json:"kind"`
		Content any    `json:"content"`
	}{kind, content})
	if err != nil {
		return err
	}
	if len(text) > maxMessage || len(files) > maxFiles {
		return fmt.Errorf("too large (bytes: %d, descriptors: %d)", len(text), len(files))
	}
	l.sending.Lock()
	defer l.sending.Unlock()
	err = l.conn.SetWriteDeadline(time.Now().Add(sendTimeout))
	for err == nil && len(text)+len(files) > 0 {
		bytes, rights := min(len(text), maxPacket), min(len(files), maxRights)
		packet := append([]byte{0}, text[:bytes]...)
		var control []byte
		if rights > 0 {
			control = syscall.UnixRights(files[:rights]...)
		}
		if text, files = text[bytes:], files[rights:]; len(text)+len(files) == 0 {
			packet[0] = 1
		}
		_, _, err = l.conn.WriteMsgUnix(packet, control, nil)
	}
	return err
}

// Receive waits for a message until the deadline, or forever if that is zero. It returns io.EOF if the peer has exited.
func (l *Link) Receive(deadline time.Time) (*Message, error) {
	err := l.conn.SetReadDeadline(deadline)
	if l.interrupted.Load() {
		return nil, ErrInterrupted
	}
	if err != nil {
		return nil, fmt.Errorf("handover: %w", err)
	}
	m := new(Message)
	if err := l.receive(m); err != nil {
		m.CloseFiles()
		if l.interrupted.Load() {
			err = ErrInterrupted
		}
		return nil, err
	}
	return m, nil
}

// receive reassembles the packets of a message into m. m.Files may have descriptors even after an error.
func (l *Link) receive(m *Message) error {
	packet, control := make([]byte, 1+maxPacket), make([]byte, syscall.CmsgSpace(4*maxRights))
	var text []byte
	for packet[0] != 1 {
		n, rights, flags, _, err := l.conn.ReadMsgUnix(packet, control)
		if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("handover: %w", err)
		}
		files, parseErr := descriptors(control[:rights])
		m.Files = append(m.Files, files...)
		switch {
		case n == 0:
			return io.EOF
		case parseErr != nil:
			return fmt.Errorf("handover: %w", parseErr)
		case flags&syscall.MSG_CTRUNC != 0:
			return errors.New("handover: not all descriptors could be received; check the limit of open files")
		case flags&syscall.MSG_TRUNC != 0, len(text)+n > maxMessage+1, len(m.Files) > maxFiles:
			return errors.New("handover: the message is too large")
		}
		text = append(text, packet[1:n]...)
	}
	if err := json.Unmarshal(text, m); err != nil {
		return fmt.Errorf("handover: malformed message: %w", err)
	}
	return nil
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
