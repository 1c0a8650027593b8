package handover

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Protocol is the version of the messages. A process that does not know it must not take over.
const Protocol = 1

// variable is the environment variable with the number of the inherited descriptor.
const variable = "WEIR_HANDOVER_FD"

// helloTimeout bounds the wait for the first message, which is sent before the process starts.
const helloTimeout = 10 * time.Second

// hello is the first message.
type hello struct {
	Protocol int `json:"protocol"`
}

// Start starts cmd with one end of a new Link and returns the other. The caller must wait for cmd.
func Start(cmd *exec.Cmd) (*Link, error) { return start(cmd, Protocol) }

func start(cmd *exec.Cmd, protocol int) (*Link, error) {
	link, theirs, err := Pair()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	err = link.Send("hello", hello{protocol})
	if err == nil {
		err = startWith(cmd, theirs)
	}
	if err != nil {
		_ = link.Close()
		return nil, err
	}
	return link, nil
}

// startWith starts cmd, which finds the file with Inherited.
func startWith(cmd *exec.Cmd, file *os.File) error {
	env := cmd.Env
	if env == nil {
		env = os.Environ()
	}
	cmd.Env = append(env[:len(env):len(env)], variable+"="+strconv.Itoa(3+len(cmd.ExtraFiles)))
	cmd.ExtraFiles = append(cmd.ExtraFiles, file)
	return cmd.Start()
}

// Pair returns a new Link and its other end.
func Pair() (*Link, *os.File, error) {
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_SEQPACKET|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("handover: socketpair: %w", err)
	}
	theirs := os.NewFile(uintptr(pair[1]), "handover")
	link, err := newLink(os.NewFile(uintptr(pair[0]), "handover"))
	if err != nil {
		_ = theirs.Close()
		return nil, nil, err
	}
	return link, theirs, nil
}

// started is the kind of the message that StartFor sends: the id of the new process, and the Link to it.
const started = "started"

// StartFor starts cmd to replace another process than this one: the one that waits with AwaitStart at the other end of l.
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
	// If nobody receives this, the new process reads the end of its Link.
	_ = l.Send(started, cmd.Process.Pid, int(ours.Fd()))
	return nil
}

// AwaitStart waits until StartFor has started a process to replace this one, and returns its id and the Link to it. It returns io.EOF
// when nobody can do that any more.
func (l *Link) AwaitStart() (pid int, link *Link, err error) {
	m, err := l.Receive(time.Time{})
	if err != nil {
		return 0, nil, err
	}
	defer m.CloseFiles()
	if m.Kind != started || len(m.Files) != 1 {
		return 0, nil, fmt.Errorf("handover: message %q with %d descriptors", m.Kind, len(m.Files))
	}
	if err := m.Decode(&pid); err != nil {
		return 0, nil, err
	}
	file := os.NewFile(uintptr(m.Files[0]), "handover")
	m.Files = nil
	if link, err = Attach(file); err == nil {
		err = link.Send("hello", hello{Protocol})
	}
	return pid, link, err
}

// Inherited returns the Link to the process that has started this one with Start, or nil if there is none. It may be
// called once.
func Inherited() (*Link, error) {
	text, ok := os.LookupEnv(variable)
	if !ok {
		return nil, nil
	}
	_ = os.Unsetenv(variable) // processes started by this one inherit nothing
	fd, err := strconv.Atoi(text)
	if err != nil || fd < 3 {
		return nil, fmt.Errorf("handover: %s=%q is not a descriptor", variable, text)
	}
	syscall.CloseOnExec(fd)
	link, err := newLink(os.NewFile(uintptr(fd), "handover"))
	if err != nil {
		return nil, err
	}
	if err := link.greet(); err != nil {
		_ = link.Close()
		return nil, err
	}
	return link, nil
}

// ErrProtocol means that the two processes do not speak the same protocol.
var ErrProtocol = errors.New("the running process hands over by another protocol: stop it, then start the new version")

// greet reads the first message. If it refuses the protocol, the other process gets the reason.
func (l *Link) greet() error {
	m, err := l.Receive(time.Now().Add(helloTimeout))
	if err != nil {
		return err
	}
	defer m.CloseFiles()
	var h hello
	if err := m.Decode(&h); err != nil {
		return err
	}
	if m.Kind != "hello" || h.Protocol != Protocol {
		err := fmt.Errorf("%w (version %d, this one knows %d)", ErrProtocol, h.Protocol, Protocol)
		_ = l.Fail(err)
		return err
	}
	return nil
}

// failed is the kind of the message that Fail sends.
const failed = "failed"

// Fail tells the other process why this one gives up.
func (l *Link) Fail(err error) error { return l.Send(failed, err.Error()) }

// Failure returns the error of a message that Fail has sent, or nil if m is another one.
func (m *Message) Failure() error {
	if m.Kind != failed {
		return nil
	}
	var text string
	if err := m.Decode(&text); err != nil {
		return err
	}
	return errors.New(strings.TrimSpace(text))
}
