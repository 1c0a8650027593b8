package nat

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Conntrack message types, from linux/netfilter/nfnetlink_conntrack.h.
const (
	flowNew    = unix.NFNL_SUBSYS_CTNETLINK << 8
	flowGet    = unix.NFNL_SUBSYS_CTNETLINK<<8 | 1
	flowDelete = unix.NFNL_SUBSYS_CTNETLINK<<8 | 2
)

// headerSize is the size of struct nlmsghdr and struct nfgenmsg.
const headerSize = unix.SizeofNlMsghdr + 4

// openNetfilter opens a socket for conntrack requests.
func openNetfilter() (*os.File, error) {
	fd, err := netfilterSocket(0)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), "netfilter"), nil
}

// netfilterSocket opens a netfilter netlink socket that subscribes to the given multicast groups.
func netfilterSocket(groups uint32) (fd int, err error) {
	fd, err = unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_NETFILTER)
	if err != nil {
		return 0, fmt.Errorf("open a netlink socket: %w", err)
	}
	if err := unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: groups}); err != nil {
		_ = unix.Close(fd)
		return 0, fmt.Errorf("bind a netlink socket: %w", err)
	}
	return fd, nil
}

// readMessages calls fn for each conntrack message until the end of a dump.
func readMessages(file io.Reader, buffer []byte, fn func(kind, flags uint16, f *flow) bool) error {
	var f flow
	for {
		n, err := file.Read(buffer)
		if err != nil {
			return err
		}
		if ended, err := eachMessage(buffer[:n], &f, fn); ended || err != nil {
			return err
		}
	}
}

// eachMessage parses each conntrack message into f and calls fn. ended is true if fn returns false or the dump ends.
func eachMessage(b []byte, f *flow, fn func(kind, flags uint16, f *flow) bool) (ended bool, err error) {
	for len(b) >= unix.SizeofNlMsghdr {
		size := int(binary.NativeEndian.Uint32(b))
		if size < unix.SizeofNlMsghdr || size > len(b) {
			break
		}
		kind, flags := binary.NativeEndian.Uint16(b[4:]), binary.NativeEndian.Uint16(b[6:])
		body := b[unix.SizeofNlMsghdr:size]
		b = b[min((size+3)&^3, len(b)):]
		switch {
		case kind == unix.NLMSG_DONE:
			return true, nil
		case kind == unix.NLMSG_ERROR && len(body) >= 4 && binary.NativeEndian.Uint32(body) != 0:
			return true, syscall.Errno(-int32(binary.NativeEndian.Uint32(body)))
		case kind>>8 != unix.NFNL_SUBSYS_CTNETLINK || size < headerSize:
			continue
		}
		*f = flow{}
		f.parse(body[headerSize-unix.SizeofNlMsghdr:])
		if !fn(kind, flags, f) {
			return true, nil
		}
	}
	return false, nil
}

const dumpTimeout = 20 * time.Second

// eachFlow calls fn for each flow with a mark of this package.
func eachFlow(fn func(*flow)) error { return eachMarked(markOwner, fn) }

// eachMarked calls fn for each flow whose mark has the given owner byte. Zero selects flows without an owner.
func eachMarked(owner uint32, fn func(*flow)) error {
	file, err := openNetfilter()
	if err != nil {
		return err
	}
	defer file.Close()
	if err := file.SetDeadline(time.Now().Add(dumpTimeout)); err != nil {
		return err
	}
	request := binary.NativeEndian.AppendUint32(nil, headerSize+16)
	request = binary.NativeEndian.AppendUint16(request, flowGet)
	request = binary.NativeEndian.AppendUint16(request, unix.NLM_F_REQUEST|unix.NLM_F_DUMP)
	request = append(request, make([]byte, headerSize-8)...)
	for _, a := range [][2]uint32{{attrMark, owner}, {attrMarkMask, ownerMask}} {
		request = binary.NativeEndian.AppendUint16(request, 8)
		request = binary.NativeEndian.AppendUint16(request, uint16(a[0]))
		request = binary.BigEndian.AppendUint32(request, a[1])
	}
	if _, err := file.Write(request); err != nil {
		return err
	}
	err = readMessages(file, make([]byte, 1<<16), func(_, _ uint16, f *flow) bool {
		if f.mark&ownerMask == owner { // old kernels ignore the filter
			fn(f)
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("list connections: %w", err)
	}
	return nil
}
