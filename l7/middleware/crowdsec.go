package middleware

import (
	"cmp"
	"context"
	"errors"
	"html/template"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/internal/plugin/crowdsec"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

// CrowdSecOptions configure a crowdSec middleware. Stream, Live and AppSec may each be nil.
type CrowdSecOptions struct {
	Stream      *crowdsec.Stream
	Live        *crowdsec.Client
	CacheTime   time.Duration // for the results of Live
	Timeout     time.Duration
	MaxFailures int // see Stream.Banned; if negative, failures of Live are also tolerated

	AppSec           *crowdsec.Client
	MaxBody          int64 // bytes of the request body that AppSec gets
	AllowUnreachable bool  // allow requests if AppSec is unreachable
	AllowFailure     bool  // allow requests if AppSec fails

	Allowed, Proxies []netip.Prefix
	ClientHeader     string // has the client's address if the peer is a proxy; may be empty

	Status            int
	Page              *template.Template // may be nil
	TraceHeader       string             // request header whose value Page gets; may be empty
	RemediationHeader string             // response header that marks a ban; may be empty
}

// CrowdSec returns a middleware that rejects the clients that CrowdSec has banned, and the requests that its AppSec
// component blocks.
func CrowdSec(name string, o CrowdSecOptions) *exchange.Middleware {
	b := &bouncer{o, ipset.New(o.Allowed), ipset.New(o.Proxies), newLookups[bool](o.Timeout)}
	return &exchange.Middleware{Name: name, Request: b.request}
}

type bouncer struct {
	CrowdSecOptions
	allowed, proxies ipset.Set
	bans             *lookups[bool]
}

var (
	errClientAddress = errors.New("a proxy sent a malformed client address")
	errAppSecBlocks  = errors.New("CrowdSec's AppSec component blocked the request")
)

func (b *bouncer) request(x *exchange.Exchange) exchange.Action {
	client := b.client(x)
	switch {
	case !client.IsValid():
		return b.decide(x, client, false, errClientAddress)
	case b.allowed.Contains(client):
		return exchange.Next
	}
	banned, known, err := b.local(client, x.Now())
	if known && (banned || err != nil || b.AppSec == nil) {
		return b.decide(x, client, banned, err)
	}
	inspected, action := b.inspected(x, client)
	if action != exchange.Next {
		return action
	}
	return b.bans.start(x, func(ctx context.Context) (bool, error) {
		if banned, err := b.query(ctx, client); banned || err != nil || inspected == nil {
			return banned, err
		}
		return false, b.inspect(ctx, inspected)
	}, func(banned bool, err error) exchange.Action { return b.decide(x, client, banned, err) })
}

func (b *bouncer) client(x *exchange.Exchange) netip.Addr {
	addr, peer := headerAddr(x.Head(), b.ClientHeader), peerOf(x)
	if addr.IsValid() && (b.proxies.Contains(peer) || x.Trusts(peer)) {
		return addr
	}
	if addr = forwardedClient(x, b.proxies.Contains); !b.proxies.Contains(addr) {
		return addr
	}
	return forwardedClient(x, x.Trusts) // with 0.0.0.0/0, the first address would be the client's own claim
}

// local returns what is known about a client without waiting.
func (b *bouncer) local(client netip.Addr, now time.Time) (banned, known bool, err error) {
	switch {
	case b.Live != nil:
		banned, known = b.bans.cached(client, now)
		return banned, known, nil
	case b.Stream == nil:
		return false, true, nil
	case b.Stream.Starting():
		return false, false, nil
	}
	banned, err = b.Stream.Banned(client, now, b.MaxFailures)
	return banned, true, err
}

// query reports whether a client is banned. It blocks.
func (b *bouncer) query(ctx context.Context, client netip.Addr) (bool, error) {
	if banned, known, err := b.local(client, time.Now()); known {
		return banned, err
	}
	if b.Stream != nil {
		select {
		case <-b.Stream.Polled():
		case <-ctx.Done():
		}
		return b.Stream.Banned(client, time.Now(), b.MaxFailures)
	}
	left, err := b.Live.Banned(ctx, client)
	switch {
	case left > 0:
		b.bans.store(client, true, min(left, b.CacheTime))
	case err == nil:
		b.bans.store(client, false, b.CacheTime)
	case b.MaxFailures < 0:
		err = nil
	}
	return left > 0, err
}

// inspected returns a copy of the request for AppSec, or nil without AppSec.
func (b *bouncer) inspected(x *exchange.Exchange, client netip.Addr) (*crowdsec.Request, exchange.Action) {
	if b.AppSec == nil {
		return nil, exchange.Next
	}
	h, limit := x.Head(), b.MaxBody
	if h.Version() >= head.HTTP2 && h.Framing().Kind != head.Length && head.IsGRPC(h.Value(head.ContentType)) {
		limit = 0 // a streaming call waits for a response before it ends its body
	}
	if action, err := x.ReadBodyPrefix(limit); err != nil {
		x.SetCause(err)
		x.Reject(503, accesslog.Limit)
		return nil, exchange.Answered
	} else if action != exchange.Next {
		return nil, action
	}
	body, copied := x.Body(), h.Size()
	if h.Framing().Kind == head.Chunked {
		copied += len(body)
	}
	exchange.ChargeExchange(x, copied)
	r := &crowdsec.Request{
		Client: client, Method: string(h.Method()), Host: string(h.Host()), Target: string(h.Target()),
		Protocol: h.Version().String(), Header: make(http.Header), Body: body[:min(int64(len(body)), limit)],
	}
	for name, value := range h.All() {
		if n := http.CanonicalHeaderKey(string(name)); n != "Host" && !hopByHop[n] {
			r.Header.Add(n, string(value))
		}
	}
	return r, exchange.Next
}

func (b *bouncer) inspect(ctx context.Context, r *crowdsec.Request) error {
	blocked, err := b.AppSec.Inspect(ctx, r)
	switch {
	case blocked:
		return errAppSecBlocks
	case b.AllowUnreachable && errors.Is(err, crowdsec.ErrUnreachable),
		b.AllowFailure && errors.Is(err, crowdsec.ErrAppSec):
		return nil
	}
	return err
}

func (b *bouncer) decide(x *exchange.Exchange, client netip.Addr, banned bool, err error) exchange.Action {
	detail, reason := "crowdsec-ban", "LAPI"
	switch {
	case err == errAppSecBlocks:
		detail, reason = "crowdsec-appsec", "APPSEC"
	case err != nil:
		detail, reason = "crowdsec-failed", "TECHNICAL_ISSUE"
		x.SetCause(err)
	case !banned:
		return exchange.Next
	}
	x.Deny(detail, b.Status, func(h *head.Head) { // a new head has room for both
		if b.Page != nil {
			_ = h.Set("Content-Type", cmp.Or(pageTypes[filepath.Ext(b.Page.Name())], "text/html; charset=utf-8"))
		}
		if b.RemediationHeader != "" {
			_ = h.Set(b.RemediationHeader, "ban")
		}
	}, b.page(x, client, reason))
	return exchange.Answered
}

// pageTypes has the media types of ban pages other than HTML, by the extension of their file.
var pageTypes = map[string]string{".json": "application/json", ".txt": "text/plain; charset=utf-8"}

func (b *bouncer) page(x *exchange.Exchange, client netip.Addr, reason string) string {
	if b.Page == nil {
		return ""
	}
	values := map[string]string{"ClientIP": client.String(), "RemediationReason": reason}
	if b.TraceHeader != "" {
		id, _ := x.Head().Get(b.TraceHeader)
		values["TraceID"] = string(id)
	}
	var page strings.Builder
	_ = b.Page.Execute(&page, values) // an incomplete page still has the status
	return page.String()
}
