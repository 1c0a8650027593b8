package peer

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// Several weir processes can share a host: the old and the new one after an upgrade, or unrelated ones. Each has a
// mark, an abstract Unix socket named @weir/UID/RANDOM. Like loopback, it is visible in the whole network namespace,
// across users and containers. A process that connects to a mark sends the inode of a socket, and reads one byte: 1 if
// the marked process has that socket.

// Time limits of a query at a mark.
const (
	markReadTimeout  = time.Second
	markQueryTimeout = 5 * time.Second
)

// marked counts the calls of Mark that are in effect.
var marked atomic.Int32

// IsMarked reports whether a call of Mark is in effect.
func IsMarked() bool { return marked.Load() > 0 }

// Mark declares that this process opens connections for others, until unmark is called.
func Mark(log *slog.Logger) (unmark func()) {
	marked.Add(1)
	ln, err := net.Listen("unix", markPrefix(uint32(os.Geteuid()))+rand.Text())
	if err != nil {
		log.Warn("cannot open an abstract Unix socket; other weir processes on this host will trust connections of this one",
			"error", err, "remedy", "allow Unix sockets, or set admin.login: always")
		return func() { marked.Add(-1) }
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		serveMark(ln)
	}()
	return func() {
		_ = ln.Close()
		<-done
		marked.Add(-1)
	}
}

func markPrefix(uid uint32) string { return fmt.Sprintf("@weir/%d/", uid) }

// serveMark answers queries, one at a time, until ln is closed.
func serveMark(ln net.Listener) {
	for {
		conn, err := ln.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(100 * time.Millisecond) // out of descriptors
			continue
		}
		_ = conn.SetReadDeadline(time.Now().Add(markReadTimeout))
		var inode uint32
		if binary.Read(conn, binary.BigEndian, &inode) == nil {
			_ = binary.Write(conn, binary.BigEndian, hasSocket(inode)) // fails only if the other process has given up
		}
		_ = conn.Close()
	}
}

// mark is the mark of a weir process.
type mark struct {
	name  string
	uid   uint32
	inode uint32
}

// marksOf returns the marks of a user's processes.
func marksOf(uid uint32) ([]mark, error) {
	const listening = "00010000"
	table, err := os.ReadFile("/proc/self/net/unix")
	if err != nil {
		return nil, fmt.Errorf("cannot list the weir processes on this host: %w", err)
	}
	var marks []mark
	prefix := " " + markPrefix(uid)
	for line := range strings.Lines(string(table)) {
		if !strings.Contains(line, prefix) {
			continue
		}
		if fields := strings.Fields(line); len(fields) == 8 && fields[3] == listening {
			inode, _ := strconv.ParseUint(fields[6], 10, 32)
			marks = append(marks, mark{fields[7], uid, uint32(inode)})
		}
	}
	return marks, nil
}

// dial connects to a mark and returns the ID of its process. conn is nil if the mark is gone, or if it is another
// user's imitation.
func (m mark) dial() (conn *net.UnixConn, pid int, err error) {
	conn, err = net.DialUnix("unix", nil, &net.UnixAddr{Net: "unix", Name: m.name})
	if errors.Is(err, syscall.ECONNREFUSED) {
		return nil, 0, nil
	}
	if err != nil {
		return nil, 0, fmt.Errorf("cannot reach another weir process on this host: %w", err)
	}
	cred, err := peerCredentials(conn)
	if err != nil || cred.Uid != m.uid {
		_ = conn.Close()
		return nil, 0, err
	}
	return conn, int(cred.Pid), nil
}

// checkMarks returns an error if a marked process has the socket or does not respond. A hung process does not hide that
// another process has the socket.
func checkMarks(marks []mark, inode uint32) (failure error) {
	for _, m := range marks {
		switch err := m.checkSocket(inode); {
		case errors.Is(err, ErrFromWeir):
			return err
		case failure == nil:
			failure = err
		}
	}
	return failure
}

// checkSocket returns an error if the mark belongs to another process that has the socket or does not respond.
func (m mark) checkSocket(inode uint32) error {
	conn, pid, err := m.dial()
	if conn == nil {
		return err
	}
	defer conn.Close()
	if pid == os.Getpid() {
		return nil
	}
	_ = conn.SetDeadline(time.Now().Add(markQueryTimeout))
	var has bool
	if err = binary.Write(conn, binary.BigEndian, inode); err == nil {
		err = binary.Read(conn, binary.BigEndian, &has)
	}
	switch {
	case err != nil && m.isGone():
		return nil
	case err != nil:
		return fmt.Errorf("cannot ask weir process %d whether it opened this connection: %w", pid, err)
	case has:
		return ErrFromWeir
	}
	return nil
}

// isGone reports whether the process of a mark has ended.
func (m mark) isGone() bool {
	conn, _, err := m.dial()
	if conn != nil {
		_ = conn.Close()
	}
	return conn == nil && err == nil
}
