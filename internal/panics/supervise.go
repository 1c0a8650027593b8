package panics

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
)

// Error is a panic that was recovered.
type Error struct {
	Value any    // the argument of panic
	Stack string // of the goroutine that panicked
}

// Error describes the panic without its stack.
func (e *Error) Error() string {
	return fmt.Sprintf("internal error, please report it with the stack in the log: panic: %v", e.Value)
}

// Catch returns the result of f, or an *Error if f panics.
func Catch(f func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = &Error{value, string(debug.Stack())}
		}
	}()
	return f()
}

// Stack returns the stack of the *Error in err for a log record. Otherwise it returns an empty attribute, which the log
// omits.
func Stack(err error) slog.Attr {
	if e, ok := errors.AsType[*Error](err); ok {
		return slog.String("stack", e.Stack)
	}
	return slog.Attr{}
}

type cancelKey struct{}

// Supervise runs f, which must return when its context ends. If f panics, or a goroutine that Guard protects with that
// context, Supervise cancels the context, waits for f to return, and returns an *Error.
func Supervise(ctx context.Context, f func(context.Context)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	ctx = context.WithValue(ctx, cancelKey{}, cancel)
	Guard(ctx, func() { f(ctx) })()
	if e, ok := errors.AsType[*Error](context.Cause(ctx)); ok {
		return e
	}
	return nil
}

// Guard returns a function that runs f, and passes a panic to the Supervise that ctx comes from. Without a supervisor,
// the panic is not recovered.
func Guard(ctx context.Context, f func()) func() {
	cancel, supervised := ctx.Value(cancelKey{}).(context.CancelCauseFunc)
	if !supervised {
		return f
	}
	return func() {
		if err := Catch(func() error { f(); return nil }); err != nil {
			cancel(err)
		}
	}
}
