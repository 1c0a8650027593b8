package eventloop

import (
	"sync/atomic"

	"golang.org/x/sys/unix"
)

const (
	pipeSize  = 256 << 10 // requested; the kernel grants less to a user with many pipes
	pipesKept = 16        // idle pipes that a loop keeps; each takes two descriptors

	// A large pipe needs fewer splices. Together they take at most half of what the kernel grants a user by default
	// (fs.pipe-user-pages-soft).
	largePipeSize = 1 << 20
	maxLargePipes = 32
)

var largePipes atomic.Int32 // open in this process

// pipe moves bytes between two sockets inside the kernel (splice(2)).
type pipe struct {
	r, w  int
	held  int // bytes in the pipe
	large bool
}

// pipePool holds a loop's idle pipes. A relay uses one only while it has bytes in it.
type pipePool struct {
	idle []*pipe
}

// get returns an empty pipe, or nil if no descriptors are left: the caller then copies.
func (p *pipePool) get() *pipe {
	if n := len(p.idle); n > 0 {
		pp := p.idle[n-1]
		p.idle = p.idle[:n-1]
		return pp
	}
	var fds [2]int
	if err := unix.Pipe2(fds[:], unix.O_NONBLOCK|unix.O_CLOEXEC); err != nil {
		return nil
	}
	if IsReserved(max(fds[0], fds[1])) {
		(&pipe{r: fds[0], w: fds[1]}).close()
		return nil
	}
	pp := &pipe{r: fds[0], w: fds[1]}
	if pp.large = largePipes.Add(1) <= maxLargePipes && pp.resize(largePipeSize); !pp.large {
		largePipes.Add(-1)
		pp.resize(pipeSize) // a smaller pipe works too
	}
	return pp
}

func (pp *pipe) resize(size int) bool {
	_, err := unix.FcntlInt(uintptr(pp.r), unix.F_SETPIPE_SZ, size)
	return err == nil
}

// put returns a pipe to the pool. It closes one that is not empty or exceeds the pool's size.
func (p *pipePool) put(pp *pipe) {
	if pp.held == 0 && len(p.idle) < pipesKept {
		p.idle = append(p.idle, pp)
		return
	}
	pp.close()
}

func (p *pipePool) close() {
	for _, pp := range p.idle {
		pp.close()
	}
	p.idle = nil
}

func (pp *pipe) close() {
	if pp.large {
		largePipes.Add(-1)
	}
	_ = unix.Close(pp.r)
	_ = unix.Close(pp.w)
}

// fill splices up to n bytes from a socket into the pipe.
func (pp *pipe) fill(fd, n int) (int, error) {
	moved, err := splice(fd, pp.w, n)
	pp.held += moved
	return moved, err
}

// drain splices the pipe's content into a socket.
func (pp *pipe) drain(fd int) (int, error) {
	moved, err := splice(pp.r, fd, pp.held)
	pp.held -= moved
	return moved, err
}
