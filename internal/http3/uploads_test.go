package http3

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/route"
	"github.com/weirlb/weir/sni"
)

type noLimit struct{}

func (noLimit) Admit(int) bool                     { return true }
func (noLimit) Leave(netip.Addr, accesslog.Reason) {}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// listenWithoutReading returns a listener whose requests wait forever, and its event loop.
func listenWithoutReading(t *testing.T) (*listener, *eventloop.Loop) {
	log := slog.New(slog.DiscardHandler)
	loop, err := eventloop.New(0, eventloop.NewHandshakeLimiter(1), log)
	check(t, err)
	go func() { _ = loop.Run() }()
	server := exchange.NewServer(exchange.Options{Loops: []*eventloop.Loop{loop}, Log: log})
	router := &exchange.Router{Counters: server.NewCounters(), Middlewares: []*exchange.Middleware{
		{Request: func(*exchange.Exchange) exchange.Action { return exchange.Wait }},
	}}
	all, err := rule.Parse("PathPrefix(`/`)")
	check(t, err)
	table, err := route.NewTable([]*route.Route[*exchange.Router]{{Name: "all", Rule: all, TLS: true, Value: router}})
	check(t, err)
	hosts := sni.NewBuilder[*exchange.HostTLS]()
	config := &tls.Config{Certificates: []tls.Certificate{weirtest.CA(t).Server("a").TLS}}
	check(t, hosts.Add(sni.Exact, "a", &exchange.HostTLS{Config: config}))
	set := exchange.EntrypointSettings{Table: table, Security: hosts.Build()}
	set.HandshakeTimeout, set.KeepAliveTimeout = time.Hour, time.Hour
	l := Listen(Options{
		Addr: netip.MustParseAddrPort(weirtest.FreeAddr(t)), Entrypoint: server.NewEntrypoint("web", set),
		Limit: noLimit{}, Counters: new(Counters), Log: log,
	}).(*listener)
	t.Cleanup(func() {
		l.Stop(Shutdown, 0)
		<-l.Done()
		_ = loop.Close()
	})
	return l, loop
}

// blockUpload starts an upload on a new connection, and returns when the listener has stopped reading it.
func blockUpload(t *testing.T, l *listener) *quic.Stream {
	secure := &tls.Config{ServerName: "a", InsecureSkipVerify: true, NextProtos: []string{"h3"}}
	client, err := quic.DialAddr(t.Context(), l.options.Addr.String(), secure,
		&quic.Config{HandshakeIdleTimeout: time.Minute, MaxIdleTimeout: time.Hour})
	check(t, err)
	t.Cleanup(func() { _ = client.CloseWithError(0, "") })
	s, err := client.OpenStream()
	check(t, err)
	send := func(frames []byte, arrived func(*request) bool) {
		_, err := s.Write(frames)
		check(t, err)
		weirtest.Eventually(t, time.Minute, func() (ok bool) {
			l.each(func(c *conn) {
				q := c.requests.find(0)
				if q != nil && addrPort(c.quic.RemoteAddr()).Port() == addrPort(client.LocalAddr()).Port() {
					q.mutex.Lock()
					defer q.mutex.Unlock()
					ok = arrived(q)
				}
			})
			return ok
		}, "the listener has read the frames")
	}
	post := appendFrame(nil, frameHeaders, []byte("\x00\x00\xd4\xd7\x50\x01a\xc1")) // POST https://a/ in QPACK
	send(appendFrame(post, frameData, make([]byte, maxUnread)), func(q *request) bool { return q.unread == maxUnread })
	full := time.Now()
	send(appendFrame(nil, frameData, []byte{0}), func(q *request) bool { return q.blocked && q.moved.After(full) })
	return s
}

func TestBlockedUploadsAreDroppedWithoutTheLoop(t *testing.T) {
	const uploads, kept = 12, 5
	l, loop := listenWithoutReading(t)
	var streams []*quic.Stream
	for range uploads {
		streams = append(streams, blockUpload(t, l))
	}
	busy := make(chan struct{})
	defer close(busy)
	check(t, loop.Post(func() { <-busy }))

	budget := l.options.Entrypoint.MemoryBudget()
	for _, step := range []struct {
		name          string
		room, percent int64
		dropped       uint64
	}{
		{"not congested", 2 * blockedShare * kept * streamWindow, memory.CongestedPercent - 5, 0},
		{"congested by other traffic", blockedShare * uploads * streamWindow, 95, 0},
		{"congested by the uploads", 2 * blockedShare * kept * streamWindow, 95, uploads - kept},
	} {
		budget.Adjust(step.room, step.room*step.percent/100-budget.Charged())
		if step.dropped == 0 {
			l.blocked.limit(l, budget) // no event shows that a sweep has done nothing
		}
		weirtest.Eventually(t, time.Minute, func() bool {
			return budget.Counted(memory.DroppedStalled) == step.dropped
		}, step.name)
	}
	for _, s := range streams[:uploads-kept] {
		_ = s.SetReadDeadline(time.Now().Add(time.Minute))
		_, err := s.Read(make([]byte, 1))
		reset, ok := errors.AsType[*quic.StreamError](err)
		if !ok || http3.ErrCode(reset.ErrorCode) != http3.ErrCodeExcessiveLoad {
			t.Fatalf("one of the oldest uploads has ended with %v", err)
		}
	}
	if got := l.blocked.windows.Load(); got != kept*streamWindow {
		t.Errorf("%d bytes of windows remain, want %d", got, kept*streamWindow)
	}
}
