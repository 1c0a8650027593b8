package exchange

import (
	"net/netip"
	"time"

	tries "github.com/weirlb/weir/internal/attempt"
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/upstream"
)

// attempt is one try to have the request answered by a backend, and what is known of the tries before it.
type attempt struct {
	tries.Attempt
	lb     *LoadBalancer
	sticky *upstream.Backend // named by the client's cookie; nil = none
	conn   *upstreamconn.Conn
	timer  eventloop.Timer // of the current phase
	sentAt time.Time
	until  time.Time // when the attempt has to be over, if the exchange limits that

	reused   bool             // conn has served other requests
	replayed bool             // sent on an idle connection that turned out to be closed
	answered bool             // the backend has sent something
	reported bool             // counted for or against the backend
	failure  accesslog.Reason // why it failed

	count       int       // attempts requested by middlewares, including the first
	began       time.Time // when the latest of those began
	triedBefore int       // how many of tried belong to the service before the last failover
	failovers   int       // because of responses
	depth       int       // nesting of services while one is chosen
	tooDeep     bool      // depth has passed its limit
}

// blame counts a failure against the backend, once for each attempt.
func (a *attempt) blame() {
	if a.Backend == nil || a.reported {
		return
	}
	a.reported = true
	if a.conn == nil || a.conn.Accountable() {
		a.Pool.Failed(a.Backend, time.Now())
	}
}

// takeRetry takes one from the retry budget of the last pool, and reports whether there was one.
func (a *attempt) takeRetry(now time.Time) bool { return a.Pool == nil || a.Pool.AllowRetry(now) }

// upstreamSide is the Handler of an exchange's connection. It is a type of its own, so that Exchange does not export these
// methods.
type upstreamSide Exchange

func (s *upstreamSide) Granted(b *upstream.Backend)              { (*Exchange)(s).granted(b) }
func (s *upstreamSide) Connected(err error)                      { (*Exchange)(s).connected(err) }
func (s *upstreamSide) BackendReady()                            { (*Exchange)(s).backendReady() }
func (s *upstreamSide) ResponseHead() *head.Head                 { return &s.response.head }
func (s *upstreamSide) PrivateConns() *upstreamconn.PrivateConns { return s.client.PrivateConns() }
func (s *upstreamSide) PanicHandler() upstreamconn.PanicHandler  { return s.client }

func (s *upstreamSide) Addresses() (client, local netip.AddrPort) {
	return s.client.Stream.Remote(), s.client.LocalAddr()
}
