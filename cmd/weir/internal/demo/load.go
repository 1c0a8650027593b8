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

	"github.com/weirlb/weir/internal/httpclient"
)

const (
	maxLoadRate    = 1000             // clients per second
	maxLoadOpen    = 1000             // concurrent clients; further clients wait
	loadTimeout    = 30 * time.Second // limit for one client
	maxLoadReasons = 5                // distinct errors that are recorded
)

// loadClient makes one request and returns an error if it fails.
type loadClient func(ctx context.Context) error

// loadGenerator starts clients at a constant rate, without waiting for earlier clients, and counts their results.
type loadGenerator struct {
	name   string
	client loadClient
	cancel context.CancelFunc
	open   chan struct{} // semaphore for running clients
	wg     sync.WaitGroup

	mu        sync.Mutex
	last      time.Time // time of the last response, or of the start
	responses histogram
	errors    histogram
	pause     time.Duration
	slowest   time.Duration
	reasons   map[string]int
}

// startLoad starts clients until stop is called or ctx ends. interval is the column width of the histograms.
func startLoad(ctx context.Context, name string, perSecond int, interval time.Duration,
	client loadClient) *loadGenerator {
	ctx, cancel := context.WithCancel(ctx)
	now := time.Now()
	l := &loadGenerator{
		name: name, client: client, cancel: cancel, open: make(chan struct{}, maxLoadOpen), last: now,
		responses: newHistogram(now, interval), errors: newHistogram(now, interval), reasons: make(map[string]int),
	}
	l.wg.Go(func() { l.run(ctx, time.Second/time.Duration(min(perSecond, maxLoadRate))) })
	return l
}

func (l *loadGenerator) run(ctx context.Context, interval time.Duration) {
	tick := time.NewTicker(interval)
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
			l.runClient(context.WithoutCancel(ctx)) // stop lets it finish
			<-l.open
		})
	}
}

// runClient runs one client and counts its result.
func (l *loadGenerator) runClient(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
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
	l.responses.add(now)
	l.pause = max(l.pause, now.Sub(l.last))
	l.last = now
}

// stop waits for the running clients and returns the results.
func (l *loadGenerator) stop() loadResult {
	l.cancel()
	l.wg.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	return loadResult{
		name: l.name, responses: l.responses, errors: l.errors, reasons: maps.Clone(l.reasons),
		pause: max(l.pause, time.Since(l.last)), slowest: l.slowest,
	}
}

// loadResult summarizes the results of a load's clients.
type loadResult struct {
	name              string
	responses, errors histogram
	reasons           map[string]int // counts of the first maxLoadReasons distinct errors
	pause             time.Duration  // longest time without a response
	slowest           time.Duration  // longest time that one client took
}

// print writes the totals and the histograms.
func (r loadResult) print(out io.Writer) {
	fmt.Fprintf(out, "%s: %d responses, %d errors, longest pause %d ms, slowest response %d ms\n",
		r.name, r.responses.total(), r.errors.total(), r.pause.Milliseconds(), r.slowest.Milliseconds())
	fmt.Fprint(out, r.responses.draw("responses"))
	if r.errors.total() > 0 {
		fmt.Fprint(out, r.errors.draw("errors"))
	}
	for _, reason := range slices.Sorted(maps.Keys(r.reasons)) {
		fmt.Fprintf(out, "  %d times: %s\n", r.reasons[reason], reason)
	}
}

// webClient requests a URL over a new connection each time, so that the HTTP client's retries cannot hide an error. Any
// status other than 200 is an error.
func webClient(url string) loadClient {
	client := httpclient.New(&http.Transport{DisableKeepAlives: true})
	return func(ctx context.Context) error {
		_, err := getPage(ctx, client, url)
		return err
	}
}

func getPage(ctx context.Context, client *http.Client, url string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	resp, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %s", resp.Status)
	}
	return string(body), err
}

// lineClient opens a TCP connection, sends a line and waits for a line in return.
func lineClient(addr string) loadClient {
	return func(ctx context.Context) error {
		_, err := exchangeLine(ctx, addr, "hello\n")
		return err
	}
}

func exchangeLine(ctx context.Context, addr, line string) (string, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return "", fmt.Errorf("connect: %w", withoutAddrs(err))
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	_ = conn.SetDeadline(deadline) // fails only when conn is closed
	if _, err := io.WriteString(conn, line); err != nil {
		return "", fmt.Errorf("send: %w", withoutAddrs(err))
	}
	response, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		return "", fmt.Errorf("receive: %w", withoutAddrs(err))
	}
	return response, nil
}

// withoutAddrs strips the connection's addresses from err, so that equal errors have the same text.
func withoutAddrs(err error) error {
	if op, ok := err.(*net.OpError); ok { //nolint:errorlint // net returns it unwrapped
		return op.Err
	}
	return err
}

const (
	histogramHeight = 5  // rows
	histogramWidth  = 72 // maximum number of columns; beyond it, intervals are merged
)

// histogram counts events per time interval.
type histogram struct {
	start    time.Time
	interval time.Duration
	counts   []int
}

func newHistogram(start time.Time, interval time.Duration) histogram {
	return histogram{start: start, interval: interval}
}

func (h *histogram) add(now time.Time) {
	i := int(max(0, now.Sub(h.start)) / h.interval)
	if i >= len(h.counts) {
		h.counts = append(h.counts, make([]int, i+1-len(h.counts))...)
	}
	h.counts[i]++
}

func (h *histogram) total() int {
	sum := 0
	for _, n := range h.counts {
		sum += n
	}
	return sum
}

// draw renders the histogram as text. A column that has any event is at least one row high.
func (h *histogram) draw(unit string) string {
	merged := (len(h.counts) + histogramWidth - 1) / histogramWidth
	if merged == 0 {
		return ""
	}
	var columns []int
	for group := range slices.Chunk(h.counts, merged) {
		sum := 0
		for _, n := range group {
			sum += n
		}
		columns = append(columns, sum)
	}
	top := max(1, slices.Max(columns))
	interval := h.interval * time.Duration(merged)
	var b strings.Builder
	for row := histogramHeight; row > 0; row-- {
		label := ""
		if row == histogramHeight {
			label = fmt.Sprint(top)
		}
		line := make([]byte, len(columns))
		for i, n := range columns {
			line[i] = ' '
			if (n*histogramHeight+top-1)/top >= row {
				line[i] = '#'
			}
		}
		fmt.Fprintf(&b, "%7s |%s\n", label, strings.TrimRight(string(line), " "))
	}
	fmt.Fprintf(&b, "      0 +%s %s in each %v, for %v\n", strings.Repeat("-", len(columns)), unit, interval,
		interval*time.Duration(len(columns)))
	return b.String()
}
