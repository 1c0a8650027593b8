package demo

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	maxLoadRate    = 1000             // clients a second
	maxLoadOpen    = 1000             // clients at once; further ones begin when one has finished
	loadPatience   = 30 * time.Second // of one client
	maxLoadReasons = 5                // different errors that are remembered
)

// loadClient is one client of a load: it asks for something and returns an error if it does not get it.
type loadClient func(ctx context.Context) error

// demoLoad starts clients at a steady rate, whether earlier ones have finished or not, and counts what they get.
type demoLoad struct {
	name   string
	client loadClient
	cancel context.CancelFunc
	open   chan struct{} // one for each client at work
	wg     sync.WaitGroup

	mu      sync.Mutex
	last    time.Time // of the last answer, or the start
	answers curve
	errors  curve
	pause   time.Duration
	slowest time.Duration
	reasons map[string]int
}

// startLoad starts a load until stop, or until ctx ends. interval is the width of a column of its curve.
func startLoad(ctx context.Context, name string, perSecond int, interval time.Duration, client loadClient) *demoLoad {
	ctx, cancel := context.WithCancel(ctx)
	now := time.Now()
	l := &demoLoad{
		name: name, client: client, cancel: cancel, open: make(chan struct{}, maxLoadOpen), last: now,
		answers: newCurve(now, interval), errors: newCurve(now, interval), reasons: make(map[string]int),
	}
	l.wg.Go(func() { l.run(ctx, time.Second/time.Duration(min(perSecond, maxLoadRate))) })
	return l
}

func (l *demoLoad) run(ctx context.Context, every time.Duration) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		select {
		case <-ctx.Done():
			return
		case l.open <- struct{}{}:
		}
		l.wg.Go(func() {
			l.one(context.WithoutCancel(ctx)) // stop lets it finish
			<-l.open
		})
	}
}

// one runs one client and counts its result.
func (l *demoLoad) one(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, loadPatience)
	defer cancel()
	start := time.Now()
	err := l.client(ctx)
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.slowest = max(l.slowest, now.Sub(start))
	if err != nil {
		l.errors.add(now)
		if reason := err.Error(); l.reasons[reason] > 0 || len(l.reasons) < maxLoadReasons {
			l.reasons[reason]++
		}
		return
	}
	l.answers.add(now)
	l.pause = max(l.pause, now.Sub(l.last))
	l.last = now
}

// stop starts no more clients, waits for those at work, and returns what they got.
func (l *demoLoad) stop() loadResult {
	l.cancel()
	l.wg.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	return loadResult{
		name: l.name, answers: l.answers, errors: l.errors, reasons: maps.Clone(l.reasons),
		pause: max(l.pause, time.Since(l.last)), slowest: l.slowest,
	}
}

// loadResult is what the clients of a load got.
type loadResult struct {
	name            string
	answers, errors curve
	reasons         map[string]int // errors by text, the first few
	pause           time.Duration  // longest time without an answer
	slowest         time.Duration  // longest time that one client took
}

// print writes the result with its curve.
func (r loadResult) print(out io.Writer) {
	fmt.Fprintf(out, "%s: %d answers, %d errors, longest pause %d ms, slowest answer %d ms\n",
		r.name, r.answers.total(), r.errors.total(), r.pause.Milliseconds(), r.slowest.Milliseconds())
	fmt.Fprint(out, r.answers.draw("answers"))
	if r.errors.total() > 0 {
		fmt.Fprint(out, r.errors.draw("errors"))
	}
	for _, reason := range slices.Sorted(maps.Keys(r.reasons)) {
		fmt.Fprintf(out, "  %d times: %s\n", r.reasons[reason], reason)
	}
}

// webClient requests a URL on a connection of its own, so that no retry of the HTTP client hides an error. Any status but 200
// is an error.
func webClient(url string) loadClient {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	return func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return err
		}
		resp, err := client.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if _, err := io.Copy(io.Discard, resp.Body); err != nil {
			return err
		}
		if resp.StatusCode != http.StatusOK {
			return fmt.Errorf("status %s", resp.Status)
		}
		return nil
	}
}

// lineClient opens a TCP connection, sends a line and waits for one.
func lineClient(addr string) loadClient {
	return func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err != nil {
			return fmt.Errorf("connect: %w", errorKind(err))
		}
		defer conn.Close()
		deadline, _ := ctx.Deadline()
		_ = conn.SetDeadline(deadline) // fails only when conn is closed
		if _, err := io.WriteString(conn, "hello\n"); err != nil {
			return fmt.Errorf("send: %w", errorKind(err))
		}
		if _, err := bufio.NewReader(conn).ReadString('\n'); err != nil {
			return fmt.Errorf("receive: %w", errorKind(err))
		}
		return nil
	}
}

// errorKind returns err without the addresses of its connection, so that equal errors have equal texts.
func errorKind(err error) error {
	if op, ok := err.(*net.OpError); ok { //nolint:errorlint // net returns it unwrapped
		return op.Err
	}
	return err
}

const (
	curveHeight = 5  // rows of a drawn curve
	curveWidth  = 72 // and its columns; longer ones are summed up
)

// curve counts events by intervals of time.
type curve struct {
	start  time.Time
	every  time.Duration
	counts []int
}

func newCurve(start time.Time, every time.Duration) curve { return curve{start: start, every: every} }

// add counts an event.
func (c *curve) add(now time.Time) {
	i := int(max(0, now.Sub(c.start)) / c.every)
	if i >= len(c.counts) {
		c.counts = append(c.counts, make([]int, i+1-len(c.counts))...)
	}
	c.counts[i]++
}

func (c *curve) total() int {
	sum := 0
	for _, n := range c.counts {
		sum += n
	}
	return sum
}

// draw returns the curve as lines of text. Every column with an event has at least one mark.
func (c *curve) draw(unit string) string {
	merged := (len(c.counts) + curveWidth - 1) / curveWidth
	if merged == 0 {
		return ""
	}
	var columns []int
	for group := range slices.Chunk(c.counts, merged) {
		sum := 0
		for _, n := range group {
			sum += n
		}
		columns = append(columns, sum)
	}
	top := max(1, slices.Max(columns))
	every := c.every * time.Duration(merged)
	var b strings.Builder
	for row := curveHeight; row > 0; row-- {
		label := ""
		if row == curveHeight {
			label = fmt.Sprint(top)
		}
		line := make([]byte, len(columns))
		for i, n := range columns {
			line[i] = ' '
			if (n*curveHeight+top-1)/top >= row {
				line[i] = '#'
			}
		}
		fmt.Fprintf(&b, "%7s |%s\n", label, strings.TrimRight(string(line), " "))
	}
	fmt.Fprintf(&b, "      0 +%s %s in each %v, for %v\n", strings.Repeat("-", len(columns)), unit, every, every*time.Duration(len(columns)))
	return b.String()
}
