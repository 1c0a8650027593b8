//go:build system && switchover

package e2e_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	writeInterval  = 5 * time.Millisecond
	writeTimeout   = 30 * time.Second
	reconnectDelay = 100 * time.Millisecond
)

// writer stores increasing numbers in one session, and opens another session when a write fails.
type writer struct {
	connect   func() (writerSession, error)
	statement string // has one verb, for the number
	success   string // the response to a write

	stop func()

	// These fields are valid after stop.
	acknowledged []int
	failed       int
	errors       []string // the first few
	pause        time.Duration
	stalled      bool // no write succeeded in the last seconds
	lastSuccess  time.Time
}

// writerSession responds to each line with one line.
type writerSession interface {
	io.ReadWriteCloser
	SetReadDeadline(time.Time) error
}

func (w *writer) start(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			if err := w.runSession(ctx); err != nil {
				w.recordFailure(err)
				time.Sleep(reconnectDelay)
			}
		}
		w.stalled = time.Since(w.lastSuccess) > 3*time.Second
	})
	w.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(w.stop)
}

// runSession writes until a write fails or ctx ends.
func (w *writer) runSession(ctx context.Context) error {
	session, err := w.connect()
	if err != nil {
		return err
	}
	defer session.Close()
	responses := bufio.NewReader(session)
	for ctx.Err() == nil {
		n := len(w.acknowledged) + w.failed
		_, _ = fmt.Fprintf(session, w.statement+"\n", n) // the response shows any error
		if err := session.SetReadDeadline(time.Now().Add(writeTimeout)); err != nil {
			return err
		}
		response, err := responses.ReadString('\n')
		if err != nil {
			return err
		}
		if strings.TrimSpace(response) != w.success {
			return errors.New(response)
		}
		if len(w.acknowledged) > 0 {
			w.pause = max(w.pause, time.Since(w.lastSuccess))
		}
		w.acknowledged = append(w.acknowledged, n)
		w.lastSuccess = time.Now()
		time.Sleep(writeInterval)
	}
	return nil
}

func (w *writer) recordFailure(err error) {
	w.failed++
	if !slices.Contains(w.errors, err.Error()) && len(w.errors) < 5 {
		w.errors = append(w.errors, err.Error())
	}
}

// commandSession is the session of a command-line client.
type commandSession struct {
	*os.File // the client's output
	input    io.Writer
	cmd      *exec.Cmd
}

func startCommandSession(cmd *exec.Cmd) (writerSession, error) {
	input, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer w.Close()
	cmd.Stdout, cmd.Stderr = w, w
	if err := cmd.Start(); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return commandSession{r, input, cmd}, nil
}

func (s commandSession) Write(b []byte) (int, error) { return s.input.Write(b) }

func (s commandSession) Close() error {
	_ = s.cmd.Process.Kill() // the client may have exited
	_ = s.cmd.Wait()
	return s.File.Close()
}
