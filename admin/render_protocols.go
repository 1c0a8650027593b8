package admin

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// cumulative returns the total number of durations, and the number up to each bound, as Prometheus needs them. Missing
// counts mean 0.
func (h *Histogram) cumulative() (total uint64, upTo map[float64]uint64) {
	upTo = make(map[float64]uint64, len(h.Bounds))
	for i, n := range h.Counts {
		total += n
		if i < len(h.Bounds) {
			upTo[h.Bounds[i]] = total
		}
	}
	for i := len(h.Counts); i < len(h.Bounds); i++ {
		upTo[h.Bounds[i]] = total
	}
	return total, upTo
}

// mean returns the mean duration, and false if there are no durations.
func (h *Histogram) mean() (time.Duration, bool) {
	total, _ := h.cumulative()
	if total == 0 {
		return 0, false
	}
	return time.Duration(h.Sum / float64(total) * float64(time.Second)), true
}

// requestCounts formats counts as "107: 100 2xx, 4 4xx, 3 aborted".
func requestCounts(requests map[string]uint64) string {
	var parts []string
	for _, class := range httpClasses {
		if n := requests[class]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, class))
		}
	}
	if len(parts) == 0 {
		return "0"
	}
	return fmt.Sprintf("%d: %s", totalRequests(requests), strings.Join(parts, ", "))
}

// httpHeading has the column names for httpRow.
const httpHeading = "REQUESTS\t5XX\tABORTED\tMEAN"

// httpRow returns the cells for HTTP requests, or nil if h is nil.
func httpRow(h *HTTPStats) []string {
	if h == nil {
		return nil
	}
	mean := "-"
	if d, ok := h.Duration.mean(); ok {
		mean = latency(d)
	}
	return []string{
		strconv.FormatUint(totalRequests(h.Requests), 10), strconv.FormatUint(h.Requests["5xx"], 10),
		strconv.FormatUint(h.Requests["aborted"], 10), mean,
	}
}

// latency rounds a duration for display: 850µs, 12.3ms, 1.25s.
func latency(d time.Duration) string {
	switch {
	case d >= time.Second:
		d = d.Round(10 * time.Millisecond)
	case d >= time.Millisecond:
		d = d.Round(100 * time.Microsecond)
	default:
		d = d.Round(time.Microsecond)
	}
	return d.String()
}

// http2Heading has the column names for http2Row.
const http2Heading = "HTTP/2\tSTREAMS"

// http2Row returns the cells for open HTTP/2 connections and streams, or nil if there never was a connection.
func http2Row(h *HTTP2Stats) []string {
	if h == nil || h.Connections == 0 {
		return nil
	}
	return []string{strconv.FormatInt(h.Active, 10), strconv.FormatInt(h.ActiveStreams, 10)}
}

// http2StatusRows returns the rows of `weir status` for HTTP/2, or nil if there never was a connection.
func http2StatusRows(h *HTTP2Stats) [][]string {
	if h == nil || h.Connections == 0 {
		return nil
	}
	rows := [][]string{{"HTTP/2", fmt.Sprintf("%d connections, %d streams; %d and %d in total", h.Active, h.ActiveStreams, h.Connections, h.Streams)}}
	rows = append(rows, reasonRows("streams reset: ", h.Reset)...)
	return append(rows, reasonRows("GOAWAY sent: ", h.GoAways)...)
}

// http3Heading has the column name for http3Row.
const http3Heading = "HTTP/3"

// http3Row returns the cell for open HTTP/3 connections, or nil if there never was one.
func http3Row(h *HTTP3Stats) []string {
	if h == nil || h.Connections == 0 {
		return nil
	}
	return []string{strconv.FormatInt(h.Active, 10)}
}

// http3StatusRows returns the rows of `weir status` for HTTP/3, or nil if no client has tried it.
func http3StatusRows(h *HTTP3Stats) [][]string {
	if h == nil || h.Connections+h.FailedHandshakes == 0 {
		return nil
	}
	lost := 100 * float64(h.PacketsLost) / float64(max(h.PacketsSent, 1))
	rows := [][]string{
		{"HTTP/3", fmt.Sprintf("%d connections, %d streams; %d and %d in total", h.Active, h.ActiveStreams, h.Connections, h.Streams)},
		{"HTTP/3 failures", fmt.Sprintf("%d handshakes, %.1f %% of the packets sent", h.FailedHandshakes, lost)},
	}
	return append(rows, reasonRows("HTTP/3 GOAWAY sent: ", h.GoAways)...)
}

// udpHeading has the column names for udpRow.
const udpHeading = "DATAGRAMS IN/OUT\tDROPPED\tMOVED"

// udpRow returns the cells for datagrams, or nil if u is nil.
func udpRow(u *UDPStats) []string {
	if u == nil {
		return nil
	}
	return []string{
		fmt.Sprintf("%d/%d", u.DatagramsIn, u.DatagramsOut), strconv.FormatUint(totalOf(u.Dropped), 10),
		strconv.FormatUint(u.Moved-u.Retried, 10),
	}
}

// udpStatusRows returns the rows of `weir status` for UDP, or nil if no entrypoint serves it.
func udpStatusRows(s *Status) [][]string {
	if s.UDP == nil {
		return nil
	}
	rows := [][]string{
		{"flows", ofMax(s.Flows.Active, s.Flows.Max)},
		{"datagrams", fmt.Sprintf("%d in, %d out", s.UDP.DatagramsIn, s.UDP.DatagramsOut)},
	}
	rows = append(rows, reasonRows("dropped: ", s.UDP.Dropped)...)
	return append(rows, reasonRows("flows ended: ", s.UDP.Ended)...)
}
