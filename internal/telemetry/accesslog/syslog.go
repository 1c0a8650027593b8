package accesslog

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Syslog is the address of a syslog server. The zero value means none.
type Syslog struct {
	Network  string // unixgram, udp or tcp
	Address  string
	Facility int    // from 0 to 23
	Tag      string // name of the program in the messages
}

const (
	severityInfo      = 6
	maxSyslogMessage  = 32 << 10 // fits into a datagram
	syslogDialTimeout = 3 * time.Second
	syslogTimeout     = 5 * time.Second
)

// syslogSink sends each line as a message. It connects lazily, so that a missing server delays no start or reload.
type syslogSink struct {
	to      Syslog
	host    string
	conn    net.Conn // nil if not connected
	message []byte
}

func newSyslogSink(to Syslog) *syslogSink {
	host, err := os.Hostname()
	if err != nil || host == "" {
		host = "-"
	}
	return &syslogSink{to: to, host: host}
}

// Write sends the lines and returns how many bytes of them were sent. After an error, the rest is written again.
func (s *syslogSink) Write(lines []byte) (int, error) {
	sent := 0
	for line := range bytes.Lines(lines) {
		if err := s.send(line); err != nil {
			return sent, err
		}
		sent += len(line)
	}
	return sent, nil
}

// send sends a line. If the server has closed the connection, for example to restart, it reconnects immediately.
func (s *syslogSink) send(line []byte) error {
	s.message = s.appendMessage(s.message[:0], bytes.TrimSuffix(line, []byte{'\n'}), time.Now())
	if s.conn != nil {
		if s.write() == nil {
			return nil
		}
		s.disconnect()
	}
	conn, err := net.DialTimeout(s.to.Network, s.to.Address, syslogDialTimeout)
	if err != nil {
		return fmt.Errorf("syslog: %w", err)
	}
	s.conn = conn
	if err := s.write(); err != nil {
		s.disconnect()
		return fmt.Errorf("syslog: %w", err)
	}
	return nil
}

func (s *syslogSink) write() error {
	if s.to.Network == "tcp" && closedByPeer(s.conn) {
		return net.ErrClosed
	}
	if err := s.conn.SetWriteDeadline(time.Now().Add(syslogTimeout)); err != nil {
		return err
	}
	_, err := s.conn.Write(s.message)
	return err
}

func (s *syslogSink) disconnect() {
	_ = s.conn.Close()
	s.conn = nil
}

// closedByPeer reports whether the server has closed the connection, in which case the next write would be lost.
func closedByPeer(conn net.Conn) bool {
	raw, err := conn.(syscall.Conn).SyscallConn()
	if err != nil {
		return true
	}
	closed := false
	err = raw.Read(func(fd uintptr) bool {
		var b [64]byte
		n, _, err := syscall.Recvfrom(int(fd), b[:], syscall.MSG_DONTWAIT) // discards any data
		closed = (n == 0 && err == nil) || (err != nil && !errors.Is(err, syscall.EAGAIN) && !errors.Is(err, syscall.EINTR))
		return true
	})
	return err != nil || closed
}

// appendMessage formats a line as syslog(3) does (RFC 3164) for the local socket, and otherwise as in RFC 5424.
// Messages over TCP end with a newline.
func (s *syslogSink) appendMessage(dst, line []byte, now time.Time) []byte {
	dst = append(dst, '<')
	dst = strconv.AppendInt(dst, int64(s.to.Facility<<3|severityInfo), 10)
	dst = append(dst, '>')
	if s.to.Network == "unixgram" {
		dst = now.AppendFormat(dst, time.Stamp)
		dst = append(append(dst, ' '), s.to.Tag...)
		dst = strconv.AppendInt(append(dst, '['), int64(os.Getpid()), 10)
		dst = append(dst, "]: "...)
	} else {
		dst = now.UTC().AppendFormat(append(dst, "1 "...), "2006-01-02T15:04:05.000000Z")
		dst = append(append(dst, ' '), s.host...)
		dst = append(append(dst, ' '), s.to.Tag...)
		dst = strconv.AppendInt(append(dst, ' '), int64(os.Getpid()), 10)
		dst = append(dst, " access - "...)
	}
	dst = append(dst, line[:min(len(line), maxSyslogMessage)]...)
	if s.to.Network == "tcp" {
		dst = append(dst, '\n')
	}
	return dst
}

// Close implements io.Closer.
func (s *syslogSink) Close() error {
	if s.conn == nil {
		return nil
	}
	return s.conn.Close()
}

// Facility returns the number of a named syslog facility, or -1.
func Facility(name string) int {
	if n, ok := strings.CutPrefix(name, "local"); ok && len(n) == 1 && n[0] >= '0' && n[0] <= '7' {
		return 16 + int(n[0]-'0')
	}
	switch name {
	case "user":
		return 1
	case "daemon":
		return 3
	}
	return -1
}
