package command

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// SIGKILL does not end a process that waits for a hung file system, or that has become another user.
const (
	killWait = 500 * time.Millisecond
	maxStuck = 32 // processes of one program
)

// stuck counts the processes that have outlived killWait. It maps programs to *atomic.Int32.
var stuck sync.Map

// await returns the result of run, but waits for at most killWait after ctx has ended.
func await(ctx context.Context, program string, run func() error) error {
	value, _ := stuck.LoadOrStore(program, new(atomic.Int32))
	count := value.(*atomic.Int32)
	if n := count.Load(); n >= maxStuck {
		return fmt.Errorf("%s: not started, because %d earlier processes cannot be killed", program, n)
	}
	result := make(chan error, 1)
	go func() { result <- run() }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-result:
		return err
	case <-time.After(killWait):
	}
	count.Add(1)
	go func() {
		<-result
		count.Add(-1)
	}()
	return fmt.Errorf("%s: %w, and it has not ended after SIGKILL", program, ctx.Err())
}
