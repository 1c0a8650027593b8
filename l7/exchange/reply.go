package exchange

import (
	"cmp"
	"net/http"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// Reply is the response of a service that has no backends.
type Reply struct {
	Status      int
	ContentType string // empty = text/plain; charset=utf-8
	Body        string // empty = the text of the status

	TerminatingStatus int // while the process stops; 0 = Status
}

// NewReply returns a target that gives all requests the same response. It is always usable, so it keeps its share in a Weighted.
func NewReply(r Reply) *LoadBalancer {
	return &LoadBalancer{Transport: new(upstreamconn.Transport), reply: &r}
}

// sendReply answers the request as a service without backends.
func (x *Exchange) sendReply(r *Reply) {
	if x.failOver(r.Status, nil) {
		return
	}
	status, body := r.Status, r.Body
	if r.TerminatingStatus != 0 && x.worker.server.terminating.Load() {
		status, body = r.TerminatingStatus, ""
	}
	if x.response.page.on {
		status = x.response.page.status
	}
	x.log.by, x.log.reason = accesslog.Weir, accesslog.Answered
	x.write(status, func(h *head.Head) {
		_ = h.Set("Content-Type", cmp.Or(r.ContentType, "text/plain; charset=utf-8")) // config has checked it
	}, cmp.Or(body, http.StatusText(status)+"\n"))
}
