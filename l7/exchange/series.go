package exchange

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
)

// SeriesOptions selects the objects whose requests are also counted by status, method and protocol.
type SeriesOptions struct {
	Entrypoints, Routers, Services bool

	Internals bool      // also counts the requests that weir itself serves
	Bounds    []float64 // upper bounds of the histogram of durations, in seconds, ascending
}

// Switch is a setting that can be left unset. The zero value is unset.
type Switch int8

// The values of a Switch that is set.
const (
	On  Switch = 1
	Off Switch = -1
)

// Observability excludes requests from the access log or from the Series. A router's setting takes precedence over its
// entrypoint's. If both are unset, the requests are included.
type Observability struct{ AccessLog, Series Switch }

// isInternal reports whether weir itself serves a request: with a built-in service, with an entrypoint's redirection,
// or as the response to an ACME challenge.
func isInternal(x *Exchange) bool {
	switch r := x.router; {
	case r == nil:
		return x.log.reason == accesslog.Answered
	case r.Service == nil:
		return r.Below == nil
	}
	switch x.router.Service.Name() {
	case "api@internal", "dashboard@internal", "ping@internal", "prometheus@internal", "noop@internal":
		return true
	}
	return false
}

// The values of the labels. A client cannot add others: the last method stands for all methods that are not listed.
var (
	seriesMethods = [...]string{
		"GET", "POST", "HEAD", "PUT", "DELETE", "PATCH", "OPTIONS", "CONNECT", "TRACE", "PRI", "EXTENSION_METHOD",
	}
	seriesProtocols = [...]string{"http", "websocket", "sse", "grpc", "grpc-web"}
)

const otherMethod = uint8(len(seriesMethods) - 1)

// Indexes of seriesProtocols.
const (
	plainProtocol uint8 = iota
	websocketProtocol
	sseProtocol
	grpcProtocol
	grpcWebProtocol
)

// maxSeries limits the series of one object on one loop. Beyond it, new combinations are told apart only by status.
const maxSeries = 256

// seriesKey is the labels of a series, or the version and cipher of a counter of requests over TLS.
type seriesKey struct {
	code             uint16
	method, protocol uint8
	version, cipher  uint16
}

// series has the counters for one key. Only its loop writes them.
type series struct {
	key      seriesKey
	next     *series
	buckets  []atomic.Int64 // one for each bound and one for the rest; only one for a TLS key
	duration atomic.Int64   // nanoseconds
	in, out  atomic.Int64
}

// seriesSet has the series of one object on one loop. The loop finds them by the map, and readers follow the list, so
// that neither needs a lock. A series is allocated at its first request.
type seriesSet struct {
	bounds  []float64
	byKey   map[seriesKey]*series
	first   atomic.Pointer[series]
	retries atomic.Int64
}

// seriesFor returns the series of a share. They start again from zero if the bounds have changed.
func (s *share) seriesFor(o *SeriesOptions) *seriesSet {
	set := s.series.Load()
	if set == nil || !slices.Equal(set.bounds, o.Bounds) {
		set = &seriesSet{bounds: o.Bounds, byKey: make(map[seriesKey]*series)}
		s.series.Store(set)
	}
	return set
}

func (set *seriesSet) find(key seriesKey, buckets int) *series {
	s := set.byKey[key]
	if s == nil && len(set.byKey) >= maxSeries {
		key.method, key.protocol = otherMethod, plainProtocol
		s = set.byKey[key]
	}
	if s == nil {
		s = &series{key: key, next: set.first.Load(), buckets: make([]atomic.Int64, buckets)}
		set.byKey[key] = s
		set.first.Store(s)
	}
	return s
}

// observation is a request as the series count it.
type observation struct {
	key, tls seriesKey // tls is zero for plaintext
	took     time.Duration
	in, out  int64
}

func (set *seriesSet) add(o *observation) {
	s := set.find(o.key, len(set.bounds)+1)
	bucket, _ := slices.BinarySearch(set.bounds, o.took.Seconds())
	s.duration.Add(int64(o.took))
	s.in.Add(max(o.in, 0))
	s.out.Add(max(o.out, 0))
	s.buckets[bucket].Add(1)
	if o.tls.version != 0 {
		set.find(o.tls, 1).buckets[0].Add(1)
	}
}

// isCountedInSeries reports whether the series count a request. x.set.Series must not be nil.
func isCountedInSeries(x *Exchange) bool {
	return cmp.Or(x.log.observability.Series, x.set.Observability.Series) != Off &&
		(x.set.Series.Internals || !isInternal(x))
}

func observe(x *Exchange, status int, took time.Duration) observation {
	o := observation{took: took, key: seriesKey{code: uint16(status), method: otherMethod, protocol: protocolOf(x)}}
	o.in, o.out = x.contentBytes()
	if i := slices.Index(seriesMethods[:], view(x.request.head.OriginalMethod())); i >= 0 {
		o.key.method = uint8(i)
	}
	if o.key.protocol >= grpcProtocol {
		const unknown = 2 // the gRPC status of a call that has ended without one
		o.key.code = unknown
		if x.rpc.status != 0 {
			o.key.code = uint16(x.rpc.status - 1)
		}
	}
	if t := x.client.TLS; t != nil {
		o.tls = seriesKey{version: t.Version, cipher: t.Cipher}
	}
	return o
}

func protocolOf(x *Exchange) uint8 {
	h := &x.request.head
	accept, _ := h.Get("Accept")
	switch {
	case head.EqualFold(h.Upgrade(), "websocket"):
		return websocketProtocol
	case bytes.Contains(accept, []byte("text/event-stream")):
		return sseProtocol
	case x.rpc.grpcWeb || strings.HasPrefix(view(h.Value(head.ContentType)), "application/grpc-web"):
		return grpcWebProtocol
	case x.rpc.active:
		return grpcProtocol
	}
	return plainProtocol
}

// countSeries counts a request that has ended for its entrypoint and its router, and its retries for their service.
func countSeries(x *Exchange, status int, took time.Duration) {
	if !isCountedInSeries(x) {
		return
	}
	options, loop, o := x.set.Series, x.worker.Loop.ID(), observe(x, status, took)
	if options.Entrypoints {
		x.entrypoint.counters.share(loop).seriesFor(options).add(&o)
	}
	if options.Routers && x.router != nil {
		x.router.Counters.share(loop).seriesFor(options).add(&o)
	}
	if n := x.attempt.retries(); n > 0 && options.Services && !x.response.page.on {
		x.router.Service.counters.share(loop).seriesFor(options).retries.Add(int64(n))
	}
}

// countServiceSeries counts an attempt for the service whose servers were tried.
func countServiceSeries(x *Exchange, s *share, status int, took time.Duration) {
	if x.set.Series.Services && isCountedInSeries(x) {
		o := observe(x, status, took)
		s.seriesFor(x.set.Series).add(&o)
	}
}

// Series are the counters of an object by label values, for all loops together.
type Series struct {
	Requests []RequestSeries
	TLS      []TLSSeries
	Retries  int64 // only for a service
}

// RequestSeries counts the requests with one status, method and protocol.
type RequestSeries struct {
	Code             int // the HTTP status, or the gRPC status if Protocol is grpc or grpc-web
	Method, Protocol string
	Buckets          []uint64 // one for each bound and one for the rest; not cumulative
	Duration         time.Duration
	In, Out          int64 // bytes of bodies
}

// TLSSeries counts the requests over TLS with one version and cipher, which have the values of crypto/tls.
type TLSSeries struct {
	Version, Cipher uint16
	Requests        uint64
}

// Series returns the series that were counted with these bounds. It may be called from any goroutine.
func (c *Counters) Series(bounds []float64) (all Series) {
	indexes := make(map[seriesKey]int)
	for i := range c.shares {
		share := c.shares[i].Load()
		if share == nil {
			continue
		}
		set := share.series.Load()
		if set == nil || !slices.Equal(set.bounds, bounds) {
			continue
		}
		all.Retries += set.retries.Load()
		for s := set.first.Load(); s != nil; s = s.next {
			all.add(s, indexes)
		}
	}
	return all
}

// add adds the series of one loop. indexes has the position of each key in Requests or TLS.
func (all *Series) add(s *series, indexes map[seriesKey]int) {
	i, known := indexes[s.key]
	if s.key.version != 0 {
		if !known {
			i, indexes[s.key] = len(all.TLS), len(all.TLS)
			all.TLS = append(all.TLS, TLSSeries{Version: s.key.version, Cipher: s.key.cipher})
		}
		all.TLS[i].Requests += uint64(s.buckets[0].Load())
		return
	}
	if !known {
		i, indexes[s.key] = len(all.Requests), len(all.Requests)
		all.Requests = append(all.Requests, RequestSeries{
			Code: int(s.key.code), Method: seriesMethods[s.key.method], Protocol: seriesProtocols[s.key.protocol],
			Buckets: make([]uint64, len(s.buckets)),
		})
	}
	r := &all.Requests[i]
	for j := range s.buckets {
		r.Buckets[j] += uint64(s.buckets[j].Load())
	}
	r.Duration += time.Duration(s.duration.Load())
	r.In += s.in.Load()
	r.Out += s.out.Load()
}

// Series returns the series of the entrypoint, see Counters.Series.
func (f *Entrypoint) Series(bounds []float64) Series { return f.counters.Series(bounds) }

// Series returns the series of the service, see Counters.Series.
func (v *Service) Series(bounds []float64) Series { return v.counters.Series(bounds) }
