// Package wan emulates a long network path between two TUN devices, and transfers data over it.
package wan

import (
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	mtu         = 1500
	maxInFlight = 1 << 14 // packets in one direction, enough for 500 ms at 400 Mbit/s
)

// Conditions describe a line. They are the same in both directions.
type Conditions struct {
	RTT  time.Duration // without queueing; also the length of the bottleneck's queue
	Loss float64       // share of the packets that are dropped at random
	Rate float64       // bits per second
}

// direction decides when the packets of one direction arrive.
type direction struct {
	Conditions
	random *rand.Rand
	freeAt time.Time // when the bottleneck has sent all earlier packets
}

// schedule returns when a packet that is sent now arrives. ok is false if the packet is lost, or the queue is full.
func (d *direction) schedule(now time.Time, size int) (at time.Time, ok bool) {
	if d.freeAt.Before(now) {
		d.freeAt = now
	}
	if d.random.Float64() < d.Loss || d.freeAt.Sub(now) > d.RTT {
		return at, false
	}
	d.freeAt = d.freeAt.Add(time.Duration(float64(8*size) / d.Rate * float64(time.Second)))
	return d.freeAt.Add(d.RTT / 2), true
}

// OpenTUN creates a TUN device in the network namespace of the calling thread. The device lasts until the file is
// closed.
func OpenTUN(name string) (*os.File, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/net/tun: %w", err)
	}
	request, err := unix.NewIfreq(name)
	if err == nil {
		request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	}
	if err != nil {
		_ = unix.Close(fd)
		return nil, fmt.Errorf("create the TUN device %s: %w", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

// Line relays packets between two TUN devices.
type Line struct {
	conditions Conditions
	devices    [2]*os.File
	directions [2]atomic.Pointer[direction]
	running    sync.WaitGroup
}

type packet struct {
	due  time.Time
	size int
	data [mtu]byte
}

var packets = sync.Pool{New: func() any { return new(packet) }}

// NewLine starts to relay packets. The line owns the devices.
func NewLine(a, b *os.File, c Conditions) *Line {
	l := &Line{conditions: c, devices: [2]*os.File{a, b}}
	l.Seed(0)
	for from := range l.devices {
		inFlight := make(chan *packet, maxInFlight)
		l.running.Go(func() { l.accept(from, inFlight) })
		l.running.Go(func() { l.deliver(1-from, inFlight) })
	}
	return l
}

// Seed restarts the random losses. With the same seed, the packets with the same numbers are lost.
func (l *Line) Seed(seed uint64) {
	for i := range l.directions {
		l.directions[i].Store(&direction{Conditions: l.conditions, random: rand.New(rand.NewPCG(seed, uint64(i)))})
	}
}

// Close removes the devices.
func (l *Line) Close() {
	for _, d := range l.devices {
		_ = d.Close()
	}
	l.running.Wait()
}

func (l *Line) accept(from int, inFlight chan<- *packet) {
	defer close(inFlight)
	for p := new(packet); ; {
		var err error
		if p.size, err = l.devices[from].Read(p.data[:]); err != nil {
			return
		}
		var ok bool
		if p.due, ok = l.directions[from].Load().schedule(time.Now(), p.size); ok {
			inFlight <- p
			p = packets.Get().(*packet)
		}
	}
}

func (l *Line) deliver(to int, inFlight <-chan *packet) {
	for p := range inFlight {
		if wait := time.Until(p.due); wait > 0 {
			time.Sleep(max(wait, time.Millisecond)) // one wake-up for several packets
		}
		_, _ = l.devices[to].Write(p.data[:p.size]) // a packet for a closed device is lost
		packets.Put(p)
	}
}
