package handover

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestMain is also the program that the tests start: it sends every message back, with its descriptors.
func TestMain(m *testing.M) {
	link, err := Inherited()
	switch {
	case err != nil:
		os.Exit(3)
	case link == nil:
		os.Exit(m.Run())
	}
	for {
		m, err := link.Receive(time.Time{})
		if err != nil {
			os.Exit(0)
		}
		if m.Kind == "fail" {
			_ = link.Fail(errors.New("as told"))
			os.Exit(1)
		}
		if err := link.Send(m.Kind, m.Content, m.Files...); err != nil {
			os.Exit(4)
		}
		m.CloseFiles()
	}
}

const soon = time.Minute

// startEcho starts this program as the new process.
func startEcho(t *testing.T, protocol int) (*Link, *exec.Cmd) {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	link, err := start(cmd, protocol)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		link.Close()
		_ = cmd.Wait() // its exit code is what a test asks for
	})
	return link, cmd
}

func receive(t *testing.T, l *Link) *Message {
	t.Helper()
	m, err := l.Receive(time.Now().Add(soon))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(m.CloseFiles)
	return m
}

// TestMessagesArriveWhole sends messages with more text and more descriptors than a packet holds.
func TestMessagesArriveWhole(t *testing.T) {
	link, _ := startEcho(t, protocolVersion)
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer read.Close()
	defer write.Close()
	for _, tt := range []struct{ bytes, files int }{{0, 0}, {1, 1}, {0, maxRights}, {10, maxRights + 1}, {3*maxPacket + 7, 0}, {5 * maxPacket, 600}} {
		text := strings.Repeat("x", tt.bytes)
		if err := link.Send("echo", text, slices.Repeat([]int{int(write.Fd())}, tt.files)...); err != nil {
			t.Fatal(err)
		}
		m := receive(t, link)
		var got string
		if err := m.Decode(&got); err != nil || m.Kind != "echo" || got != text || len(m.Files) != tt.files {
			t.Fatalf("%+v came back as %q with %d bytes and %d descriptors, error %v", tt, m.Kind, len(got), len(m.Files), err)
		}
		for i, fd := range m.Files {
			if _, err := syscall.Write(fd, []byte{byte(i)}); err != nil {
				t.Fatal(err)
			}
			b := make([]byte, 1)
			if _, err := read.Read(b); err != nil || b[0] != byte(i) {
				t.Fatalf("descriptor %d of %+v is not the pipe: %v, %v", i, tt, b, err)
			}
		}
	}
}

func TestUnknownProtocolIsRefused(t *testing.T) {
	link, cmd := startEcho(t, protocolVersion+1)
	m := receive(t, link)
	if err := m.Failure(); err == nil || !strings.Contains(err.Error(), errProtocol.Error()) {
		t.Errorf("the new process answers %q: %v", m.Kind, err)
	}
	if _, err := link.Receive(time.Now().Add(soon)); !errors.Is(err, io.EOF) {
		t.Errorf("after the refusal: %v", err)
	}
	err := cmd.Wait()
	if cmd.ProcessState.ExitCode() != 3 {
		t.Errorf("the new process ends with %v", err)
	}
}

// TestStartForAnotherProcess starts two processes, one after the other, for a process that waits for one.
func TestStartForAnotherProcess(t *testing.T) {
	waits, file, err := Pair()
	if err != nil {
		t.Fatal(err)
	}
	defer waits.Close()
	starts, err := Attach(file)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 2 {
		cmd := exec.Command(os.Args[0])
		if err := starts.StartFor(cmd); err != nil {
			t.Fatal(err)
		}
		pid, link, err := waits.AwaitStart()
		if err != nil || pid != cmd.Process.Pid {
			t.Fatalf("process %d was started: %d, %v", cmd.Process.Pid, pid, err)
		}
		if err := link.Send("echo", i); err != nil {
			t.Fatal(err)
		}
		var got int
		if m := receive(t, link); m.Decode(&got) != nil || got != i {
			t.Errorf("%d comes back as %s", i, m.Content)
		}
		link.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("after the end of the link: %v", err)
		}
	}
	starts.Close()
	if _, _, err := waits.AwaitStart(); !errors.Is(err, io.EOF) {
		t.Errorf("when nobody can start a process any more: %v", err)
	}
}

func TestEndAndFailureAreNoticed(t *testing.T) {
	link, cmd := startEcho(t, protocolVersion)
	if err := link.Send("fail", nil); err != nil {
		t.Fatal(err)
	}
	if err := receive(t, link).Failure(); err == nil || err.Error() != "as told" {
		t.Errorf("the failure is %v", err)
	}
	if _, err := link.Receive(time.Now().Add(soon)); !errors.Is(err, io.EOF) {
		t.Errorf("after the end: %v", err)
	}
	_ = cmd.Wait()
	if err := link.Send("echo", nil); err == nil {
		t.Error("a message to a process that has ended was sent")
	}
}

func TestReceiveStops(t *testing.T) {
	link, _ := startEcho(t, protocolVersion)
	if _, err := link.Receive(time.Now().Add(10 * time.Millisecond)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after the deadline: %v", err)
	}
	stopped := make(chan error)
	go func() {
		_, err := link.Receive(time.Time{})
		stopped <- err
	}()
	file, err := link.Detach()
	if err != nil {
		t.Fatal(err)
	}
	if err := <-stopped; !errors.Is(err, ErrInterrupted) {
		t.Errorf("after Detach: %v", err)
	}
	again, err := Attach(file)
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	if err := again.Send("echo", 1); err != nil {
		t.Fatal(err)
	}
	if m := receive(t, again); m.Kind != "echo" {
		t.Errorf("after Attach: %q", m.Kind)
	}
}

// TestMalformedMessages sends packets that no Link sends.
func TestMalformedMessages(t *testing.T) {
	for _, packet := range []string{"\x01", "\x01{", "\x01[]", "\x01" + strings.Repeat("x", 2*maxPacket)} {
		pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_SEQPACKET|syscall.SOCK_CLOEXEC, 0)
		if err != nil {
			t.Fatal(err)
		}
		link, err := Attach(os.NewFile(uintptr(pair[0]), ""))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := syscall.Write(pair[1], []byte(packet)); err != nil {
			t.Fatal(err)
		}
		if m, err := link.Receive(time.Now().Add(soon)); err == nil {
			t.Errorf("%.10q was read as %+v", packet, m)
		}
		link.Close()
		syscall.Close(pair[1])
	}
}

func TestInheritedDescriptorIsChecked(t *testing.T) {
	for _, text := range []string{"", "x", "2", "-1"} {
		t.Setenv(fdVariable, text)
		if link, err := Inherited(); err == nil || link != nil {
			t.Errorf("%s=%q was accepted", fdVariable, text)
		}
	}
	if link, err := Inherited(); err != nil || link != nil {
		t.Error(fmt.Errorf("without the variable: %v, %w", link, err))
	}
}

// After Shutdown, a message has either arrived or failed for its sender.
func TestShutdown(t *testing.T) {
	ours, file, err := Pair()
	if err != nil {
		t.Fatal(err)
	}
	defer ours.Close()
	theirs, err := Attach(file)
	if err != nil {
		t.Fatal(err)
	}
	defer theirs.Close()
	early := theirs.Send("early", nil)
	ours.Shutdown()
	if late := theirs.Send("late", nil); early != nil || late == nil {
		t.Errorf("Send returned %v before the shutdown, and %v after it", early, late)
	}
	if m, err := ours.Receive(time.Time{}); err != nil || m.Kind != "early" {
		t.Errorf("got %v, %v", m, err)
	}
	if m, err := ours.Receive(time.Time{}); !errors.Is(err, io.EOF) {
		t.Errorf("got %v, %v, want EOF", m, err)
	}
}
