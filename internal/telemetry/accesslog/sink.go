package accesslog

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
)

var errNoPath = errors.New("no path given")

// openSink opens "stdout", "stderr" or a file for appending.
func openSink(path string) (io.WriteCloser, error) {
	switch path {
	case "":
		return nil, errNoPath
	case "stdout":
		return duplicate(os.Stdout)
	case "stderr":
		return duplicate(os.Stderr)
	}
	// O_APPEND: writes are not interleaved with those of another process during a binary upgrade.
	// O_NONBLOCK: opening a named pipe without a reader fails instead of blocking.
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND|syscall.O_NONBLOCK, 0o640)
}

// duplicate opens a standard stream a second time. Closing the sink then leaves the stream open, and a broken pipe is an error, whereas on descriptors 1 and 2 the runtime would raise SIGPIPE.
func duplicate(f *os.File) (io.WriteCloser, error) {
	syscall.ForkLock.RLock()
	fd, err := syscall.Dup(int(f.Fd()))
	if err == nil {
		syscall.CloseOnExec(fd)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, fmt.Errorf("%s: dup: %w", f.Name(), err)
	}
	return os.NewFile(uintptr(fd), f.Name()), nil
}
