package eventloop

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/memory"
)

// readBufferSize is the size of a loop's shared read buffer. It bounds what one read returns, and so what a connection can
// have buffered when its peer is slow.
const readBufferSize = 64 << 10

// ErrLoopClosed is returned by Post once the loop has ended.
var ErrLoopClosed = errors.New("event loop is closed")

// watcher receives the events of a descriptor: a connection, a listener or the loop's timer.
type watcher interface {
	event(events uint32)
}

// watcherChunk is how many descriptors share a chunk of a loop's watchers. Chunks do not move, so that many connections
// leave no garbage behind while they arrive.
const watcherChunk = 1024

// Loop is one event loop: a goroutine, its poller, and everything registered with it.
type Loop struct {
	id      int
	log     *slog.Logger
	poller  poller
	limiter *HandshakeLimiter // bounds the CPU that TLS handshakes take from the loops

	// Everything below is used by the loop's goroutine only.
	watchers    []*[watcherChunk]watcher // by descriptor; nil for a chunk without any
	buf         []byte                   // shared read buffer; valid during one event only
	seal        []byte                   // shared buffer that collects TLS records for one write
	addr        rawAddr                  // buffer for system calls that return an address
	tasks       tasks
	buffers     bufferPool
	pipes       pipePool
	timers      timers
	ring        *ring // nil if io_uring is not available
	writes      writeBatch
	reads       prefetcher
	reclaimFD   func() bool   // see SetFDReclaimer; may be nil
	eventCount  int           // events in this iteration
	worked      time.Duration // since the loop last polled all descriptors
	batcher     *Batcher      // sends queued datagrams after each iteration; nil when the loop has no UDP sockets
	handshakes  handshakeQueue
	postponed   postponedEvents
	pollHooks   []PollHook
	spareHooks  []PollHook    // memory for the next pollHooks
	peerTimeout time.Duration // peerTimeout, shorter in tests

	waiting atomic.Bool  // see Waiting
	panics  atomic.Int64 // events whose handler panicked; the connection is then closed
	done    chan struct{}

	mu      sync.RWMutex // read-locked while posting, so that the poller is not closed meanwhile
	started bool         // Run has begun
	closed  bool         // Close was called or Run has ended: posts are refused
}

// New opens a loop that is not running yet. id identifies it in logs. limiter may be shared between loops; with nil the
// loop gets its own. The caller must call Run or Close.
func New(id int, limiter *HandshakeLimiter, log *slog.Logger) (*Loop, error) {
	if limiter == nil {
		limiter = NewHandshakeLimiter(1)
	}
	l := &Loop{
		id:      id,
		log:     log,
		limiter: limiter,
		buf:     make([]byte, readBufferSize),
		done:    make(chan struct{}),

		buffers: bufferPool{memory: memory.Account{Budget: new(memory.Budget)}},

		peerTimeout: peerTimeout,
	}
	err := l.open()
	if err != nil {
		return nil, fmt.Errorf("loop %d: %w", id, err)
	}
	if l.ring, err = openRing(); err == nil {
		l.reads.open()
		l.writes = writeBatch{make([]ringOp, 0, ringEntries), make([]byte, 0, readBufferSize)}
	} else if id == 0 {
		log.Debug("event loops use plain system calls instead of io_uring", "reason", err)
	}
	return l, nil
}

func (l *Loop) open() error {
	if err := l.poller.open(); err != nil {
		return fmt.Errorf("open poller: %w", err)
	}
	if err := l.tasks.open(l); err != nil {
		l.poller.close()
		return err
	}
	if err := l.timers.open(l); err != nil {
		l.tasks.close()
		l.poller.close()
		return err
	}
	return nil
}

// ID is the number the loop was opened with.
func (l *Loop) ID() int { return l.id }

// Memory returns the loop's account with the memory budget. Only the loop may use the account, but any goroutine may
// use its Budget.
func (l *Loop) Memory() *memory.Account { return &l.buffers.memory }

// SetMemoryBudget replaces the loop's own budget, which has no limit, with a shared one. Call it before Run.
func (l *Loop) SetMemoryBudget(b *memory.Budget) { l.buffers.memory.Budget = b }

// Panics counts the events whose handler panicked. Safe from any goroutine.
func (l *Loop) Panics() int64 { return l.panics.Load() }

// Run serves events until Close. It returns once every task posted before Close has run and the poller is closed.
func (l *Loop) Run() error {
	l.mu.Lock()
	if l.started || l.closed {
		l.mu.Unlock()
		return nil
	}
	l.started = true
	l.mu.Unlock()

	err := l.poll()
	l.mu.Lock()
	l.closed = true
	l.release()
	l.mu.Unlock()
	if err == nil {
		return nil
	}
	return fmt.Errorf("loop %d: poll: %w", l.id, err)
}

// release closes the loop's own descriptors. mu is held: a later post must not write to a reused descriptor.
func (l *Loop) release() {
	l.timers.close()
	l.tasks.close()
	l.pipes.close()
	if l.ring != nil {
		l.ring.close()
	}
	l.poller.close()
	close(l.done)
}

// Post runs task on the loop, in the order posted. Safe from any goroutine, the loop's own included. After Close it returns
// ErrLoopClosed. An accepted task runs, unless the loop never does.
func (l *Loop) Post(task func()) error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return ErrLoopClosed
	}
	return l.tasks.push(task)
}

func (l *Loop) runTask(task func()) {
	defer l.recoverPanic(-1)
	task()
}

// Call runs task on the loop and waits for it. It must not be called on the loop itself.
func (l *Loop) Call(task func()) error {
	finished := make(chan struct{})
	if err := l.Post(func() { defer close(finished); task() }); err != nil {
		return err
	}
	select {
	case <-finished:
		return nil
	case <-l.done:
	}
	select {
	case <-finished: // the last task before the loop ended
		return nil
	default:
		return ErrLoopClosed
	}
}

// Close ends Run. The handlers of open connections are not called: close the connections first. Safe from any goroutine.
func (l *Loop) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	if !l.started {
		l.release()
		return nil
	}
	return l.tasks.push(nil)
}

// Done is closed when the loop has ended: Run is about to return, or Close was called before Run.
func (l *Loop) Done() <-chan struct{} { return l.done }

// dispatch passes one event to the descriptor's watcher.
func (l *Loop) dispatch(fd int, events uint32) {
	defer l.recoverPanic(fd)
	if w := l.watcher(fd); w != nil {
		w.event(events)
	}
}

// recoverPanic keeps a panic in one connection's handler from ending the loop: it is counted and logged, and the connection
// closed.
func (l *Loop) recoverPanic(fd int) {
	cause := recover()
	if cause == nil {
		return
	}
	l.panicked(cause)
	l.abandon(fd)
}

// panicked counts and logs a panic. Safe from any goroutine.
func (l *Loop) panicked(cause any) {
	l.panics.Add(1)
	l.log.Error("event handler panicked; the connection is closed", "loop", l.id, "panic", fmt.Sprint(cause), "stack", string(debug.Stack()))
}

// abandon closes the connection on fd after a panic and reports whether there was one.
func (l *Loop) abandon(fd int) bool {
	s, ok := l.watcher(fd).(*Conn)
	if ok {
		s.abandon()
	}
	return ok
}

// watch registers fd edge-triggered, for reading and writing, and sends its events to w.
func (l *Loop) watch(fd int, w watcher) error { return l.watchFor(fd, edgeReadWrite, w) }

// watchLevel registers fd for reading, level-triggered: the event repeats until everything is read.
func (l *Loop) watchLevel(fd int, w watcher) error { return l.watchFor(fd, levelRead, w) }

// watchReads registers fd for reading only, edge-triggered. Registered for writing, an accepted connection would cause an
// event at once, and a UDP socket one for each datagram sent.
func (l *Loop) watchReads(fd int, w watcher) error { return l.watchFor(fd, edgeRead, w) }

func (l *Loop) watchFor(fd int, interest uint32, w watcher) error {
	if err := l.poller.add(fd, interest); err != nil {
		return err
	}
	l.setWatcher(fd, w)
	return nil
}

// watchEntrypoint is watchLevel for a listening TCP socket or a bound UDP socket.
func (l *Loop) watchEntrypoint(fd int, w watcher) error {
	if err := l.poller.addEntrypoint(fd); err != nil {
		return err
	}
	l.setWatcher(fd, w)
	return nil
}

// unwatch removes fd from the poller without closing it.
func (l *Loop) unwatch(fd int) {
	if l.watcher(fd) != nil {
		l.setWatcher(fd, nil)
	}
	l.poller.remove(fd)
}

// rearm requests another event for an edge-triggered fd that is still ready. It comes after those of all other descriptors.
func (l *Loop) rearm(fd int) { l.poller.modify(fd, edgeReadWrite) }

// rearmReads is rearm for descriptors registered for reading only. It does nothing for an entrypoint, whose event repeats.
func (l *Loop) rearmReads(fd int) { l.poller.modify(fd, edgeRead) }

// closeWatched removes the watcher and closes fd, which also removes it from the poller, because it has no duplicates.
func (l *Loop) closeWatched(fd int) {
	l.setWatcher(fd, nil)
	closeFD(fd) // Linux releases the descriptor even if close fails
}

// closeShared is closeWatched for a descriptor that another process may have as well. The poller would otherwise report its
// events until the last process has closed it, under a number that a new connection may have by then.
func (l *Loop) closeShared(fd int) {
	l.unwatch(fd)
	closeFD(fd)
}

// Discard closes an accepted descriptor on which no connection was opened.
func (l *Loop) Discard(fd int) { _ = unix.Close(fd) }

// SetFDReclaimer sets a function that the loop calls when accepting or dialling fails for lack of descriptors. It closes a
// connection that is not needed, such as an idle one, and reports whether it did.
func (l *Loop) SetFDReclaimer(reclaimFD func() bool) { l.reclaimFD = reclaimFD }

// freedFD reports whether err means that no descriptor was left and the reclaimer has freed one, so that the caller can
// retry.
func (l *Loop) freedFD(err error) bool {
	return (errors.Is(err, unix.EMFILE) || errors.Is(err, unix.ENFILE)) && l.reclaimFD != nil && l.reclaimFD()
}

// watcher returns the watcher of fd, or nil.
func (l *Loop) watcher(fd int) watcher {
	if i := uint(fd) / watcherChunk; i < uint(len(l.watchers)) && l.watchers[i] != nil {
		return l.watchers[i][uint(fd)%watcherChunk]
	}
	return nil
}

func (l *Loop) setWatcher(fd int, w watcher) {
	i := fd / watcherChunk
	for i >= len(l.watchers) {
		l.watchers = append(l.watchers, nil)
	}
	if l.watchers[i] == nil {
		l.watchers[i] = new([watcherChunk]watcher)
	}
	l.watchers[i][fd%watcherChunk] = w
}
