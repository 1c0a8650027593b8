package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

// network connects the nodes of a test in virtual time. It loses and delays packets, and can be partitioned. What
// happens to each packet depends on the seed only.
type network struct {
	t *testing.T

	mu      sync.Mutex
	r       *rand.Rand
	ends    map[netip.AddrPort]*testTransport
	parts   map[netip.AddrPort]int // the partition of each address
	blocked map[oneWay]bool        // directions without delivery; true: only packets are lost
	hosts   int
	loss    float64       // of packets
	delay   time.Duration // per packet, up to twice this
	largest int           // size of the largest packet in bytes
}

// oneWay is the direction from one address to another.
type oneWay struct{ from, to netip.AddrPort }

func newNetwork(t *testing.T, seed uint64) *network {
	return &network{
		t: t, r: rand.New(rand.NewPCG(seed, 7)), delay: 500 * time.Microsecond,
		ends: map[netip.AddrPort]*testTransport{}, parts: map[netip.AddrPort]int{}, blocked: map[oneWay]bool{},
	}
}

// address returns a new address.
func (n *network) address() netip.AddrPort {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hosts++
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(n.hosts >> 8), byte(n.hosts)}), DefaultPort)
}

// attach connects an address, replacing an earlier transport there.
func (n *network) attach(addr netip.AddrPort) *testTransport {
	n.mu.Lock()
	defer n.mu.Unlock()
	e := &testTransport{
		network: n, addr: addr, closed: make(chan struct{}),
		packets: make(chan *memberlist.Packet, 1024), streams: make(chan net.Conn, 64),
	}
	n.ends[addr] = e
	return e
}

// cut moves addresses to a partition.
func (n *network) cut(part int, addrs ...netip.AddrPort) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, addr := range addrs {
		n.parts[addr] = part
	}
}

// block stops delivery from one address to another: of everything, which breaks connections in both directions, or of
// packets only.
func (n *network) block(from, to netip.AddrPort, packets bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.blocked[oneWay{from, to}] = packets
}

// unblock ends that.
func (n *network) unblock(from, to netip.AddrPort) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.blocked, oneWay{from, to})
}

// heal ends all partitions, blocked directions and loss.
func (n *network) heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.parts)
	clear(n.blocked)
	n.loss = 0
}

// lose sets the share of packets that are lost.
func (n *network) lose(share float64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.loss = share
}

// endpoint returns the transport at an address, or nil if it is unreachable.
func (n *network) endpoint(from netip.AddrPort, to string, stream bool) *testTransport {
	addr, err := netip.ParseAddrPort(to)
	if err != nil {
		n.t.Errorf("sent to %q: %v", to, err)
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.parts[from] != n.parts[addr] || n.isBlocked(from, addr, stream) {
		return nil
	}
	return n.ends[addr]
}

// isBlocked reports whether a direction is blocked. The lock is held.
func (n *network) isBlocked(from, to netip.AddrPort, stream bool) bool {
	packets, there := n.blocked[oneWay{from, to}]
	if !stream {
		return there
	}
	only, back := n.blocked[oneWay{to, from}]
	return (there && !packets) || (back && !only)
}

// largestPacket returns the size of the largest packet so far.
func (n *network) largestPacket() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.largest
}

// transmit returns how long a packet takes, and whether it arrives at all.
func (n *network) transmit(size int) (time.Duration, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.largest = max(n.largest, size)
	return n.delay + time.Duration(n.r.Int64N(int64(n.delay)+1)), n.r.Float64() >= n.loss
}

// testTransport connects one node to the network. It implements memberlist.NodeAwareTransport.
type testTransport struct {
	network *network
	addr    netip.AddrPort
	packets chan *memberlist.Packet
	streams chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

func (e *testTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return e.addr.Addr().AsSlice(), int(e.addr.Port()), nil
}

func (e *testTransport) PacketCh() <-chan *memberlist.Packet { return e.packets }
func (e *testTransport) StreamCh() <-chan net.Conn           { return e.streams }

func (e *testTransport) WriteTo(b []byte, to string) (time.Time, error) {
	return e.WriteToAddress(b, memberlist.Address{Addr: to})
}

func (e *testTransport) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	now := time.Now()
	delay, arrives := e.network.transmit(len(b))
	if !arrives {
		return now, nil
	}
	p := &memberlist.Packet{Buf: append([]byte(nil), b...), From: net.UDPAddrFromAddrPort(e.addr)}
	time.AfterFunc(delay, func() {
		other := e.network.endpoint(e.addr, to.Addr, false)
		if other == nil {
			return
		}
		p.Timestamp = time.Now()
		select {
		case <-other.closed:
		case other.packets <- p:
		default: // the receive buffer is full
		}
	})
	return now, nil
}

func (e *testTransport) DialTimeout(to string, timeout time.Duration) (net.Conn, error) {
	return e.DialAddressTimeout(memberlist.Address{Addr: to}, timeout)
}

func (e *testTransport) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	other := e.network.endpoint(e.addr, to.Addr, true)
	if other == nil {
		select {
		case <-time.After(timeout):
		case <-e.closed:
		}
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: errors.New("no answer")}
	}
	time.Sleep(e.network.delay) // or the other node could act on news before the test knows that this one has sent it
	here, there := net.Pipe()
	select {
	case <-other.closed:
	case other.streams <- acceptedConn{there, e.addr}:
		return here, nil
	default:
	}
	return nil, errors.Join(fmt.Errorf("%s refuses connections", to.Addr), here.Close(), there.Close())
}

// acceptedConn is a pipe that knows who has opened it.
type acceptedConn struct {
	net.Conn
	from netip.AddrPort
}

func (c acceptedConn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.from) }

func (e *testTransport) Shutdown() error {
	e.once.Do(func() {
		close(e.closed)
		e.network.mu.Lock()
		defer e.network.mu.Unlock()
		if e.network.ends[e.addr] == e {
			delete(e.network.ends, e.addr)
		}
	})
	for {
		select {
		case conn := <-e.streams:
			_ = conn.Close()
		default:
			return nil
		}
	}
}
