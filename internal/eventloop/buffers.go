package eventloop

import "github.com/weirlb/weir/internal/memory"

// A connection holds a buffer only while it has bytes to keep. Two sizes are pooled: one for request heads and
// ClientHellos, one for the rest of a full read that a slow peer has not accepted.
const (
	smallBuffer = 4 << 10
	largeBuffer = readBufferSize + 4<<10 // room for one full read as TLS records
	smallKept   = 256
	largeKept   = 64 // further buffers go to the garbage collector, so that memory shrinks after a peak
)

// bufferPool is a loop's pool of byte buffers. It charges the memory budget for the buffers that are in use.
type bufferPool struct {
	memory       memory.Account
	small, large [][]byte
}

// get returns an empty buffer with a capacity of at least n bytes.
func (p *bufferPool) get(n int) (b []byte) {
	switch {
	case n <= smallBuffer:
		b = pop(&p.small, smallBuffer)
	case n <= largeBuffer:
		b = pop(&p.large, largeBuffer)
	default:
		b = make([]byte, 0, n)
	}
	p.memory.Charge(cap(b))
	return b
}

// put returns a buffer to the pool. The caller must not use it afterwards.
func (p *bufferPool) put(b []byte) {
	p.memory.Charge(-cap(b))
	switch cap(b) {
	case smallBuffer:
		push(&p.small, b, smallKept)
	case largeBuffer:
		push(&p.large, b, largeKept)
	}
}

// grow returns a buffer with b's bytes and room for n more. If that is another buffer, b goes back to the pool.
func (p *bufferPool) grow(b []byte, n int) []byte {
	if cap(b)-len(b) >= n {
		return b
	}
	want := len(b) + n
	if want > largeBuffer {
		want = max(want, 2*cap(b)) // doubling keeps copying linear when many small writes add up
	}
	moved := append(p.get(want), b...)
	p.put(b)
	return moved
}

func pop(list *[][]byte, size int) []byte {
	if n := len(*list); n > 0 {
		b := (*list)[n-1]
		(*list)[n-1] = nil
		*list = (*list)[:n-1]
		return b
	}
	return make([]byte, 0, size)
}

func push(list *[][]byte, b []byte, keep int) {
	if len(*list) < keep {
		*list = append(*list, b[:0])
	}
}
