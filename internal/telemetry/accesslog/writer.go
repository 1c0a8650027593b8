package accesslog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"sync/atomic"
	"time"
)

// Format is how records are encoded.
type Format int32

// The formats. Off writes no records.
const (
	Off Format = iota
	JSON
	Common
	HAProxy
)

// Options sets the format, the destination and what is written.
type Options struct {
	Format  Format
	Path    string // a file, "stdout" or "stderr"; ignored if Format is Off, or with Syslog
	Syslog  Syslog
	Filter  Filter
	Headers Headers
	Fields  Fields

	Traefik bool // writes the records in Traefik's dialect, and creates a missing directory
	Generic bool // ends the Common line of a request after the user agent; only with Traefik
}

// settings holds the options that the loops read.
type settings struct {
	format      Format
	filter      Filter
	headers     headerRules
	withHeaders bool
	fields      fieldRules
	traefik     bool
	generic     bool
}

// Stats counts records since the Writer was created.
type Stats struct {
	Written uint64 // records written to the sink
	Dropped uint64 // records lost because the writer was too slow, the sink kept failing, or weir stopped meanwhile
	Errors  uint64 // failed writes; the rest of their lines is written again
}

// ErrClosed is returned by Configure and Reopen after Close.
var ErrClosed = errors.New("access log: closed")

// Writer writes the lines of all loops to one sink, on its own goroutine. Configure, Reopen and Close must not be
// called concurrently. Stats is safe for concurrent use.
type Writer struct {
	queue chan chunk          // from the loops
	free  chan []byte         // written buffers for reuse by the loops
	next  chan io.WriteCloser // the next sink, nil for none; holds only the latest one
	quit  chan struct{}
	done  chan struct{}

	settings atomic.Pointer[settings] // set by Configure, read by the loops
	written  atomic.Uint64
	dropped  atomic.Uint64
	errors   atomic.Uint64
	requests atomic.Int64 // numbers the requests in Traefik's dialect

	failures failures

	onError  func(error)                          // called on the writer goroutine for the first error of a series
	openPath func(string) (io.WriteCloser, error) // opens a path
	current  Options                              // used by the caller of Configure only
	closed   bool                                 // used by the caller of Close only

	placeholders atomic.Pointer[map[serviceID]bool] // see SetMissing
}

// New returns a running Writer whose format is Off until Configure is called. onError, which may be nil, is called once
// when writes start to fail. It runs on the writer's goroutine and must not block.
func New(onError func(error)) *Writer {
	return newWriter(onError, openSink)
}

func newWriter(onError func(error), openPath func(string) (io.WriteCloser, error)) *Writer {
	if onError == nil {
		onError = func(error) {}
	}
	w := &Writer{
		queue:    make(chan chunk, maxQueued),
		free:     make(chan []byte, maxQueued),
		next:     make(chan io.WriteCloser, 1),
		quit:     make(chan struct{}),
		done:     make(chan struct{}),
		onError:  onError,
		openPath: openPath,
	}
	w.settings.Store(&settings{})
	go w.run()
	return w
}

// Format returns the current format.
func (w *Writer) Format() Format { return w.settings.Load().format }

// Stats returns the counters.
func (w *Writer) Stats() Stats {
	return Stats{Written: w.written.Load(), Dropped: w.dropped.Load(), Errors: w.errors.Load()}
}

// Configure sets the format and the sink. Lines that loops have already encoded go to the new sink in their old format.
// If the sink cannot be opened, it returns an error and changes nothing.
func (w *Writer) Configure(o Options) error {
	if w.closed {
		return ErrClosed
	}
	if reflect.DeepEqual(o, w.current) {
		return nil
	}
	switch {
	case o.Format == Off:
		w.replace(nil)
	case o.Path != w.current.Path || o.Syslog != w.current.Syslog || w.current.Format == Off:
		if err := w.switchSink(o); err != nil && o.Traefik && w.current.Format == Off { // Traefik starts without its log
			w.onError(fmt.Errorf("%w; weir continues without an access log", err))
			return nil
		} else if err != nil {
			return err
		}
	}
	w.current = o
	rules := newHeaderRules(o.Headers)
	if o.Format == Common {
		rules = rules.only("Referer", "User-Agent")
	}
	_, _ = time.Now().Zone() // reads the local time zone, which a loop must not wait for
	w.settings.Store(&settings{
		format: o.Format, filter: o.Filter, headers: rules, withHeaders: (o.Format == JSON || o.Format == Common) && rules.logsAny(),
		fields: newFieldRules(o.Fields), traefik: o.Traefik, generic: o.Traefik && o.Generic,
	})
	return nil
}

// Reopen opens the sink's path again, for example on SIGUSR1 after log rotation. Each line is written whole to either
// the old or the new file. On an error the old file stays in use.
func (w *Writer) Reopen() error {
	switch {
	case w.closed:
		return ErrClosed
	case w.current.Format == Off:
		return nil
	}
	return w.switchSink(w.current)
}

func (w *Writer) switchSink(o Options) error {
	if o.Syslog != (Syslog{}) {
		w.replace(newSyslogSink(o.Syslog))
		return nil
	}
	if o.Traefik {
		if err := createLikeTraefik(o.Path); err != nil {
			return fmt.Errorf("access log: %w", err)
		}
	}
	s, err := w.openPath(o.Path)
	if err != nil {
		return fmt.Errorf("access log: %w", err)
	}
	w.replace(s)
	return nil
}

// replace passes s to the writer goroutine. It does not block, even if the disk is slow.
func (w *Writer) replace(s io.WriteCloser) {
	select {
	case unused := <-w.next:
		if unused != nil {
			_ = unused.Close() // nothing was written to it
		}
	default:
	}
	w.next <- s // cannot block: there is no other sender, and next was just emptied
}

// Close writes all flushed lines and closes the sink. The loops must have stopped appending. If the sink is too slow,
// it returns ctx's error, and the writer goroutine continues on its own.
func (w *Writer) Close(ctx context.Context) error {
	if !w.closed {
		w.closed = true
		w.settings.Store(&settings{})
		close(w.quit)
	}
	select {
	case <-w.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("access log: not everything written: %w", ctx.Err())
	}
}

func (w *Writer) run() {
	defer close(w.done)
	o := output{w: w}
	for o.step() {
	}
	o.finish()
}
