package panics

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
)

func explode() { panic("boom") }

func TestCatch(t *testing.T) {
	if err := Catch(func() error { return io.EOF }); err != io.EOF || Stack(err).Key != "" {
		t.Errorf("an ordinary error becomes %v with the stack %v", err, Stack(err))
	}
	err := Catch(func() error { explode(); return nil })
	if !strings.HasSuffix(err.Error(), "panic: boom") || !strings.Contains(Stack(err).String(), "panics.explode") {
		t.Errorf("a panic becomes %v with the stack %v", err, Stack(err))
	}
}

func TestSupervise(t *testing.T) {
	for name, f := range map[string]func(context.Context){
		"own goroutine": func(context.Context) { explode() },
		"guarded goroutine": func(ctx context.Context) {
			inner, cancel := context.WithCancel(ctx)
			defer cancel()
			go Guard(inner, explode)()
			<-ctx.Done()
		},
	} {
		if e, ok := errors.AsType[*Error](Supervise(t.Context(), f)); !ok || e.Value != "boom" {
			t.Errorf("%s: got %v", name, e)
		}
	}
	if err := Supervise(t.Context(), func(context.Context) {}); err != nil {
		t.Errorf("without a panic: %v", err)
	}
	if Catch(func() error { Guard(t.Context(), explode)(); return nil }) == nil {
		t.Error("Guard hides a panic that no supervisor would see")
	}
}
