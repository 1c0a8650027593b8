package l4

import (
	"errors"
	"net/netip"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/attempt"
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/upstream"
)

// pick chooses a backend of the service and connects to it, or queues for a slot.
func (c *downstreamConn) pick(now time.Time) {
	if c.upstreamState == nil {
		c.upstreamState = c.worker.newUpstream()
	}
	c.pickExcept(c.Tried, now)
}

func (c *downstreamConn) pickExcept(tried []*upstream.Backend, now time.Time) {
	c.phaseStart = now.Sub(c.start)
	pool := upstream.ChooseUntried(*c.route.Service.chooser.Load(), 0, tried)
	if pool == nil {
		c.giveUp(accesslog.NoBackend)
		return
	}
	c.Pool = pool
	c.enterNested()
	o := pool.Options()
	key := c.key(o)
	b, err := c.acquire(key, tried, now)
	switch {
	case err == nil:
		c.dial(b, o.Connect.Timeout)
	case errors.Is(err, upstream.ErrFull):
		c.queue(key, now)
	default:
		c.giveUp(accesslog.NoBackend)
	}
}

// key returns the key of the connection for a pool with these options.
func (c *downstreamConn) key(o upstream.Options) uint64 {
	if !o.UsesKey() {
		return 0
	}
	return upstream.KeyOf(o.HashKey, c.source(), c.serverName())
}

// acquire takes a slot on a backend. It prefers a backend to which connections are being rebalanced.
func (c *downstreamConn) acquire(key uint64, tried []*upstream.Backend, now time.Time) (*upstream.Backend, error) {
	if len(c.Tried) == 0 {
		if b := c.Pool.AcquireMoved(now); b != nil {
			return b, nil
		}
	}
	// If no backend has responded during the timeout, this node may be at fault. All nodes share the stick table.
	if c.lastFailure == accesslog.ConnectTimeout && !c.Pool.SucceededSince(now.Add(-c.Pool.Options().Connect.Timeout)) {
		return c.Pool.AcquireTentatively(key, tried, now)
	}
	return c.Pool.Acquire(key, tried, now)
}

// giveUp ends a connection for which no backend is left. If an attempt failed, its reason is reported.
func (c *downstreamConn) giveUp(reason accesslog.Reason) {
	if c.lastFailure != accesslog.Unknown {
		reason = c.lastFailure
	}
	if now := time.Now(); c.upstreamState != nil && !c.tlsRefused && c.Hold(reason, now) {
		c.Reset()
		c.pick(now)
		return
	}
	if c.upstreamState != nil {
		if pause, repeats := c.PauseAfterSilence(reason); repeats {
			c.pauseRetry(pause, time.Now())
			return
		}
	}
	by := accesslog.Weir
	switch reason {
	case accesslog.Refused, accesslog.ConnectTimeout, accesslog.ConnectFailed:
		by = accesslog.Backend
	}
	c.refuse(by, reason)
}

func (c *downstreamConn) queue(key uint64, now time.Time) {
	c.phase = queueing
	if c.Queue(c.worker.loop, c, key, len(c.client.Peeked()), now) != nil {
		c.refuse(accesslog.Weir, accesslog.QueueFull)
		return
	}
	c.setDeadline(c.nextQueueCheck(max(c.Patience(now), 0)))
}

// alternativeInterval is how often a waiting connection looks for a backend in the other pools of its service.
const alternativeInterval = 100 * time.Millisecond

// nextQueueCheck returns the time until queueExpired is due.
func (c *downstreamConn) nextQueueCheck(patience time.Duration) time.Duration {
	if _, single := (*c.route.Service.chooser.Load()).(*upstream.Pool); single {
		return patience
	}
	return min(patience, alternativeInterval)
}

// queueExpired ends the wait for a slot, extends it, or moves the connection to another pool.
func (c *downstreamConn) queueExpired() {
	now := time.Now()
	if c.ResumeAfterSilence() {
		c.pickExcept(nil, now)
		return
	}
	if c.Paused() {
		if b := c.Resume(now); b != nil {
			c.Granted(b)
		} else {
			c.retry(now)
		}
		return
	}
	switch more := c.Patience(now); {
	case more <= 0 && c.CancelWait():
		if c.Pool.Stats().Usable == 0 {
			c.setCause(accesslog.QueueTimeout, errNoneUsable)
		}
		c.refuse(accesslog.Weir, accesslog.QueueTimeout)
	case more <= 0: // the reason to wait has just ended
		c.setDeadline(alternativeInterval)
	case upstream.HasAlternative(*c.route.Service.chooser.Load(), c.Pool):
		c.LeaveQueue()
		c.countQueueTime(now)
		c.Reset()
		c.pick(now)
	default:
		c.setDeadline(c.nextQueueCheck(more))
	}
}

// Granted implements attempt.Grantee.
func (c *downstreamConn) Granted(b *upstream.Backend) {
	c.worker.loop.Disarm(&c.client.Timer)
	c.countQueueTime(time.Now())
	c.dial(b, c.Pool.Options().Connect.Timeout)
}

// countQueueTime counts a wait that has ended.
func (c *downstreamConn) countQueueTime(now time.Time) {
	waited := c.phaseTime(now)
	c.queueTime += waited
	c.countInServices(func(s *counters) { s.queued.Add(int64(waited)) })
	c.phaseStart = now.Sub(c.start)
}

// dial connects to b, on which this connection holds a slot.
func (c *downstreamConn) dial(b *upstream.Backend, timeout time.Duration) {
	c.Backend = b
	if c.hasWaited() && c.dropIfAbandoned() {
		return
	}
	c.phase = connecting
	if c.Tried = append(c.Tried, b); len(c.Tried) > 1 {
		c.countInServices(func(s *counters) { s.retries.Add(1) })
		c.entrypointCounters().retries.Add(1)
	}
	c.setDeadline(timeout)
	to := b.Addr()
	if c.Pool.Options().KeepPort {
		to = netip.AddrPortFrom(to.Addr(), c.destinationAddr().Port())
	}
	from := kept(c.settings.KeepClientAddress, c.source(), to)
	own := c.worker.server.IsEntrypoint(to)
	if own && c.hopsSoFar() >= attempt.MaxHops {
		c.fail(accesslog.Weir, accesslog.ConnectFailed, attempt.ErrLoop)
		return
	}
	if err := c.dialServer(from.Addr(), to); err != nil {
		c.Connected(&c.server, err)
	} else if own {
		c.addHop(to)
	}
}

// Connected handles the result of a connection attempt.
func (c *downstreamConn) Connected(_ *eventloop.Conn, err error) {
	if err == nil {
		c.sendPreamble()
		return
	}
	reason := attempt.ReasonOf(err)
	if reason == accesslog.Internal {
		c.fail(accesslog.Weir, reason, err)
		return
	}
	c.connectFailed(reason, err)
}

// connectFailed counts a failed attempt against the backend, unless this node may be at fault, and tries another one.
func (c *downstreamConn) connectFailed(reason accesslog.Reason, err error) {
	now := time.Now()
	if attempt.IsSilence(reason, err) && c.worker.awaySince(c.localAddr().Addr(), c.start) {
		c.Unreached(reason)
	} else {
		c.Failed(reason, now)
	}
	c.tryAnother(reason, err, now)
}

// tryAnother retries on another backend, if the number of retries and the retry budget allow it. Nothing the client
// sent has been consumed, so the retry is invisible to it.
func (c *downstreamConn) tryAnother(reason accesslog.Reason, err error, now time.Time) {
	c.setCause(reason, err)
	if n := c.negotiation(); n != nil && n.committed() {
		c.end(accesslog.Backend, reason)
		return
	}
	c.connectTime += c.phaseTime(now)
	c.leaveBackend()
	c.lastFailure = reason
	c.NoteSilence(reason, err)
	c.retry(now)
}

// retry continues after a failed attempt.
func (c *downstreamConn) retry(now time.Time) {
	switch pause, repeats := c.Pause(c.lastFailure); {
	case repeats:
		c.pauseRetry(pause, now)
	case c.MayRetry(now):
		c.pick(now)
	default:
		c.giveUp(c.lastFailure)
	}
}

// pauseRetry waits until queueExpired continues with the next attempt.
func (c *downstreamConn) pauseRetry(pause time.Duration, now time.Time) {
	c.phase = queueing
	c.phaseStart = now.Sub(c.start)
	c.setDeadline(pause)
}

// leaveBackend closes the connection to the backend and releases its slot, or leaves the queue.
func (c *downstreamConn) leaveBackend() {
	c.worker.loop.Disarm(&c.client.Timer)
	c.LeaveQueue()
	c.removeHop()
	c.server.Close()
	c.sourcePort = 0
	c.endNegotiation()
	if b := c.Backend; b != nil {
		c.Backend = nil
		c.Pool.Release(b)
	}
}

// sendPreamble sends what precedes the client's bytes: the PROXY header, and a protocol's request for TLS.
func (c *downstreamConn) sendPreamble() {
	if o := c.Pool.Options(); o.ProxyProtocol != 0 {
		var room [peek.MaxProxyHeader + peek.MaxProxyTLVs]byte
		header := appendProxy(room[:0], o.ProxyProtocol, c.source(), c.destinationAddr())
		if o.ProxyProtocol == 2 && o.ProxyTLVs != 0 {
			state, _ := c.client.State() // zero with passthrough
			state.ServerName = view(c.serverName())
			header = peek.TLVs(o.ProxyTLVs).Append(header, state)
		}
		c.server.Cork(header)
	}
	for _, p := range protocols {
		if p.connected(c) {
			return
		}
	}
	c.secureServer()
}

func appendProxy(dst []byte, version int, source, destination netip.AddrPort) []byte {
	if version == 1 {
		return peek.AppendProxyV1(dst, source, destination)
	}
	return peek.AppendProxyV2(dst, source, destination, false)
}

// startRelay starts copying between client and backend.
func (c *downstreamConn) startRelay() {
	c.endNegotiation()
	now := time.Now()
	took := c.phaseTime(now)
	c.connectTime += took
	c.Backend.AddConnect(took)
	c.Pool.Succeeded(c.Backend, now)
	if c.lastFailure == accesslog.ConnectTimeout {
		c.Pool.Remember(c.key(c.Pool.Options()), c.Tried[:len(c.Tried)-1], c.Backend)
	}
	c.worker.loop.Disarm(&c.client.Timer)
	if c.worker.log.Enabled() {
		c.destinationAddr() // the relay closes the client's socket before the record is written
		c.findSourcePort()
	}
	// With TLS to the servers, this changes how later clients are connected, so a client's bytes are not enough.
	if _, _, err := peek.Postgres(c.client.Peeked()); c.postgres || (err == nil && c.Pool.Options().TLS == nil) {
		c.route.Service.hasPostgres()
	}
	c.phaseStart = now.Sub(c.start)
	for _, p := range protocols {
		if p.login(c) {
			return
		}
	}
	c.relayAll()
}

// enterRelaying sets the phase, and its deadline.
func (c *downstreamConn) enterRelaying() {
	c.phase = relaying
	if c.settings.KeepConnections {
		protectionWatch{c}.begin()
	}
	if limit := c.settings.MaxAge; limit > 0 {
		c.setDeadline(max(eventloop.SpreadAge(limit, c.start)-time.Since(c.start), 0))
	}
}

// relayAll relays the rest of the connection, or offloads it to the kernel.
func (c *downstreamConn) relayAll() {
	c.enterRelaying()
	if c.mayGetNoRecursion() {
		c.ownDetails()
		c.relay.StartFiltered(&c.client, &c.server, c.settings.IdleTimeout, recursionFilter{c})
		return
	}
	if c.wantsOffload() {
		offloadCandidate{c}.begin()
		return
	}
	if c.firstBytesChecked {
		c.relay.Start(&c.client, &c.server, c.settings.IdleTimeout, c)
		return
	}
	c.relay.StartScreened(&c.client, &c.server, c.settings.IdleTimeout, c)
}

// Relayed is called when the relay has ended.
func (c *downstreamConn) Relayed(_ *eventloop.Relay, end eventloop.End) {
	by := sides[end.By]
	switch {
	case end.Err == nil:
		c.end(by, accesslog.Done)
	case errors.Is(end.Err, eventloop.ErrIdle):
		c.settings.entrypoint.logIdleClose(c)
		c.end(by, accesslog.IdleTimeout)
	case errors.Is(end.Err, eventloop.ErrStopped):
		c.end(by, c.stopReason)
	case end.By == eventloop.Neither: // a panic, or a failure of this host
		c.fail(by, accesslog.Internal, end.Err)
	case end.Both && errors.Is(end.Err, syscall.ECONNRESET):
		// Both have closed, and one of them before it had read the other's close_notify. With PostgreSQL this is
		// common.
		c.end(by, accesslog.Done)
	case end.By == eventloop.SideB:
		c.fail(by, accesslog.BackendAbort, end.Err)
	default:
		c.end(by, accesslog.ClientAbort)
	}
}

var sides = [...]accesslog.Side{
	eventloop.Neither: accesslog.Weir,
	eventloop.SideA:   accesslog.Client,
	eventloop.SideB:   accesslog.Backend,
}
