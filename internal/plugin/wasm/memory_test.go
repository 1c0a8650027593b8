package wasm

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// idleGuest has one page of memory, and handlers that do nothing.
const idleGuest = "\x00asm\x01\x00\x00\x00" +
	"\x01\x0a\x02\x60\x00\x01\x7e\x60\x02\x7f\x7f\x00" + "\x03\x03\x02\x00\x01" + "\x05\x03\x01\x00\x01" +
	"\x07\x2d\x03\x06memory\x02\x00\x0ehandle_request\x00\x00\x0fhandle_response\x00\x01" +
	"\x0a\x09\x02\x04\x00\x42\x01\x0b\x02\x00\x0b"

func newIdlePlugin(t *testing.T) *Plugin {
	t.Helper()
	m, err := Compile([]byte(idleGuest), pageSize)
	if err != nil {
		t.Fatal(err)
	}
	p, err := New(m, Options{MaxInstances: 10, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestInstancesFollowTheBudget(t *testing.T) {
	p := newIdlePlugin(t)
	var b memory.Budget
	acquire := func() *instance {
		i, err := p.acquire(t.Context(), &b)
		if err != nil {
			t.Fatal(err)
		}
		return i
	}
	b.Adjust(4*pageSize, 0)
	base, spare := acquire(), acquire()
	if _, ok := p.admit(&b); ok || b.Charged() != pageSize {
		t.Errorf("a third instance is admitted: %t; %d bytes are charged", ok, b.Charged())
	}
	b.Adjust(4*pageSize, 3*pageSize)
	p.release(spare, false)
	p.release(base, false)
	if len(p.idle) != 1 || b.Charged() != 0 {
		t.Errorf("%d instances and %d bytes are left while memory is short", len(p.idle), b.Charged())
	}
	p.release(acquire(), true)
	acquire() // a failed base instance is replaced at any level
}

// A request that waits for memory ends when it is canceled, and replaces the base instance if that instance fails.
func TestWaitForInstance(t *testing.T) {
	p := newIdlePlugin(t)
	var b memory.Budget
	b.Adjust(pageSize, pageSize)
	base, err := p.acquire(t.Context(), &b)
	if err != nil {
		t.Fatal(err)
	}
	waitDuring := func(ctx context.Context, event func()) error {
		result := make(chan error, 1)
		go func() {
			_, err := p.acquire(ctx, &b)
			result <- err
		}()
		weirtest.Eventually(t, time.Minute, func() bool { return len(p.busy) == 2 }, "the request waits")
		event()
		return <-result
	}
	if err := waitDuring(context.WithCancel(t.Context())); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled request: %v", err)
	}
	if err := waitDuring(t.Context(), func() { p.release(base, true) }); err != nil {
		t.Errorf("after the base instance failed: %v", err)
	}
}
