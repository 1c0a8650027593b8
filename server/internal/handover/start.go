package handover

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	protocolVersion = 1                  // a process that does not support this version must not take over
	fdVariable      = "WEIR_HANDOVER_FD" // environment variable with the number of the inherited descriptor
	helloTimeout    = 10 * time.Second   // for the first message, which is usually sent before the process starts
)

// The kinds of messages that this package sends itself.
const (
	kindHello   = "hello"   // the first message
	kindStarted = "started" // from StartFor: the PID of the new process, and the Link to it
	kindFailed  = "failed"  // from Fail
)

type hello struct {
	Protocol int `json:"protocol"`
}

// Start starts cmd with one end of a new Link, and returns the other end. The caller must wait for cmd.
func Start(cmd *exec.Cmd) (*Link, error) { return start(cmd, protocolVersion) }

func start(cmd *exec.Cmd, protocol int) (*Link, error) {
	link, theirs, err := Pair()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	if err = link.Send(kindHello, hello{protocol}); err == nil {
		err = startWith(cmd, theirs)
	}
	if err != nil {
		_ = link.Close()
		return nil, err
	}
	return link, nil
}

// startWith starts cmd and passes it the file, which the new process finds with Inherited.
func startWith(cmd *exec.Cmd, file *os.File) error {
	if cmd.Env == nil {
		cmd.Env = os.Environ()
	}
	cmd.Env = append(slices.Clip(cmd.Env), fdVariable+"="+strconv.Itoa(3+len(cmd.ExtraFiles)))
	cmd.ExtraFiles = append(cmd.ExtraFiles, file)
	return cmd.Start()
}

// Pair returns a new Link and its other end.
func Pair() (*Link, *os.File, error) {
	const kind = syscall.SOCK_SEQPACKET | syscall.SOCK_NONBLOCK | syscall.SOCK_CLOEXEC
	pair, err := syscall.Socketpair(syscall.AF_UNIX, kind, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("handover: socketpair: %w", err)
	}
	theirs := os.NewFile(uintptr(pair[1]), "handover")
	link, err := Attach(os.NewFile(uintptr(pair[0]), "handover"))
	if err != nil {
		_ = theirs.Close()
		return nil, nil, err
	}
	return link, theirs, nil
}

// StartFor starts cmd to replace the process that waits in AwaitStart at the other end of l.
func (l *Link) StartFor(cmd *exec.Cmd) error {
	link, theirs, err := Pair()
	if err != nil {
		return err
	}
	defer theirs.Close()
	ours, err := link.Detach()
	if err != nil {
		return err
	}
	defer ours.Close()
	if err := startWith(cmd, theirs); err != nil {
		return err
	}
	_ = l.Send(kindStarted, cmd.Process.Pid, int(ours.Fd())) // if this is lost, the new process reads EOF
	return nil
}

// AwaitStart waits until StartFor has started a replacement for this process, and returns the PID of the replacement
// and the Link to it. It returns io.EOF if the other end of l has been closed.
func (l *Link) AwaitStart() (pid int, link *Link, err error) {
	m, err := l.Receive(time.Time{})
	if err != nil {
		return 0, nil, err
	}
	defer m.CloseFiles()
	if m.Kind != kindStarted || len(m.Files) != 1 {
		return 0, nil, fmt.Errorf("handover: unexpected message %q (descriptors: %d)", m.Kind, len(m.Files))
	}
	if err := m.Decode(&pid); err != nil {
		return 0, nil, err
	}
	file := os.NewFile(uintptr(m.Files[0]), "handover")
	m.Files = nil
	if link, err = Attach(file); err == nil {
		err = link.Send(kindHello, hello{protocolVersion})
	}
	return pid, link, err
}

// Inherited returns the Link to the process that this process replaces, or nil. It may be called only once.
func Inherited() (*Link, error) {
	text, ok := os.LookupEnv(fdVariable)
	if !ok {
		return nil, nil
	}
	_ = os.Unsetenv(fdVariable) // child processes must not inherit it
	fd, err := strconv.Atoi(text)
	if err != nil || fd < 3 {
		return nil, fmt.Errorf("handover: %s=%q is not a descriptor", fdVariable, text)
	}
	syscall.CloseOnExec(fd)
	link, err := Attach(os.NewFile(uintptr(fd), "handover"))
	if err != nil {
		return nil, err
	}
	if err := link.receiveHello(); err != nil {
		_ = link.Close()
		return nil, err
	}
	return link, nil
}

var errProtocol = errors.New("the running process uses another handover protocol: stop it, then start the new version")

// receiveHello checks the protocol version in the first message, and reports a mismatch to the peer.
func (l *Link) receiveHello() error {
	m, err := l.Receive(time.Now().Add(helloTimeout))
	if err != nil {
		return err
	}
	defer m.CloseFiles()
	var h hello
	if err := m.Decode(&h); err != nil {
		return err
	}
	if m.Kind != kindHello || h.Protocol != protocolVersion {
		err = fmt.Errorf("%w (it uses version %d, this process version %d)", errProtocol, h.Protocol, protocolVersion)
		_ = l.Fail(err)
	}
	return err
}

// Fail sends the peer the reason why this process aborts the handover.
func (l *Link) Fail(err error) error { return l.Send(kindFailed, err.Error()) }

// Failure returns the error in a message from Fail, or nil for any other message.
func (m *Message) Failure() error {
	if m.Kind != kindFailed {
		return nil
	}
	var text string
	if err := m.Decode(&text); err != nil {
		return err
	}
	return errors.New(strings.TrimSpace(text))
}
