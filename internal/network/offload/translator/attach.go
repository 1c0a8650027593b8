package translator

import (
	"os"
	"path/filepath"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Attach runs the program on the ingress of an Ethernet interface, until Detach or the removal of the directory. It
// atomically replaces the program of a previous process.
func (t *Translator) Attach(ifindex int) error {
	path, err := unix.BytePtrFromString(t.linkPath(ifindex))
	if err != nil {
		return err
	}
	pin := struct {
		path      pointer
		fd, flags uint32
	}{path: pointer{unsafe.Pointer(path)}}
	program := uint32(t.program.FD())
	if link, err := bpf(unix.BPF_OBJ_GET, &pin); err == nil {
		defer unix.Close(int(link))
		if _, err := bpf(unix.BPF_LINK_UPDATE, &[2]uint32{link, program}); err != unix.ENOLINK {
			return err
		}
		t.Detach(ifindex) // the link belongs to a deleted interface
	}
	if pin.fd, err = bpf(unix.BPF_LINK_CREATE, &[3]uint32{program, uint32(ifindex), unix.BPF_TCX_INGRESS}); err != nil {
		return err
	}
	defer unix.Close(int(pin.fd))
	_, err = bpf(unix.BPF_OBJ_PIN, &pin)
	return err
}

// Detach undoes Attach.
func (t *Translator) Detach(ifindex int) { _ = os.Remove(t.linkPath(ifindex)) }

func (t *Translator) linkPath(ifindex int) string {
	return filepath.Join(t.dir, "link_"+strconv.Itoa(ifindex))
}

// CanAttach reports whether the kernel has tcx, which Linux 6.6 introduced.
func CanAttach() bool {
	const loopback = 1
	_, err := bpf(unix.BPF_PROG_QUERY, &[16]uint32{loopback, unix.BPF_TCX_INGRESS})
	return err == nil
}

// bpf replaces the library's package link, which would add every kind of link to the binary.
func bpf[T any](command uintptr, args *T) (fd uint32, err error) {
	n, _, errno := unix.Syscall(unix.SYS_BPF, command, uintptr(unsafe.Pointer(args)), unsafe.Sizeof(*args))
	if errno != 0 {
		return 0, errno
	}
	return uint32(n), nil
}
