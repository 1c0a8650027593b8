package weirtest

import (
	"fmt"
	"os"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

var privateBPFFS = sync.OnceValues(func() (string, error) {
	fs, err := unix.Fsopen("bpf", unix.FSOPEN_CLOEXEC)
	if err != nil {
		return "", err
	}
	defer unix.Close(fs)
	if err := unix.FsconfigCreate(fs); err != nil {
		return "", err
	}
	mount, err := unix.Fsmount(fs, unix.FSMOUNT_CLOEXEC, 0)
	if err != nil {
		return "", err
	}
	dir := fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), mount)
	return dir, os.Setenv("WEIR_BPF_DIR", dir)
})

// PrivateBPFFS makes weir pin its BPF objects in a file system that is mounted nowhere and ends with the test process.
// It returns the path.
func PrivateBPFFS(t testing.TB) string {
	t.Helper()
	dir, err := privateBPFFS()
	if err != nil {
		t.Fatalf("create a BPF file system: %v", err)
	}
	return dir
}
