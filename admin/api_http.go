package admin

// HTTPStats counts HTTP requests. Each request is counted once, at its end.
type HTTPStats struct {
	// Requests counts by class of the status sent to the client, or for a Backend, received from it: 1xx to 5xx, where
	// 1xx is a protocol switch, or aborted if the response was missing or incomplete. Missing classes mean 0. Other
	// classes are not exported as metrics.
	Requests map[string]uint64 `json:"requests"`
	Duration Histogram         `json:"duration"` // from the first byte of the request to its end; for a Backend: from sending the request to the end of the response
	BytesIn  uint64            `json:"bytesIn"`  // request bodies, without chunk overhead
	BytesOut uint64            `json:"bytesOut"` // response bodies
	// Calls counts the gRPC calls of a Service by status name; none = no status was received.
	Calls map[string]uint64 `json:"calls,omitempty"`
}

// Histogram is a histogram of durations.
type Histogram struct {
	Bounds []float64 `json:"bounds"` // upper limits of the buckets in seconds, inclusive, in ascending order, finite
	Counts []uint64  `json:"counts"` // number of durations in each bucket, not cumulative; the last one, beyond Bounds, is for longer ones
	Sum    float64   `json:"sum"`    // sum of all durations, in seconds
}

// httpClasses lists the classes of HTTPStats.Requests in display order.
var httpClasses = [...]string{"1xx", "2xx", "3xx", "4xx", "5xx", "aborted"}

// addRequests adds the requests of h to sum and returns it. If sum is nil, it is created with all classes, unless h is
// nil too.
func addRequests(sum map[string]uint64, h *HTTPStats) map[string]uint64 {
	if h == nil {
		return sum
	}
	if sum == nil {
		sum = make(map[string]uint64, len(httpClasses))
	}
	for _, class := range httpClasses {
		sum[class] += h.Requests[class]
	}
	return sum
}

func totalRequests(requests map[string]uint64) uint64 {
	total := uint64(0)
	for _, class := range httpClasses {
		total += requests[class]
	}
	return total
}

// HTTP2Stats counts HTTP/2 connections of clients and their streams. Streams that became requests are also counted in
// HTTPStats, at their end. Missing reasons mean 0.
type HTTP2Stats struct {
	Connections   uint64            `json:"connections"` // total
	Active        int64             `json:"active"`      // currently open
	Streams       uint64            `json:"streams"`     // total, without those that did not become requests
	ActiveStreams int64             `json:"activeStreams"`
	Reset         map[string]uint64 `json:"reset"`   // streams rejected, or reset by either side, by reason; without those that ended with their connection
	GoAways       map[string]uint64 `json:"goAways"` // connections on which weir sent GOAWAY, by reason; reasons that start with h2- are errors of the client
}

// addHTTP2 adds h to sum and returns it. If sum is nil, it is created, unless h is nil too.
func addHTTP2(sum, h *HTTP2Stats) *HTTP2Stats {
	if h == nil {
		return sum
	}
	if sum == nil {
		sum = &HTTP2Stats{Reset: map[string]uint64{}, GoAways: map[string]uint64{}}
	}
	sum.Connections += h.Connections
	sum.Active += h.Active
	sum.Streams += h.Streams
	sum.ActiveStreams += h.ActiveStreams
	for why, n := range h.Reset {
		sum.Reset[why] += n
	}
	for why, n := range h.GoAways {
		sum.GoAways[why] += n
	}
	return sum
}

// HTTP3Stats counts HTTP/3 connections of clients, which are also counted in the fields for all connections, and their
// streams. Missing reasons mean 0.
type HTTP3Stats struct {
	Connections      uint64            `json:"connections"` // total, after their handshake
	Active           int64             `json:"active"`      // currently open
	Streams          uint64            `json:"streams"`     // requests, total
	ActiveStreams    int64             `json:"activeStreams"`
	FailedHandshakes uint64            `json:"failedHandshakes"`
	BytesIn          uint64            `json:"bytesIn"`  // UDP payload, including QUIC's overhead and retransmissions
	BytesOut         uint64            `json:"bytesOut"` // likewise
	PacketsSent      uint64            `json:"packetsSent"`
	PacketsLost      uint64            `json:"packetsLost"` // sent packets that were lost
	GoAways          map[string]uint64 `json:"goAways"`     // GOAWAY frames sent, by reason; reasons that start with h3- are errors of the client
}

// addHTTP3 adds h to sum and returns it. If sum is nil, it is created, unless h is nil too.
func addHTTP3(sum, h *HTTP3Stats) *HTTP3Stats {
	if h == nil {
		return sum
	}
	if sum == nil {
		sum = &HTTP3Stats{GoAways: map[string]uint64{}}
	}
	sum.Connections += h.Connections
	sum.Active += h.Active
	sum.Streams += h.Streams
	sum.ActiveStreams += h.ActiveStreams
	sum.FailedHandshakes += h.FailedHandshakes
	sum.BytesIn += h.BytesIn
	sum.BytesOut += h.BytesOut
	sum.PacketsSent += h.PacketsSent
	sum.PacketsLost += h.PacketsLost
	for why, n := range h.GoAways {
		sum.GoAways[why] += n
	}
	return sum
}

// Compression counts the responses processed by a compress middleware.
type Compression struct {
	Middleware string
	Responses  map[string]uint64 // compressed, by encoding
	Skipped    map[string]uint64 // not compressed, by reason
	BytesIn    uint64            // body bytes of compressed responses before compression
	BytesOut   uint64            // the same bodies after compression
}
