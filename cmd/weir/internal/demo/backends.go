package demo

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/cmd/weir/internal/localca"
)

// backends is a group of servers that stop together.
type backends struct {
	mu     sync.Mutex
	open   map[io.Closer]struct{} // listeners and connections
	closed bool
	wg     sync.WaitGroup
	addr   string // address to listen on; empty means a free port
}

func newBackends() *backends { return &backends{open: make(map[io.Closer]struct{})} }

// close stops all servers and waits until they have finished.
func (b *backends) close() {
	b.mu.Lock()
	b.closed = true
	for c := range b.open {
		_ = c.Close()
	}
	b.mu.Unlock()
	b.wg.Wait()
}

// track registers c to be closed with the group. If the group is already closed, it closes c and returns false.
func (b *backends) track(c io.Closer) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		_ = c.Close()
		return false
	}
	b.open[c] = struct{}{}
	return true
}

func (b *backends) untrack(c io.Closer) {
	_ = c.Close()
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.open, c)
}

// serve calls handle for every connection, each on its own goroutine.
func (b *backends) serve(handle func(net.Conn)) (addr string, err error) {
	ln, err := b.listen()
	if err != nil {
		return "", err
	}
	b.wg.Go(func() {
		for {
			conn, err := ln.Accept()
			if errors.Is(err, net.ErrClosed) {
				return
			}
			if err != nil || !b.track(conn) {
				continue
			}
			b.wg.Go(func() {
				defer b.untrack(conn)
				handle(conn)
			})
		}
	})
	return ln.Addr().String(), nil
}

func (b *backends) listen() (net.Listener, error) {
	ln, err := net.Listen("tcp", cmp.Or(b.addr, "127.0.0.1:0"))
	if err == nil && !b.track(ln) {
		return nil, net.ErrClosed
	}
	return ln, err
}

// echo starts a TCP server that returns each line, prefixed with its name.
func (b *backends) echo(name string) (addr string, err error) {
	return b.serve(func(conn net.Conn) {
		lines := bufio.NewScanner(conn)
		for lines.Scan() {
			if _, err := fmt.Fprintf(conn, "%s: %s\n", name, lines.Text()); err != nil {
				return
			}
		}
	})
}

// datagrams starts a UDP server that returns each datagram, prefixed with its name.
func (b *backends) datagrams(name string) (addr string, err error) {
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return "", err
	}
	if !b.track(conn) {
		return "", net.ErrClosed
	}
	b.wg.Go(func() {
		buf := make([]byte, 64<<10)
		for {
			n, from, err := conn.ReadFromUDPAddrPort(buf)
			if errors.Is(err, net.ErrClosed) {
				return
			}
			if err == nil {
				_, _ = conn.WriteToUDPAddrPort(append([]byte(name+": "), buf[:n]...), from) // the client may be gone
			}
		}
	})
	return conn.LocalAddr().String(), nil
}

// greet starts a TCP server that sends text and then waits for the client to close.
func (b *backends) greet(text string) (addr string, err error) {
	return b.serve(func(conn net.Conn) {
		if _, err := io.WriteString(conn, text); err == nil {
			_, _ = io.Copy(io.Discard, conn)
		}
	})
}

// http serves plain HTTP.
func (b *backends) http(name string) (addr string, err error) { return b.web(name, nil) }

// https serves HTTPS for <name>.weir.test.
func (b *backends) https(name string, ca *localca.CA) (addr string, err error) {
	file, err := ca.Certificate(name+".weir.test", time.Now())
	if err != nil {
		return "", err
	}
	cert, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		return "", err
	}
	return b.web(name, &tls.Config{Certificates: []tls.Certificate{cert}})
}

func (b *backends) web(name string, secure *tls.Config) (addr string, err error) {
	ln, err := b.listen()
	if err != nil {
		return "", err
	}
	s := &http.Server{
		ReadHeaderTimeout: 10 * time.Second,
		ErrorLog:          log.New(io.Discard, "", 0), // health checks close after the handshake, which would be logged
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, "%s served %s\n", name, describeRequest(r))
		}),
	}
	if !b.track(s) {
		return "", net.ErrClosed
	}
	addr = ln.Addr().String()
	if secure != nil {
		ln = tls.NewListener(ln, secure)
	}
	b.wg.Go(func() { _ = s.Serve(ln) }) // until close
	return addr, nil
}

// describeRequest describes how a request arrived. Only an HTTP router adds the X-Forwarded headers.
func describeRequest(r *http.Request) string {
	switch scheme := r.Header.Get("X-Forwarded-Proto"); {
	case r.TLS != nil:
		return "TLS for " + r.TLS.ServerName
	case scheme != "":
		return fmt.Sprintf("%s to %s over %s", r.URL.Path, r.Header.Get("X-Forwarded-For"), scheme)
	}
	return "plain TCP"
}

// RunServer runs an HTTP server, or a TCP echo server, until ctx ends. It prints its address to out. An empty addr
// selects a free port.
func RunServer(ctx context.Context, name, addr string, echo bool, out io.Writer) error {
	b := newBackends()
	defer b.close()
	b.addr = addr
	start := b.http
	if echo {
		start = b.echo
	}
	addr, err := start(name)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, addr)
	<-ctx.Done()
	return nil
}

// process starts an echo server in a child process and returns its address and PID.
func (b *backends) process(name string) (addr string, pid int, err error) {
	program, err := os.Executable()
	if err != nil {
		return "", 0, err
	}
	cmd := exec.Command(program, "demo", "server", "--echo", name)
	out, err := cmd.StdoutPipe()
	if err != nil {
		return "", 0, err
	}
	if err := cmd.Start(); err != nil {
		return "", 0, err
	}
	child := &process{cmd: cmd, ended: make(chan struct{})}
	line, err := bufio.NewReader(out).ReadString('\n')
	go child.wait()
	if err != nil {
		_ = child.Close()
		return "", 0, fmt.Errorf("server %s did not start: %w", name, err)
	}
	if !b.track(child) {
		return "", 0, io.ErrClosedPipe
	}
	return strings.TrimSpace(line), cmd.Process.Pid, nil
}

// process is a server in a child process.
type process struct {
	cmd   *exec.Cmd
	ended chan struct{}
}

// wait reaps the process.
func (p *process) wait() {
	_ = p.cmd.Wait() // the user may have killed it
	close(p.ended)
}

// Close kills the process, if it still runs.
func (p *process) Close() error {
	_ = p.cmd.Process.Kill() // it may have exited
	<-p.ended
	return nil
}
