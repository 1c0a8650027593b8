package offload

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/network/offload/translator"
)

// link is a network interface that has the program.
type link struct{ index, mtu uint32 }

// links keeps the program attached to all suitable interfaces.
type links struct {
	translator *translator.Translator
	log        *slog.Logger
	attached   atomic.Pointer[map[uint32]link]
	version    atomic.Uint64 // increases after interfaces or routes have changed
	changes    *os.File      // a netlink socket
	watching   sync.WaitGroup
}

func (l *links) open(t *translator.Translator, log *slog.Logger) error {
	l.translator, l.log = t, log
	l.attached.Store(new(map[uint32]link))
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return err
	}
	l.changes = os.NewFile(uintptr(fd), "netlink")
	const groups = unix.RTMGRP_LINK | unix.RTMGRP_IPV4_ROUTE | unix.RTMGRP_IPV6_ROUTE | unix.RTMGRP_IPV4_RULE |
		1<<(unix.RTNLGRP_IPV6_RULE-1)
	if err := unix.Bind(fd, &unix.SockaddrNetlink{Groups: groups}); err != nil {
		return err
	}
	if err := l.update(); err != nil {
		return err
	}
	l.watching.Go(l.watch)
	return nil
}

func (l *links) close() {
	_ = l.changes.Close() // nil before open
	l.watching.Wait()
}

// watch updates the interfaces shortly after the first of a series of changes.
func (l *links) watch() {
	for waiting, message := false, make([]byte, 1); ; {
		switch _, err := l.changes.Read(message); {
		case errors.Is(err, os.ErrClosed):
			return
		case errors.Is(err, os.ErrDeadlineExceeded):
			waiting, _ = false, l.changes.SetReadDeadline(time.Time{})
			if err := l.update(); err != nil {
				l.log.Warn("cannot offload connections on a network interface; weir relays them", "error", err)
			}
		case !waiting:
			waiting, _ = true, l.changes.SetReadDeadline(time.Now().Add(100*time.Millisecond))
		}
	}
}

func (l *links) update() error {
	all, err := netlink.LinkList()
	for errors.Is(err, netlink.ErrDumpInterrupted) {
		all, err = netlink.LinkList()
	}
	if err != nil {
		return fmt.Errorf("list network interfaces: %w", err)
	}
	before, now := *l.attached.Load(), make(map[uint32]link)
	for _, each := range all {
		a := each.Attrs()
		if !suitable(a) {
			continue
		}
		if _, ok := before[uint32(a.Index)]; !ok {
			if failure := l.translator.Attach(a.Index); failure == unix.ENODEV {
				continue
			} else if failure != nil {
				err = fmt.Errorf("attach the BPF program to %s: %w", a.Name, failure)
				continue
			}
		}
		now[uint32(a.Index)] = link{uint32(a.Index), uint32(a.MTU)}
	}
	l.attached.Store(&now)
	l.version.Add(1)
	for index := range before {
		if _, ok := now[index]; !ok {
			l.translator.Detach(int(index))
		}
	}
	return err
}

// suitable excludes the ports of bridges and bonds, whose master gets the program, and interfaces that merge packets in
// ways that cannot be forwarded.
func suitable(a *netlink.LinkAttrs) bool {
	return a.EncapType == "ether" && a.MasterIndex == 0 && a.GROMaxSize <= 1<<16 && !usesLRO(a.Name)
}

func usesLRO(name string) bool {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	const flagLRO = 1 << 15
	request := struct { // struct ifreq with a struct ethtool_value
		name  [unix.IFNAMSIZ]byte
		value *[2]uint32
		_     [16]byte
	}{value: &[2]uint32{unix.ETHTOOL_GFLAGS}}
	copy(request.name[:], name)
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), unix.SIOCETHTOOL, uintptr(unsafe.Pointer(&request)))
	return errno == 0 && request.value[1]&flagLRO != 0
}

// linkTo returns the interface that leads to a peer. The reason is failed if there is no route.
func (w *Worker) linkTo(k *translator.Key) (link, reason) {
	const maxRoutes = 4096
	if version := w.engine.links.version.Load(); version != w.routesVersion || len(w.routes) == maxRoutes {
		clear(w.routes)
		w.routesVersion = version
	}
	ends := [2]netip.Addr{k.Local().Addr(), k.Remote().Addr()}
	if l, ok := w.routes[ends]; ok {
		return l, offloaded
	}
	kind, index := w.kernel.route(k.Local().Addr(), k.Remote().Addr(), 0)
	if kind == 0 { // the kernel refuses a client's address as the source
		kind, index = w.kernel.route(netip.Addr{}, k.Remote().Addr(), 0)
	}
	switch l, ok := (*w.engine.links.attached.Load())[index]; {
	case kind == unix.RTN_LOCAL:
		return l, onLoopback
	case kind != unix.RTN_UNICAST:
		return l, failed
	case !ok:
		return l, unusablePath
	default:
		w.routes[ends] = l
		return l, offloaded
	}
}
