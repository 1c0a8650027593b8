package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"log"
	"math"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/weirlb/weir/internal/backoff"
)

// receiveBuffer is the requested size of the UDP socket's buffer. Linux limits it to net.core.rmem_max.
const receiveBuffer = 2 << 20

// sockets is a memberlist.NodeAwareTransport on one TCP and UDP port. It replaces memberlist.NetTransport, which
// allocates 64 KiB for each packet, and so keeps the garbage collector of an idle node busy.
type sockets struct {
	tcp     *net.TCPListener
	udp     *net.UDPConn
	log     *log.Logger
	packets chan *memberlist.Packet
	streams chan net.Conn
	readers sync.WaitGroup
}

// listen opens the sockets of a node.
func listen(bind netip.AddrPort, logger *log.Logger) (*sockets, error) {
	s := &sockets{log: logger, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn)}
	// A random port that is free for TCP may be in use for UDP. A port that the previous process has closed stays in use
	// while one of its children, such as a command check, is between fork and exec.
	const tries, pause = 150, 20 * time.Millisecond
	err := s.open(bind)
	for try := 1; try < tries && errors.Is(err, syscall.EADDRINUSE); try++ {
		time.Sleep(pause)
		err = s.open(bind)
	}
	if err != nil {
		return nil, fmt.Errorf("cluster: %v", err) // not wrapped, or callers would suggest another port for an entrypoint
	}
	s.readers.Go(s.readPackets)
	s.readers.Go(s.acceptStreams)
	return s, nil
}

func (s *sockets) open(bind netip.AddrPort) (err error) {
	s.tcp, err = net.ListenTCP("tcp", net.TCPAddrFromAddrPort(bind))
	if err != nil {
		return err
	}
	s.udp, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(bind.Addr(), s.port())))
	if err != nil {
		_ = s.tcp.Close()
		return err
	}
	_ = s.udp.SetReadBuffer(receiveBuffer) // fails only for a closed socket
	return nil
}

func (s *sockets) port() uint16 { return s.tcp.Addr().(*net.TCPAddr).AddrPort().Port() }

func (s *sockets) readPackets() {
	buf := make([]byte, math.MaxUint16)
	for {
		n, from, err := s.udp.ReadFrom(buf)
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			s.log.Printf("[ERR] memberlist: cannot read a packet: %v", err)
		case n > 0: // memberlist expects at least one byte
			s.packets <- &memberlist.Packet{Buf: bytes.Clone(buf[:n]), From: from, Timestamp: time.Now()}
		}
	}
}

func (s *sockets) acceptStreams() {
	for failures := 0; ; {
		conn, err := s.tcp.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil: // such as a lack of descriptors
			failures++
			s.log.Printf("[ERR] memberlist: cannot accept a connection: %v", err)
			time.Sleep(backoff.Delay(failures, 10*time.Millisecond, time.Second))
		default:
			failures = 0
			s.streams <- conn
		}
	}
}

func (s *sockets) PacketCh() <-chan *memberlist.Packet { return s.packets }

func (s *sockets) StreamCh() <-chan net.Conn { return s.streams }

// FinalAdvertiseAddr returns its arguments, because a node always sets the address to advertise.
func (s *sockets) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	addr, err := netip.ParseAddr(ip)
	if err != nil || addr.Zone() != "" {
		return nil, 0, fmt.Errorf("cannot advertise %q", ip)
	}
	return addr.AsSlice(), port, nil
}

func (s *sockets) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err == nil {
		_, err = s.udp.WriteToUDPAddrPort(b, to)
	}
	return time.Now(), err
}

func (s *sockets) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	return s.WriteTo(b, to.Addr)
}

func (s *sockets) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", addr, timeout)
}

func (s *sockets) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return s.DialTimeout(to.Addr, timeout)
}

// Shutdown returns when the last packet and the last connection have been taken from their channels.
func (s *sockets) Shutdown() error {
	err := errors.Join(s.tcp.Close(), s.udp.Close())
	s.readers.Wait()
	return err
}
