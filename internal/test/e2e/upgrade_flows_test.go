package e2e_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// manyFlows sends from many loopback addresses over one socket.
type manyFlows struct {
	conn *net.UDPConn
	to   netip.AddrPort
}

// sender returns the address of a client: 127.1.0.0 and those after it.
func sender(i int) [4]byte { return [4]byte{127, 1, byte(i >> 8), byte(i)} }

func newManyFlows(t *testing.T, to string) *manyFlows {
	t.Helper()
	conn, err := net.ListenUDP("udp4", nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	raw, err := conn.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var failed error
	if err := raw.Control(func(fd uintptr) { failed = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, syscall.IP_PKTINFO, 1) }); err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	return &manyFlows{conn, netip.MustParseAddrPort(to)}
}

// ask sends a datagram from each of n addresses, again if the kernel drops it, and returns the answers.
func (m *manyFlows) ask(t *testing.T, n int) []string {
	t.Helper()
	const atOnce = 100 // as fits into the buffers of the sockets
	answers := make([]string, n)
	for first := 0; first < n; first += atOnce {
		last := min(first+atOnce, n)
		for missing, try := last-first, 0; missing > 0; try++ {
			if try == 100 {
				t.Fatalf("%d of %d flows get no answer", missing, atOnce)
			}
			for i := first; i < last; i++ {
				if answers[i] == "" {
					m.send(t, i)
				}
			}
			for missing > 0 {
				i, text := m.receive(t)
				if text == "" {
					break
				}
				if answers[i] == "" && i >= first && i < last { // others are duplicates, possibly from an earlier call
					answers[i] = text
					missing--
				}
			}
		}
	}
	return answers
}

func (m *manyFlows) send(t *testing.T, i int) {
	t.Helper()
	control := make([]byte, syscall.CmsgSpace(syscall.SizeofInet4Pktinfo))
	header := (*syscall.Cmsghdr)(unsafe.Pointer(&control[0]))
	header.Level, header.Type = syscall.IPPROTO_IP, syscall.IP_PKTINFO
	header.SetLen(syscall.CmsgLen(syscall.SizeofInet4Pktinfo))
	(*syscall.Inet4Pktinfo)(unsafe.Pointer(&control[syscall.CmsgLen(0)])).Spec_dst = sender(i)
	if _, _, err := m.conn.WriteMsgUDPAddrPort([]byte("hello"), control, m.to); err != nil {
		t.Fatal(err)
	}
}

// receive returns an answer and the number of the client, or nothing if there is none for a while.
func (m *manyFlows) receive(t *testing.T) (i int, text string) {
	t.Helper()
	if err := m.conn.SetReadDeadline(time.Now().Add(500 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	buf, control := make([]byte, 100), make([]byte, 100)
	n, rights, _, _, err := m.conn.ReadMsgUDPAddrPort(buf, control)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return 0, ""
	}
	if err != nil {
		t.Fatal(err)
	}
	messages, err := syscall.ParseSocketControlMessage(control[:rights])
	if err != nil || len(messages) != 1 || len(messages[0].Data) < syscall.SizeofInet4Pktinfo {
		t.Fatalf("the address of a datagram: %v, %v", messages, err)
	}
	to := messages[0].Data[8:12] // ipi_addr
	if !bytes.Equal(to[:2], []byte{127, 1}) {
		t.Fatalf("a datagram for %v", to)
	}
	return int(binary.BigEndian.Uint16(to[2:])), string(buf[:n])
}

// TestUpgradeKeepsManyFlows upgrades with thousands of UDP flows. The backends answer with their names and with the port from which weir
// has sent, so each flow must have kept both its backend and its socket.
func TestUpgradeKeepsManyFlows(t *testing.T) {
	t.Parallel()
	flows := random.Scaled(10000)
	if weirtest.Raced() { // clients wait for the hand-over, so it has a time limit, and takes ten times as long
		flows = 400
	}
	var backends [3]string
	for i := range backends {
		backends[i] = weirtest.ServeUDP(t, func(from netip.AddrPort, _ []byte) [][]byte {
			return [][]byte{fmt.Appendf(nil, "%d %d", i, from.Port())}
		}).Addr
	}
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(`
entryPoints: { udp: { address: "127.0.0.1:0/udp", udp: { timeout: 1h } } }
udp:
  routers:  { udp: { service: udp } }
  services: { udp: { loadBalancer: { servers: [ { address: %q }, { address: %q }, { address: %q } ] } } }
`, backends[0], backends[1], backends[2]))
	m := newManyFlows(t, addressOf(t, w.WeirProcess, "udp"))
	before := m.ask(t, flows)
	start := time.Now()
	upgradeWeir(t, w)
	t.Logf("%d flows: upgraded in %v", flows, time.Since(start))
	lost := 0
	for i, answer := range m.ask(t, flows) {
		if answer != before[i] {
			lost++
		}
	}
	if lost > 0 {
		t.Errorf("%d of %d flows have lost their backend or their socket", lost, flows)
	}
}

// TestManyUpgradesInARow upgrades more often than old processes may have connections: those without any do not count.
func TestManyUpgradesInARow(t *testing.T) {
	t.Parallel()
	echo := weirtest.Serve(t, weirtest.Echo)
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(relay, "", "", echo.Addr))
	for range 12 {
		upgradeWeir(t, w)
	}
}
