package vip

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/mdlayher/packet"
	"golang.org/x/net/bpf"

	"github.com/weirlb/weir/internal/network/nft"
)

// A probe is a UDP datagram with the request's token, the sender's ID and one of these kinds; see sourcecheck.go.
const (
	ownProbe byte = iota
	foreignProbe
)

const (
	// probeFormat is the first byte of a probeRequest. Earlier releases ignore the message.
	probeFormat = 5
	probeSize   = 9
	probeGap    = 50 * time.Millisecond
)

// probeRequest asks each peer for one pair of probes.
type probeRequest struct {
	token uint32
	to    netip.AddrPort
}

func (r probeRequest) encode() []byte {
	b := binary.BigEndian.AppendUint32([]byte{probeFormat}, r.token)
	return binary.BigEndian.AppendUint16(appendIP(b, r.to.Addr()), r.to.Port())
}

func decodeProbeRequest(in *reader) (*probeRequest, error) {
	r := &probeRequest{token: uint32(in.id())}
	r.to = netip.AddrPortFrom(in.ip(), binary.BigEndian.Uint16(in.take(2)))
	if in.bad {
		return nil, errors.New("malformed request for probes")
	}
	return r, nil
}

// sendProbes sends a pair. If this host's firewall refuses the foreign probe, it sends neither.
func sendProbes(device string, self nodeID, r probeRequest) error {
	foreign := net.ParseIP("192.0.0.8") // no host has these dummy addresses (RFC 7600 and RFC 9780)
	if r.to.Addr().Is6() {
		foreign = net.ParseIP("100:0:0:1::8")
	}
	b := binary.BigEndian.AppendUint32(nil, r.token)
	b = binary.BigEndian.AppendUint32(b, uint32(self))
	if err := sendDatagram(device, foreign, r.to, append(b, foreignProbe)); err != nil {
		return err
	}
	return sendDatagram(device, nil, r.to, append(b, ownProbe))
}

// sendDatagram sends from any address. If from is nil, the kernel chooses.
func sendDatagram(device string, from net.IP, to netip.AddrPort, b []byte) error {
	dialer := net.Dialer{LocalAddr: &net.UDPAddr{IP: from}, Control: func(_, _ string, c syscall.RawConn) error {
		var failed error
		err := c.Control(func(fd uintptr) {
			failed = errors.Join(syscall.BindToDevice(int(fd), device),
				syscall.SetsockoptInt(int(fd), syscall.SOL_IP, syscall.IP_TRANSPARENT, 1)) // also applies to IPv6
		})
		return errors.Join(err, failed)
	}}
	conn, err := dialer.Dial("udp", to.String())
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Write(b)
	return err
}

// collectProbes requests probes for an address of this host, and counts them by peer. A packet socket receives them
// before the firewall and rp_filter. It costs time for every packet, so it does not stay open.
func collectProbes(ctx context.Context, device string, ip netip.Addr, send func([]byte)) ([]probeCount, error) {
	at, err := net.InterfaceByName(device)
	if err != nil {
		return nil, err
	}
	sink, err := net.ListenUDP("udp", &net.UDPAddr{IP: ip.AsSlice()}) // prevents ICMP errors
	if err != nil {
		return nil, err
	}
	defer sink.Close()
	r := probeRequest{rand.Uint32(), netip.AddrPortFrom(ip, uint16(sink.LocalAddr().(*net.UDPAddr).Port))}
	conn, err := packet.Listen(at, packet.Datagram, int(nft.FamilyOf(ip).EtherType), &packet.Config{Filter: r.filter()})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	counts := make(map[nodeID]probeCount)
	for i := 0; i < probePairs && ctx.Err() == nil; i++ {
		send(r.encode())
		if err := r.count(conn, counts); !errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, err
		}
	}
	return slices.Collect(maps.Values(counts)), nil
}

// offset returns the size of a probe's IP and UDP headers.
func (r probeRequest) offset() uint32 {
	const ipv4Header, udpHeader = 20, 8
	if r.to.Addr().Is4() {
		return ipv4Header + udpHeader
	}
	return ipv6Payload + udpHeader
}

func (r probeRequest) filter() []bpf.RawInstruction {
	raw, _ := bpf.Assemble([]bpf.Instruction{ // the instructions are valid
		bpf.LoadAbsolute{Off: r.offset(), Size: 4},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: r.token, SkipTrue: 1},
		bpf.RetConstant{},
		bpf.RetConstant{Val: r.offset() + probeSize},
	})
	return raw
}

// count reads probes for probeGap.
func (r probeRequest) count(conn net.PacketConn, counts map[nodeID]probeCount) error {
	if err := conn.SetReadDeadline(time.Now().Add(probeGap)); err != nil {
		return err
	}
	buf := make([]byte, r.offset()+probeSize)
	for {
		n, _, err := conn.ReadFrom(buf)
		if err != nil {
			return err
		}
		in := reader{rest: buf[r.offset():]}
		if n < len(buf) || uint32(in.id()) != r.token {
			continue
		}
		from := in.id()
		c, known := counts[from]
		if in.byte() == foreignProbe {
			c.foreign++
		} else {
			c.own++
		}
		if known || len(counts) < maxPeers {
			counts[from] = c
		}
	}
}
