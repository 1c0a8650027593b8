package vip

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/mdlayher/arp"
	"github.com/mdlayher/ethernet"
	"github.com/mdlayher/ndp"
	"github.com/mdlayher/packet"
)

const (
	// A question is repeated, in case it gets lost. Neighbours answer within a millisecond.
	askRepeat  = 40 * time.Millisecond
	askTimes   = 3
	askTimeout = askTimes * askRepeat

	protocolARP = 0x0806
	// markOption is the option of neighbour discovery that carries a mark. RFC 4727 reserves it for experiments.
	markOption = 253
)

// segment is the network of one interface, with raw sockets for ARP and neighbour discovery.
type segment struct {
	net.Interface
	hardware net.HardwareAddr
	sighted  func(Sighting) // must not block

	mu      sync.Mutex
	arp     net.PacketConn // nil = not open
	ndp     *ndp.Conn      // nil = not open
	waiting map[netip.Addr]chan struct{}
	readers sync.WaitGroup
}

func newSegment(i net.Interface, sighted func(Sighting)) *segment {
	return &segment{Interface: i, hardware: i.HardwareAddr, sighted: sighted, waiting: make(map[netip.Addr]chan struct{})}
}

// openARP opens the socket for ARP, if that has not been done.
func (s *segment) openARP() (net.PacketConn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.arp != nil {
		return s.arp, nil
	}
	conn, err := packet.Listen(&s.Interface, packet.Raw, protocolARP, nil)
	if err != nil {
		return nil, fmt.Errorf("open a raw socket: %w", explain(err))
	}
	s.arp = conn
	s.readers.Go(func() { s.readARP(conn) })
	return conn, nil
}

// openNDP does the same for neighbour discovery.
func (s *segment) openNDP() (*ndp.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ndp != nil {
		return s.ndp, nil
	}
	at := s.Interface
	at.Name = strconv.Itoa(at.Index) // by its name, package net would find an interface of the same name that was deleted up to a minute ago
	conn, _, err := ndp.Listen(&at, ndp.LinkLocal)
	if err != nil {
		return nil, fmt.Errorf("open a socket for neighbour discovery: %w", explain(err))
	}
	s.ndp = conn
	s.readers.Go(func() { s.readNDP(conn) })
	return conn, nil
}

// ask reports whether another host answers for an address.
func (s *segment) ask(ip netip.Addr, mark hardware) (bool, error) {
	answer := make(chan struct{}, 1)
	s.mu.Lock()
	s.waiting[ip] = answer
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.waiting, ip)
	}()
	again := time.NewTicker(askRepeat)
	defer again.Stop()
	for unanswered := 0; unanswered < askTimes; {
		if err := s.question(ip, mark); err != nil {
			return false, err
		}
		asked := time.Now()
		select {
		case <-answer:
			return true, nil
		case <-again.C:
		}
		if time.Since(asked) < 2*askRepeat { // else this process was busy, and may not have read the answer
			unanswered++
		}
	}
	return false, nil
}

// question asks who has an address, without naming one of this host, which would change what neighbours know. The mark may be zero.
func (s *segment) question(ip netip.Addr, mark hardware) error {
	if ip.Is4() {
		return s.sendARP(arp.OperationRequest, netip.IPv4Unspecified(), mark[:], ip)
	}
	conn, err := s.openNDP()
	if err != nil {
		return err
	}
	group, err := ndp.SolicitedNodeMulticast(ip)
	if err != nil {
		return err
	}
	options := []ndp.Option{&ndp.LinkLayerAddress{Direction: ndp.Source, Addr: s.hardware}}
	if mark != (hardware{}) {
		options = append(options, &ndp.RawOption{Type: markOption, Length: 1, Value: mark[:]})
	}
	return conn.WriteTo(&ndp.NeighborSolicitation{TargetAddress: ip, Options: options}, nil, group)
}

// announce tells all neighbours that this host has an address.
func (s *segment) announce(ip netip.Addr) error {
	if ip.Is4() {
		// Some systems learn only from requests, others only from replies.
		return errors.Join(s.sendARP(arp.OperationRequest, ip, make(net.HardwareAddr, 6), ip), s.sendARP(arp.OperationReply, ip, ethernet.Broadcast, ip))
	}
	conn, err := s.openNDP()
	if err != nil {
		return err
	}
	return conn.WriteTo(&ndp.NeighborAdvertisement{
		Router: s.forwards(), Override: true, TargetAddress: ip,
		Options: []ndp.Option{&ndp.LinkLayerAddress{Direction: ndp.Target, Addr: s.hardware}},
	}, nil, netip.IPv6LinkLocalAllNodes())
}

// forwards reports whether this host is a router for IPv6. Hosts drop the routes through a neighbour that says it no longer is one.
func (s *segment) forwards() bool {
	b, err := os.ReadFile("/proc/sys/net/ipv6/conf/" + s.Name + "/forwarding")
	return err == nil && len(b) > 0 && b[0] != '0'
}

func (s *segment) sendARP(what arp.Operation, from netip.Addr, to net.HardwareAddr, ip netip.Addr) error {
	conn, err := s.openARP()
	if err != nil {
		return err
	}
	p, err := arp.NewPacket(what, s.hardware, from, to, ip)
	if err != nil {
		return err
	}
	payload, err := p.MarshalBinary()
	if err != nil {
		return err
	}
	frame, err := (&ethernet.Frame{Destination: ethernet.Broadcast, Source: s.hardware, EtherType: ethernet.EtherTypeARP, Payload: payload}).MarshalBinary()
	if err != nil {
		return err
	}
	_, err = conn.WriteTo(frame, &packet.Addr{HardwareAddr: ethernet.Broadcast})
	return err
}

// readARP reads until the socket is closed.
func (s *segment) readARP(conn net.PacketConn) {
	buf := make([]byte, 128)
	for {
		n, _, err := conn.ReadFrom(buf)
		if err != nil {
			s.drop(func() { s.arp = nil }, conn.Close)
			return
		}
		if sighting, ok := sightingOfARP(buf[:n]); ok {
			s.seen(sighting)
		}
	}
}

// sightingOfARP returns what a frame says about an address. ok is false if that is nothing.
func sightingOfARP(frame []byte) (s Sighting, ok bool) {
	var f ethernet.Frame
	var p arp.Packet
	if f.UnmarshalBinary(frame) != nil || p.UnmarshalBinary(f.Payload) != nil {
		return s, false
	}
	s = Sighting{IP: p.SenderIP, From: hardwareOf(p.SenderHardwareAddr)}
	if !p.SenderIP.IsUnspecified() {
		return s, true
	}
	s.IP, s.Mark = p.TargetIP, hardwareOf(p.TargetHardwareAddr)
	return s, kindOf(s.Mark) != 0
}

// sightingOfNDP does the same for a message of neighbour discovery.
func sightingOfNDP(m ndp.Message) (s Sighting, ok bool) {
	var options []ndp.Option
	solicits := false
	switch m := m.(type) {
	case *ndp.NeighborAdvertisement:
		s.IP, options = m.TargetAddress, m.Options
	case *ndp.NeighborSolicitation:
		s.IP, options, solicits = m.TargetAddress, m.Options, true
	default:
		return s, false
	}
	for _, o := range options {
		switch o := o.(type) {
		case *ndp.LinkLayerAddress:
			s.From = hardwareOf(o.Addr)
		case *ndp.RawOption:
			if solicits && o.Type == markOption {
				s.Mark = hardwareOf(o.Value)
			}
		}
	}
	return s, !solicits || kindOf(s.Mark) != 0
}

// readNDP reads until the socket is closed.
func (s *segment) readNDP(conn *ndp.Conn) {
	for {
		m, _, _, err := conn.ReadFrom()
		if err != nil {
			s.drop(func() { s.ndp = nil }, conn.Close)
			return
		}
		if sighting, ok := sightingOfNDP(m); ok {
			s.seen(sighting)
		}
	}
}

// drop closes a socket that no longer works, such as that of an interface that was down. The next use opens another one.
func (s *segment) drop(forget func(), closeIt func() error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	forget()
	_ = closeIt() // it has failed already
}

// seen handles a packet about an address.
func (s *segment) seen(sighting Sighting) {
	order := bytes.Compare(s.hardware, sighting.From[:])
	if order == 0 {
		return
	}
	sighting.Higher = order > 0
	s.sighted(sighting)
	if sighting.Mark != (hardware{}) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case s.waiting[sighting.IP] <- struct{}{}:
	default:
	}
}

func (s *segment) close() {
	s.mu.Lock()
	if s.arp != nil {
		_ = s.arp.Close()
	}
	if s.ndp != nil {
		_ = s.ndp.Close()
	}
	s.mu.Unlock()
	s.readers.Wait()
}
