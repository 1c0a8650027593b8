package exchange

import (
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
)

// page is an error page that another service sends in place of a response.
type page struct {
	on      bool
	status  int  // that the client gets
	counted bool // in the counters of the router's service
}

// clientStatus is the status that the client will see.
func (x *Exchange) clientStatus() int {
	if x.response.page.on {
		return x.response.page.status
	}
	return x.mappedStatus()
}

// ServePage drops the response, and sends the client another service's response with the status shown. edit turns the request into
// the one for that service. What the client still sends of its body is dropped. For Outcome hooks, which return true after it;
// status is theirs.
func (x *Exchange) ServePage(status, shown int, v *Service, edit func(*head.Head) error) {
	x.response.page = page{on: true, status: shown, counted: x.response.page.counted || x.service == nil || x.service == x.router.Service}
	now := x.dropResponse(status)
	x.nextMiddleware = x.outcomes + 1
	x.sendMirrors()
	x.mirroring.pending, x.request.keepBytes = 0, 0
	x.dropReplay()
	x.discardBody()
	x.request.discard = !x.request.body.Done()
	x.client.CloseAfter = x.client.CloseAfter || x.request.discard
	x.request.body.Begin(head.Framing{})
	x.request.awaitsContinue = false
	x.request.basePathLen = 0
	if err := edit(&x.request.head); err != nil {
		x.fail(shown, accesslog.Weir, accesslog.NoBackend)
		return
	}
	c := x.choose(v)
	x.useSelection(c)
	if c.offer == nothing {
		x.fail(shown, accesslog.Weir, accesslog.NoBackend)
		return
	}
	x.pickBackend(now)
}
