package eventloop

import "golang.org/x/sys/unix"

const (
	bulkReads    = 3                  // large reads in a row before a copier uses splice
	largeRead    = readBufferSize / 2 // the kernel delivers at most a little less than readBufferSize at once
	spliceChunk  = 1 << 20            // limit of one splice; the pipe's size is the actual one
	spliceSmall  = 16 << 10           // below this, copying is cheaper than splicing
	smallSplices = 16                 // small splices in a row before a copier copies again; bulk transfers have single ones
	spliceSaving = 4                  // a spliced byte costs about this many times less than a copied one
)

// Copier moves bytes from one connection to another on the same loop. It copies them through the loop's shared buffer, or
// splices them when reads were large several times in a row and both connections are plaintext. Its owner calls Move and
// Close. Its zero value is ready for Open.
type Copier struct {
	src, dst   *Conn
	pipe       *pipe  // holds bytes between src and dst; nil while copying
	largeReads uint8  // large reads in a row
	small      uint8  // small splices in a row
	uncorks    bool   // the owner calls Uncork on dst when it stops to call Move
	watches    bool   // ending is maintained
	ending     Ending // of the bytes moved so far
}

// Open prepares f to copy from src to dst.
func (f *Copier) Open(src, dst *Conn) { *f = Copier{src: src, dst: dst} }

// Held reports whether bytes read from the source are still in the pipe, where Move has not counted them yet.
func (f *Copier) Held() bool { return f.pipe != nil }

// Close drops the bytes in the pipe. Closing twice does nothing.
func (f *Copier) Close() {
	if f.pipe != nil {
		f.src.loop.pipes.put(f.pipe)
		f.pipe = nil
	}
}

// Move moves one chunk of at most limit bytes, starting with those that the source has buffered, and returns how many the
// destination has accepted. It returns ErrAgain when the source has nothing to read or the destination is full (see
// HasRoom), and io.EOF at the end of the source. Errors of the destination are not returned: see its Failed. Move never
// reads more than limit bytes from the source.
func (f *Copier) Move(limit int64) (int, error) {
	switch {
	case f.pipe != nil:
		return f.drainPipe()
	case len(f.src.in) > 0:
		n := int(min(int64(len(f.src.in)), limit))
		f.watch(f.src.in[:n])
		err := f.dst.Write(f.src.in[:n])
		f.src.Consume(n)
		return n, f.withoutDstError(err)
	case f.splices() && limit >= spliceSmall && f.src.prefetched() == nil:
		return f.fillPipe(limit)
	}
	return f.copyChunk(limit)
}

func (f *Copier) splices() bool {
	return f.largeReads >= bulkReads && f.src.spliceable() && f.dst.spliceable()
}

// Cost returns how much of the Budget the n bytes of the last Move have used.
func (f *Copier) Cost(n int) int {
	if f.splices() {
		return n / spliceSaving
	}
	return n
}

// spliceable reports whether bytes can bypass user space, which takes a plain socket.
func (s *Conn) spliceable() bool { return s.tls == nil && s.transport == nil }

// withoutDstError drops an error that the destination has recorded, so that it does not count as one of the source.
func (f *Copier) withoutDstError(err error) error {
	if err != nil && f.dst.writeErr == nil {
		return err
	}
	return nil
}

// copyChunk copies one read through the loop's shared buffer.
func (f *Copier) copyChunk(limit int64) (int, error) {
	buf := f.src.loop.readBuffer()
	n, err := f.src.receive(buf[:min(int64(len(buf)), limit)])
	if n == 0 {
		return 0, err
	}
	if n >= min(largeRead, len(buf)) {
		f.largeReads++
	} else {
		f.largeReads = 0
	}
	f.watch(buf[:n])
	if f.uncorks && n <= smallBuffer && f.src.endFollows() && f.dst.spliceable() {
		f.dst.Cork(buf[:n]) // the FIN that passes on the end goes out in the same segment
		return n, nil
	}
	return n, f.withoutDstError(f.dst.Write(buf[:n]))
}

// fillPipe splices bytes from the source into a pipe.
func (f *Copier) fillPipe(limit int64) (int, error) {
	if !f.src.readable {
		return 0, f.src.noData()
	}
	var p *pipe
	if l := f.src.loop; len(l.pipes.idle) > 0 || !l.Memory().ShrinksSockets() { // the budget does not see a pipe's memory
		p = l.pipes.get()
	}
	if p == nil {
		f.largeReads = 0 // no descriptors or memory left: continue copying
		return 0, nil
	}
	n, err := p.fill(int(f.src.fd), int(min(spliceChunk, limit)))
	if n > 0 {
		f.pipe = p
		f.watch(nil)
		f.small++
		if n >= spliceSmall {
			f.small = 0
		} else if f.small == smallSplices {
			f.largeReads, f.small = 0, 0
		}
		return f.drainPipe()
	}
	f.src.loop.pipes.put(p)
	switch {
	case err == nil, err == unix.EAGAIN && f.src.hangup:
		// splice stops at a TCP urgent byte as if the socket were empty or closed. Only a read gets past it.
		return f.copyChunk(limit)
	case err == unix.EAGAIN:
		f.src.readable = false
		return 0, f.src.noData()
	}
	return 0, err
}

// drainPipe splices the pipe's content into the destination, and returns the pipe to the pool when it is empty.
func (f *Copier) drainPipe() (int, error) {
	f.dst.sendQueued()
	if !f.dst.writable || f.dst.writeErr != nil {
		return 0, ErrAgain
	}
	f.dst.beforeWrite()
	n, err := f.pipe.drain(int(f.dst.fd))
	if err == unix.EAGAIN {
		f.dst.markFull()
		return n, ErrAgain
	}
	if err != nil {
		f.dst.fail(err)
		return n, nil
	}
	if f.pipe.held == 0 {
		f.Close()
	}
	return n, nil
}
