package accesslog

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"
)

const retryDelay = time.Second

// output is the state of the writer goroutine: the sink and the chunk that it is writing.
type output struct {
	w       *Writer
	to      io.WriteCloser // nil if there is none
	current chunk
	offset  int // bytes of current.lines that were written
	counted int // records of current that are counted as written
	failing bool
}

// step waits for the next event and handles it. It returns false when the Writer was closed.
func (o *output) step() bool {
	if o.failing {
		return o.stepFailing()
	}
	select {
	case c := <-o.w.queue:
		o.write(c)
	case s := <-o.w.next:
		o.catchUp()
		o.swap(s)
	case <-o.w.quit:
		return false
	}
	return true
}

// stepFailing waits for a new sink or for retryDelay, and then writes the rest of the chunk. Meanwhile chunks queue up,
// and once the queue is full the loops drop records.
func (o *output) stepFailing() bool {
	timer := time.NewTimer(retryDelay)
	defer timer.Stop()
	select {
	case s := <-o.w.next:
		o.swap(s)
	case <-timer.C:
	case <-o.w.quit:
		return false
	}
	o.writeRest()
	return true
}

// catchUp writes the queued chunks to the old sink before it is replaced.
func (o *output) catchUp() {
	for range len(o.w.queue) {
		if o.failing || o.to == nil {
			return
		}
		o.write(<-o.w.queue)
	}
}

func (o *output) write(c chunk) {
	o.current, o.offset, o.counted = c, 0, 0
	o.writeRest()
}

func (o *output) writeRest() {
	if o.to == nil && !o.takePendingSink() {
		o.drop()
		return
	}
	n, err := o.to.Write(o.current.lines[o.offset:])
	o.offset += n
	if err != nil {
		o.w.errors.Add(1)
		if !o.failing {
			o.w.onError(fmt.Errorf("access log: write: %w", err))
		}
		o.failing = true
		o.count(bytes.Count(o.current.lines[:o.offset], []byte{'\n'}))
		return
	}
	o.failing = false
	o.count(o.current.records)
	o.release()
}

// takePendingSink takes a sink that was configured before the current chunk was queued, because select may have picked
// the chunk first. It returns false if there is none.
func (o *output) takePendingSink() bool {
	select {
	case o.to = <-o.w.next:
		return o.to != nil
	default:
		return false
	}
}

// count counts the first n records of the current chunk as written.
func (o *output) count(n int) {
	o.w.written.Add(uint64(n - o.counted))
	o.counted = n
}

func (o *output) drop() {
	o.w.dropped.Add(uint64(o.current.records - o.counted))
	o.failing = false
	o.release()
}

func (o *output) release() {
	o.w.recycle(o.current.lines)
	o.current, o.offset, o.counted = chunk{}, 0, 0
}

// swap replaces the sink. A partly written line is written again in full to the new sink.
func (o *output) swap(s io.WriteCloser) {
	o.close()
	o.to = s
	o.offset = bytes.LastIndexByte(o.current.lines[:o.offset], '\n') + 1
}

// finish writes everything that is left, without waiting to retry failed writes, and closes the sink.
func (o *output) finish() {
	select {
	case s := <-o.w.next:
		if !o.failing {
			o.catchUp()
		}
		o.swap(s)
	default:
	}
	if o.failing {
		o.writeRest()
	}
	for !o.failing {
		select {
		case c := <-o.w.queue:
			o.write(c)
			continue
		default:
		}
		break
	}
	o.dropQueue()
	o.close()
}

// dropQueue counts the records that can no longer be written.
func (o *output) dropQueue() {
	if o.failing {
		o.drop()
	}
	for {
		select {
		case c := <-o.w.queue:
			o.w.dropped.Add(uint64(c.records))
		default:
			return
		}
	}
}

func (o *output) close() {
	if o.to == nil {
		return
	}
	if err := o.to.Close(); err != nil {
		o.w.errors.Add(1)
		o.w.onError(fmt.Errorf("access log: close: %w", err))
	}
	o.to = nil
}

var errNoPath = errors.New("no path given")

// openSink opens "stdout", "stderr" or a file for appending.
func openSink(path string) (io.WriteCloser, error) {
	switch path {
	case "":
		return nil, errNoPath
	case "stdout":
		return duplicate(os.Stdout)
	case "stderr":
		return duplicate(os.Stderr)
	}
	// O_APPEND: writes are not interleaved with those of another process during a binary upgrade.
	// O_NONBLOCK: opening a named pipe without a reader fails instead of blocking.
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND|syscall.O_NONBLOCK, 0o640)
}

// duplicate opens a standard stream a second time. Closing the sink then leaves the stream open, and a broken pipe is
// an error, whereas on descriptors 1 and 2 the runtime would raise SIGPIPE.
func duplicate(f *os.File) (io.WriteCloser, error) {
	syscall.ForkLock.RLock()
	fd, err := syscall.Dup(int(f.Fd()))
	if err == nil {
		syscall.CloseOnExec(fd)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, fmt.Errorf("%s: dup: %w", f.Name(), err)
	}
	return os.NewFile(uintptr(fd), f.Name()), nil
}
