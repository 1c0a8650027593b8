//go:build system

package e2e_test

import (
	"bytes"
	"os"
	"os/exec"
	"testing"
)

// program is a program that runs during the test.
type program struct {
	cmd *exec.Cmd
	out bytes.Buffer // valid after it has exited
}

// startProgram starts a program that prints a report when it exits.
func startProgram(t *testing.T, path string, args ...string) *program {
	t.Helper()
	return startCommand(t, exec.Command(path, args...))
}

// startCommand is startProgram for a command that may be one of a weirtest.Host.
func startCommand(t *testing.T, cmd *exec.Cmd) *program {
	t.Helper()
	p := &program{cmd: cmd}
	p.cmd.Stdout, p.cmd.Stderr = &p.out, &p.out
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.cmd.Process.Kill() })
	return p
}

// interrupt sends SIGINT to the program and returns its output.
func (p *program) interrupt() string {
	_ = p.cmd.Process.Signal(os.Interrupt)
	return p.wait()
}

// wait waits until the program exits and returns its output.
func (p *program) wait() string {
	_ = p.cmd.Wait() // errors are in its report
	return p.out.String()
}
