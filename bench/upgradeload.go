package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"time"
)

// upgradeWork is a kind of traffic.
type upgradeWork struct {
	name    string
	shape   shape
	network string
	http    bool
	// open returns a client: what it does in a step, and how it ends. After an error it is closed and opened again.
	open func(at site) (step func() error, end func(), err error)
}

var upgradeWorks = []upgradeWork{
	{"tcp-new", shapeTCP, "tcp", false, newConnection},
	{"tcp-lasting", shapeTCP, "tcp", false, lastingConnection},
	{"udp", shapeUDP, "udp", false, lastingFlow},
	{"http-new", shapeHTTP, "tcp", true, requests("http", &http.Transport{DisableKeepAlives: true})},
	{"http-reused", shapeHTTP, "tcp", true, requests("http", &http.Transport{})},
	{"https-new", shapeHTTPS, "tcp", true, requests("https", &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}})},
	{"http2", shapeHTTP2, "tcp", true, requests("https", &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}})},
}

func upgradeWorkNames() (names []string) {
	for _, w := range upgradeWorks {
		names = append(names, w.name)
	}
	return names
}

const (
	stepTimeout = 2 * time.Second      // of a client's step
	thinkTime   = 2 * time.Millisecond // between two steps of a client
)

// newConnection has a line echoed on a connection of its own in each step.
func newConnection(at site) (func() error, func(), error) {
	return func() error {
		conn, err := net.DialTimeout("tcp", at.Listen, stepTimeout)
		if err != nil {
			return err
		}
		defer conn.Close()
		return echo(conn, "hello")
	}, func() {}, nil
}

// lastingConnection has numbered lines echoed on one connection.
func lastingConnection(at site) (func() error, func(), error) { return lasting("tcp", at.Listen) }

// lastingFlow has numbered datagrams echoed from one port.
func lastingFlow(at site) (func() error, func(), error) { return lasting("udp", at.Listen) }

func lasting(network, addr string) (func() error, func(), error) {
	conn, err := net.DialTimeout(network, addr, stepTimeout)
	if err != nil {
		return nil, nil, err
	}
	number := 0
	return func() error {
		number++
		return echo(conn, fmt.Sprintf("step %8d", number))
	}, func() { conn.Close() }, nil
}

// echo sends text and reads it back.
func echo(conn net.Conn, text string) error {
	if err := conn.SetDeadline(time.Now().Add(stepTimeout)); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, text); err != nil {
		return err
	}
	got := make([]byte, len(text))
	if _, err := io.ReadFull(conn, got); err != nil {
		return err
	}
	if string(got) != text {
		return fmt.Errorf("%q came back as %q", text, got)
	}
	return nil
}

// requests sends a POST in each step. Its body cannot be sent again, so the client does not hide a lost request.
func requests(scheme string, t *http.Transport) func(site) (func() error, func(), error) {
	return func(at site) (func() error, func(), error) {
		own := t.Clone()
		client := &http.Client{Transport: own, Timeout: stepTimeout}
		return func() error {
			res, err := client.Post(scheme+"://"+at.Listen+"/", "text/plain", io.MultiReader(strings.NewReader("hello")))
			if err != nil {
				return err
			}
			defer res.Body.Close()
			body, err := io.ReadAll(res.Body)
			if err == nil && (res.StatusCode != http.StatusOK || string(body) != "hello") {
				err = fmt.Errorf("answer %s %q", res.Status, body)
			}
			return err
		}, own.CloseIdleConnections, nil
	}
}

// upgradeCounts counts the steps of all clients.
type upgradeCounts struct {
	steps                           int
	refused, reset, timedOut, other int
	longest                         time.Duration // step that succeeded
	example                         error         // first failure
}

// upgradeLoad is a number of clients at work.
type upgradeLoad struct {
	cancel  context.CancelFunc
	clients sync.WaitGroup
	mu      sync.Mutex
	counts  upgradeCounts
}

func newUpgradeLoad(ctx context.Context, clients int, w upgradeWork, at site) *upgradeLoad {
	ctx, cancel := context.WithCancel(ctx)
	l := &upgradeLoad{cancel: cancel}
	for range clients {
		l.clients.Go(func() {
			for ctx.Err() == nil {
				l.work(ctx, w, at)
			}
		})
	}
	return l
}

// work runs one client until it fails.
func (l *upgradeLoad) work(ctx context.Context, w upgradeWork, at site) {
	step, end, err := w.open(at)
	if err != nil {
		l.count(0, err)
		_ = sleep(ctx, thinkTime)
		return
	}
	defer end()
	for ctx.Err() == nil && err == nil {
		began := time.Now()
		err = step()
		l.count(time.Since(began), err)
		_ = sleep(ctx, thinkTime)
	}
}

func (l *upgradeLoad) count(took time.Duration, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := &l.counts
	c.steps++
	var late interface{ Timeout() bool }
	switch {
	case err == nil:
		c.longest = max(c.longest, took)
		return
	case errors.Is(err, syscall.ECONNREFUSED):
		c.refused++
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		c.reset++
	case errors.As(err, &late) && late.Timeout():
		c.timedOut++
	default:
		c.other++
	}
	if c.example == nil {
		c.example = err
	}
}

// end stops the clients and returns the counts.
func (l *upgradeLoad) end() upgradeCounts {
	l.cancel()
	l.clients.Wait()
	return l.counts
}

// newUpgradeOrigin starts a backend in this process that sends back what it receives.
func newUpgradeOrigin(w upgradeWork) (addr string, end func(), err error) {
	if w.network == "udp" {
		conn, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			return "", nil, err
		}
		go echoDatagrams(conn)
		return conn.LocalAddr().String(), func() { conn.Close() }, nil
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	if w.http {
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })}
		go func() { _ = server.Serve(ln) }() // until it is closed
		return ln.Addr().String(), func() { server.Close() }, nil
	}
	go echoConnections(ln)
	return ln.Addr().String(), func() { ln.Close() }, nil
}

func echoDatagrams(conn net.PacketConn) {
	buf := make([]byte, 2048)
	for {
		n, from, err := conn.ReadFrom(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil { // else a client has closed its socket
			_, _ = conn.WriteTo(buf[:n], from)
		}
	}
}

// echoConnections sends back what each client sends, until ln is closed.
func echoConnections(ln net.Listener) {
	for {
		conn, err := ln.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close()
			_, _ = io.Copy(conn, conn)
		}()
	}
}
