package bgp

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"
)

// Passed is a session that the process after this one continues, so that its routes stay.
type Passed struct {
	Settings string // of the speaker and the peer; only a session with the same ones goes on
	HoldTime time.Duration
	Wide     bool                      // the peer knows AS numbers above 65535
	Sent     map[netip.Addr]Preference // the routes that the peer has
	Rest     []byte                    // what has come of the next message
	BFD      [2]uint32                 // discriminators of this node and of the peer; 0 = BFD is not up
	BFDState BFDState
	Since    time.Time // of the session; zero = unknown
	File     *os.File  `json:"-"` // the connection
}

// errHandedOver ends a session that goes on in another process.
var errHandedOver = errors.New("another process continues the session")

// Pass ends the speaker like Close, and returns its sessions for another process. The caller has to close their files.
func (s *Speaker) Pass() []Passed {
	close(s.handover)
	done := time.AfterFunc(handoverTimeout, s.stop)
	s.running.Wait()
	done.Stop()
	s.stop()
	s.bfd.wait()
	return s.handedOver
}

// handoverTimeout is how long Pass waits for the sessions. Others end.
const handoverTimeout = time.Second

// fingerprint identifies all that both sides have agreed on by OPEN messages, and what the routes have in common.
func (s *session) fingerprint() string {
	o, p := s.speaker.options, s.peer
	// The text must stay the same in all releases.
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %v %v %v %v %d %v %q {%v %d}",
		o.AS, o.ID, o.HoldTime, o.Communities, p.Addr, p.AS, p.Local, p.Password, p.BFD.Interval, p.BFD.Multiplier))
	return string(fmt.Appendf(nil, "%x", sum))
}

// handOver gives the session to the speaker, for another process. received gets the end of receive.
func (c *connection) handOver(received <-chan error) error {
	ids, bfd := c.bfd.end(true)
	c.handingOver.Store(true)
	_ = c.SetReadDeadline(time.Unix(1, 0))
	if err := <-received; !errors.Is(err, os.ErrDeadlineExceeded) {
		return err // the session ended at the same time
	}
	conn, ok := c.Conn.(*net.TCPConn)
	if !ok {
		return errHandedOver
	}
	file, err := conn.File()
	if err != nil {
		return err
	}
	c.speaker.mu.Lock()
	defer c.speaker.mu.Unlock()
	c.speaker.handedOver = append(c.speaker.handedOver, Passed{c.fingerprint(), c.holdTime, c.path.as4, c.sent, c.reader.partial(), ids, bfd, c.state.Since, file})
	return errHandedOver
}

// inherited returns the connection of the process before, nil if there is none that can go on.
func (s *session) inherited() *connection {
	fingerprint := s.fingerprint()
	for i := range s.speaker.options.Passed {
		p := &s.speaker.options.Passed[i]
		if p.Settings != fingerprint || p.File == nil {
			continue
		}
		conn, err := net.FileConn(p.File)
		_ = p.File.Close()
		if p.File = nil; err != nil {
			return nil
		}
		c := s.newConnection(conn)
		c.holdTime, c.sent, c.since = p.HoldTime, p.Sent, p.Since
		s.bfd.resume(p.BFD, p.BFDState, conn.LocalAddr())
		c.path = s.path(c.local, p.Wide)
		c.reader.n = copy(c.reader.buffer, p.Rest)
		return c
	}
	return nil
}
