package accesslog

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

var facility = Facility("local0")

func TestSyslogDatagrams(t *testing.T) {
	for _, tt := range []struct{ network, address, want string }{
		{"unixgram", filepath.Join(t.TempDir(), "log"), `^<134>[A-Z][a-z]{2} [ 1-3][0-9] [0-9:]{8} weir\[%d\]: {"StartUTC":.*}$`},
		{"udp", "127.0.0.1:0", `^<134>1 [-0-9]{10}T[0-9:]{8}\.[0-9]{6}Z \S+ weir %d access - {"StartUTC":.*}$`},
	} {
		t.Run(tt.network, func(t *testing.T) {
			server, err := net.ListenPacket(tt.network, tt.address)
			if err != nil {
				t.Fatal(err)
			}
			defer server.Close()
			w := New(func(err error) { t.Error(err) })
			configure(t, w, Options{Format: JSON, Syslog: Syslog{tt.network, server.LocalAddr().String(), facility, "weir"}})
			b := w.NewBuffer()
			for range 3 {
				b.Append(&Record{Protocol: HTTP, Reason: Done, Target: "/\n"})
			}
			b.Flush()
			closeNow(t, w)
			shape := regexp.MustCompile(fmt.Sprintf(tt.want, os.Getpid()))
			message := make([]byte, 64<<10)
			for range 3 {
				if err := server.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
					t.Fatal(err)
				}
				n, _, err := server.ReadFrom(message)
				if err != nil {
					t.Fatal(err)
				}
				if !shape.Match(message[:n]) {
					t.Errorf("got %q, want %s", message[:n], shape)
				}
			}
		})
	}
}

// syslogServer accepts one connection after the other and sends what it reads to lines.
type syslogServer struct {
	ln    net.Listener
	lines chan string
	conns chan net.Conn
}

func serveSyslog(t *testing.T, address string) *syslogServer {
	t.Helper()
	ln, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	s := &syslogServer{ln, make(chan string, 100), make(chan net.Conn, 10)}
	go func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			s.conns <- c
			go func() {
				for lines := bufio.NewScanner(c); lines.Scan(); {
					s.lines <- lines.Text()
				}
			}()
		}
	}()
	return s
}

// A restart of the server loses nothing, not even the first message after it.
func TestSyslogServerRestarts(t *testing.T) {
	t.Parallel()
	address := weirtest.FreeAddr(t)
	server := serveSyslog(t, address)
	failed := make(chan error, 10)
	w := New(func(err error) { failed <- err })
	configure(t, w, Options{Format: JSON, Syslog: Syslog{"tcp", address, facility, "weir"}})
	b := w.NewBuffer()
	send := func(n int) {
		t.Helper()
		b.Append(&Record{Reason: Done, Entrypoint: fmt.Sprint("e", n)})
		if !b.Flush() {
			t.Fatal("the queue is full")
		}
	}
	receive := func(s *syslogServer, n int) {
		t.Helper()
		select {
		case line := <-s.lines:
			if !strings.Contains(line, fmt.Sprintf(`"entryPointName":"e%d"`, n)) {
				t.Errorf("got %s, want e%d", line, n)
			}
		case <-time.After(time.Minute):
			t.Fatalf("e%d has not arrived", n)
		}
	}
	send(1)
	receive(server, 1)

	_ = server.ln.Close()
	_ = (<-server.conns).Close()
	send(2) // nobody is there
	select {
	case <-failed:
	case <-time.After(time.Minute):
		t.Fatal("no error is reported")
	}
	send(3)
	server = serveSyslog(t, address)
	receive(server, 2)
	receive(server, 3)

	_ = (<-server.conns).Close() // the server closes the connection and goes on listening
	send(4)
	receive(server, 4)
	closeNow(t, w)
	_ = server.ln.Close()
	if s := w.Stats(); s.Written != 4 || s.Dropped != 0 {
		t.Errorf("stats %+v", s)
	}
}

// The local server removes its socket when it restarts. What is logged meanwhile arrives afterwards.
func TestLocalSyslogRestarts(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "log")
	serve := func() net.PacketConn {
		t.Helper()
		server, err := net.ListenPacket("unixgram", path)
		if err != nil {
			t.Fatal(err)
		}
		return server
	}
	receive := func(server net.PacketConn, n int) {
		t.Helper()
		message := make([]byte, 64<<10)
		if err := server.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		size, _, err := server.ReadFrom(message)
		if err != nil || !strings.Contains(string(message[:size]), fmt.Sprintf(`"entryPointName":"e%d"`, n)) {
			t.Errorf("got %s, %v, want e%d", message[:size], err, n)
		}
	}
	failed := make(chan error, 10)
	w := New(func(err error) { failed <- err })
	configure(t, w, Options{Format: JSON, Syslog: Syslog{"unixgram", path, facility, "weir"}})
	b := w.NewBuffer()
	send := func(n int) {
		b.Append(&Record{Reason: Done, Entrypoint: fmt.Sprint("e", n)})
		b.Flush()
	}
	server := serve()
	send(1)
	receive(server, 1)
	_ = server.Close() // removes the file
	_ = os.Remove(path)
	send(2)
	select {
	case <-failed:
	case <-time.After(time.Minute):
		t.Fatal("no error is reported")
	}
	server = serve()
	defer server.Close()
	receive(server, 2)
	send(3)
	receive(server, 3)
	closeNow(t, w)
}

func TestFacility(t *testing.T) {
	for name, want := range map[string]int{"user": 1, "daemon": 3, "local0": 16, "local7": 23, "local8": -1, "local": -1, "": -1} {
		if got := Facility(name); got != want {
			t.Errorf("%q is %d, want %d", name, got, want)
		}
	}
}
