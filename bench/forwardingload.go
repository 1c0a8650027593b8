package main

import (
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/sys/unix"
)

// Ports of the balancers and of the server.
const (
	forwardingPort = 5400
	serverPort     = 5401
)

var balancerIP, serverIP = [4]byte{198, 18, 0, 1}, [4]byte{198, 18, 1, 2}

// forwardWork is a kind of work with its column.
type forwardWork struct {
	title     string
	step      func(*forwardLoad) error
	udp       bool
	turn      time.Duration
	aftermath time.Duration // how long it causes work after a turn: events are read, and the kernel frees sockets
}

var forwardWorks = []forwardWork{
	{title: "UDP round trip", step: func(l *forwardLoad) error { return l.roundTrip(l.udp) }, udp: true, turn: 4 * time.Millisecond},
	{title: "TCP round trip", step: func(l *forwardLoad) error { return l.roundTrip(l.tcp) }, turn: 4 * time.Millisecond},
	{title: "TCP connection with one request", step: (*forwardLoad).connection, turn: 25 * time.Millisecond, aftermath: 45 * time.Millisecond},
}

// forwardLoad is client and server in one thread. It wakes nobody but the balancer: to wake a thread costs many times what the kernel takes to
// forward a packet.
type forwardLoad struct {
	direct   bool // the client uses the server's address
	listener socket
	udp, tcp socketPair // they last
	message  [64]byte
	hello    []byte // replaces the first request of a connection; nil = none
	chunk    [64 << 10]byte
}

// socketPair has the two ends of a connection or a flow.
type socketPair struct{ client, server socket }

// listen opens the sockets of the server.
func (l *forwardLoad) listen() (err error) {
	if l.udp.server, err = newSocket(unix.SOCK_DGRAM); err != nil {
		return err
	}
	if l.listener, err = newSocket(unix.SOCK_STREAM); err != nil {
		return err
	}
	if err := unix.SetsockoptInt(int(l.listener), unix.SOL_TCP, unix.TCP_NODELAY, 1); err != nil {
		return err
	}
	at := &unix.SockaddrInet4{Addr: serverIP, Port: serverPort}
	return errors.Join(unix.Bind(int(l.udp.server), at), unix.Bind(int(l.listener), at), unix.Listen(int(l.listener), 128))
}

// connect opens the sockets of the client that last.
func (l *forwardLoad) connect(tcpOnly bool) (err error) {
	if l.tcp, err = l.firstRequest(); err != nil || tcpOnly || l.hello != nil {
		return err
	}
	if l.udp.client, err = l.dial(unix.SOCK_DGRAM); err != nil {
		return err
	}
	if err := l.udp.server.connectToSender(); err != nil {
		return err
	}
	return l.answer(l.udp)
}

func (l *forwardLoad) close() {
	for _, s := range []socket{l.listener, l.udp.client, l.udp.server, l.tcp.client, l.tcp.server} {
		s.close()
	}
}

func (l *forwardLoad) roundTrip(p socketPair) error {
	if err := p.client.send(l.message[:]); err != nil {
		return err
	}
	return l.answer(p)
}

func (l *forwardLoad) connection() error {
	p, err := l.firstRequest()
	defer p.server.close()
	p.client.close()
	if err != nil {
		return err
	}
	if err := p.server.receive(l.message[:]); err != io.EOF {
		return fmt.Errorf("the server gets %v instead of the end of a connection", err)
	}
	return nil
}

// firstRequest returns a new connection. Its ends may be open after an error, too.
func (l *forwardLoad) firstRequest() (p socketPair, err error) {
	if p.client, err = l.dial(unix.SOCK_STREAM); err != nil {
		return p, err
	}
	if p.server, err = l.listener.accept(); err != nil {
		return p, err
	}
	if l.hello == nil {
		return p, l.answer(p)
	}
	if err := p.server.receiveAll(l.chunk[:len(l.hello)]); err != nil {
		return p, err
	}
	return p, errors.Join(p.server.send(l.message[:]), p.client.receive(l.message[:]))
}

// download moves 1 MiB to the client, in chunks that fit the sockets' buffers.
func (l *forwardLoad) download() (err error) {
	for i := 0; i < 1<<20 && err == nil; i += len(l.chunk) {
		err = errors.Join(l.tcp.server.send(l.chunk[:]), l.tcp.client.receiveAll(l.chunk[:]))
	}
	return err
}

// dial connects and sends a request.
func (l *forwardLoad) dial(kind int) (socket, error) {
	s, err := newSocket(kind)
	if err != nil {
		return s, err
	}
	if l.direct {
		err = s.connect(serverIP, serverPort)
	} else {
		err = s.connect(balancerIP, forwardingPort)
	}
	if err != nil {
		return s, err
	}
	if l.hello != nil {
		return s, s.send(l.hello)
	}
	return s, s.send(l.message[:])
}

// answer sends a request back to the client.
func (l *forwardLoad) answer(p socketPair) error {
	if err := p.server.receive(l.message[:]); err != nil {
		return err
	}
	if err := p.server.send(l.message[:]); err != nil {
		return err
	}
	return p.client.receive(l.message[:])
}
