package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/bench/proc"
)

// newNamespace creates a network namespace, which lasts as long as holder. via is the command that enters it.
func newNamespace(dir string) (holder *tool, via []string, err error) {
	enter, err := findProgram("nsenter")
	if err != nil {
		return nil, nil, err
	}
	if holder, err = startTool(job{name: holdTool}, place{dir: dir, cpu: proc.Anywhere, own: true}); err != nil {
		return nil, nil, err
	}
	return holder, []string{enter, "--net=/proc/" + strconv.Itoa(holder.p.PID) + "/ns/net"}, nil
}

// inNamespace runs f in the network namespace that a command enters. Sockets that f opens stay there.
func inNamespace(via []string, f func() error) error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // for good: the thread ends with the goroutine
		err := enterNamespace(via)
		if err == nil {
			err = f()
		}
		done <- err
	}()
	return <-done
}

// enterNamespace moves the calling thread, which must be one of inNamespace.
func enterNamespace(via []string) error {
	ns, err := os.Open(strings.TrimPrefix(via[1], "--net="))
	if err != nil {
		return err
	}
	defer ns.Close()
	return unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET)
}

// runLine runs a program with some input.
func runLine(ctx context.Context, input string, line ...string) error {
	path, err := findProgram(line[0])
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, path, line[1:]...)
	cmd.Stdin = strings.NewReader(input)
	if said, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(line, " "), err, said)
	}
	return nil
}
