package h2io

import (
	"log/slog"
	"testing"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
)

// What a slow reader does not accept of one write stays in memory, so writes are small while memory is short.
func TestWritesFollowTheBudget(t *testing.T) {
	loop, err := eventloop.New(0, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer loop.Close()
	w := FrameWriter{Buffers: &FrameBuffers{Loop: loop}, Stream: new(eventloop.Conn), Started: true}

	loop.Memory().Adjust(100, int64(memory.DropStalled.Threshold()))
	w.Core.Out = w.Buffers.get()
	if room, size := w.room(), cap(w.Core.Out); room == 0 || room > size || size > eventloop.MinStalled {
		t.Errorf("during an overload, %d bytes are collected in a buffer of %d", room, size)
	}
	w.Discard()

	loop.Memory().Adjust(100, 0)
	if room, size := w.room(), cap(w.Buffers.get()); room != OutMark || size < room {
		t.Errorf("after an overload, %d bytes are collected in a buffer of %d", room, size)
	}
}
