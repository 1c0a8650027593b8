package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Event is something that changed, or that an operator did.
type Event struct {
	ID       uint64    `json:"id"` // rises by one for each event, from 1 at each start
	Time     time.Time `json:"time"`
	Kind     string    `json:"kind"`              // one of eventKinds
	Level    string    `json:"level"`             // info or warning
	Service  string    `json:"service,omitempty"` // this, Protocol and Backend are empty if it is about none
	Protocol string    `json:"protocol,omitempty"`
	Backend  string    `json:"backend,omitempty"` // address
	Text     string    `json:"text"`
	By       string    `json:"by,omitempty"` // name given by the operator
}

var eventKinds = []string{
	"start", "stop", "backend-up", "backend-down", "role-conflict", "ejected", "panic-mode", "reload", "reload-failed",
	"upgrade", "upgrade-failed", "order", "cluster", "certificate", "certificate-failed", "forwarding", "overload",
	"standby", "primary-changed",
}

// Failure is a connection, flow or request that failed.
type Failure struct {
	ID         uint64    `json:"id"` // as in Event
	Time       time.Time `json:"time"`
	Protocol   string    `json:"protocol"`
	Reason     string    `json:"reason"` // as in the access log
	By         string    `json:"by"`     // who ended it: client, backend or weir
	Client     string    `json:"client,omitempty"`
	Entrypoint string    `json:"entrypoint"`
	Service    string    `json:"service,omitempty"`
	Backend    string    `json:"backend,omitempty"`
	Status     int       `json:"status,omitempty"` // HTTP
	Method     string    `json:"method,omitempty"` // of an HTTP request
	Host       string    `json:"host,omitempty"`   // of an HTTP request
	Path       string    `json:"path,omitempty"`   // of an HTTP request, with the query hidden
	Cause      string    `json:"cause,omitempty"`  // what failed, with the underlying error
	Hint       string    `json:"hint,omitempty"`   // the setting or action that fixes the failure
	// others with this reason that were not kept since the one before
	Skipped uint64          `json:"skipped,omitempty"`
	Record  json.RawMessage `json:"record"` // as in the access log; texts from the client may be anything
}

// events responds with the latest events, the newest first.
func (s *Server) events(w http.ResponseWriter, r *http.Request) {
	kinds := r.URL.Query().Get("kind")
	for kind := range strings.SplitSeq(kinds, ",") {
		if kinds != "" && !slices.Contains(eventKinds, kind) {
			replyError(w, http.StatusBadRequest,
				fmt.Sprintf("kind %q is none of %s", kind, strings.Join(eventKinds, ", ")))
			return
		}
	}
	replyHistory(w, r, s.o.Events, func(e *Event) happened {
		return happened{e.ID, e.Service, e.Protocol, e.Backend}
	}, func(e *Event) bool {
		return kinds == "" || slices.Contains(strings.Split(kinds, ","), e.Kind)
	})
}

// recentErrors responds with the latest failures, the newest first.
func (s *Server) recentErrors(w http.ResponseWriter, r *http.Request) {
	replyHistory(w, r, s.o.Failures, func(f *Failure) happened {
		return happened{f.ID, f.Service, f.Protocol, f.Backend}
	}, func(*Failure) bool { return true })
}

// happened is what events and failures are filtered by.
type happened struct {
	id                         uint64
	service, protocol, backend string
}

// replyHistory responds with a list, filtered by ?after=, ?service=, ?protocol= and ?backend=, and by wanted.
func replyHistory[T any](w http.ResponseWriter, r *http.Request, list func() []T, of func(*T) happened,
	wanted func(*T) bool) {
	if list == nil {
		replyError(w, http.StatusNotImplemented, "the history is not available")
		return
	}
	q := r.URL.Query()
	after, err := strconv.ParseUint(cmp.Or(q.Get("after"), "0"), 10, 64)
	if err != nil {
		replyError(w, http.StatusBadRequest, fmt.Sprintf("after %q is not an id", q.Get("after")))
		return
	}
	if protocol := q.Get("protocol"); protocol != "" && !slices.Contains(protocols, protocol) {
		replyError(w, http.StatusBadRequest, unknownProtocol(protocol))
		return
	}
	replyList(w, r, slices.DeleteFunc(list(), func(v T) bool {
		h := of(&v)
		return h.id <= after || !selects(q, "service", h.service) || !selects(q, "protocol", h.protocol) ||
			!selects(q, "backend", h.backend) || !wanted(&v)
	}))
}

// selects reports whether a query parameter is missing or equal to value.
func selects(q url.Values, key, value string) bool { return q.Get(key) == "" || q.Get(key) == value }

// Description returns the text of the event for display.
func (e *Event) Description() string {
	if rest, ok := strings.CutPrefix(e.Text, StepsFailed); ok {
		return "canary rolled back: " + rest
	}
	return e.Text
}

// eventHeading has the column names for eventRow.
const eventHeading = "TIME\tKIND\tSERVICE\tBACKEND\tEVENT"

func eventRow(e *Event) []string {
	text := e.Description()
	if e.By != "" {
		text += " (by " + e.By + ")"
	}
	return []string{e.Time.Format(time.RFC3339), e.Kind, orDash(e.Service), orDash(e.Backend), text}
}

// failureHeading has the column names for failureRow.
const failureHeading = "TIME\tPROTOCOL\tREASON\tSTATUS\tCLIENT\tENTRYPOINT\tSERVICE\tBACKEND\tMORE\tREQUEST\tCAUSE"

func failureRow(f *Failure) []string {
	more := "-"
	if f.Skipped > 0 {
		more = fmt.Sprintf("+%d", f.Skipped)
	}
	reason, cause := f.Reason, f.Cause
	if reason == "done" {
		reason = "server error" // only a 5xx status makes a completed request a failure
	}
	if f.Hint != "" {
		cause += " (hint: " + f.Hint + ")"
	}
	request := strings.Join(strings.Fields(f.Method+" "+f.Host+f.Path), " ")
	return []string{
		f.Time.Format(time.RFC3339), f.Protocol, reason, noneIfZero(int64(f.Status)), orDash(f.Client), f.Entrypoint,
		orDash(f.Service), orDash(f.Backend), more, orDash(request), orDash(cause),
	}
}

// HistoryFilter selects events and failures. Empty fields select all.
type HistoryFilter struct {
	Kind                       string // of events; several are separated by commas
	Service, Protocol, Backend string
	After                      uint64 // selects higher IDs
}

func (f *HistoryFilter) query() string {
	after := ""
	if f.After > 0 {
		after = strconv.FormatUint(f.After, 10)
	}
	return queryOf("kind", f.Kind, "service", f.Service, "protocol", f.Protocol, "backend", f.Backend, "after", after)
}

// queryOf returns a query with the pairs whose value is not empty.
func queryOf(pairs ...string) string {
	q := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			q.Set(pairs[i], pairs[i+1])
		}
	}
	return q.Encode()
}

// Events fetches the latest events, the newest first.
func (c *Client) Events(ctx context.Context, f HistoryFilter) ([]Event, error) {
	return get[[]Event](ctx, c, "/api/v1/events?"+f.query())
}

// Failures fetches the connections, flows and requests that failed recently, the newest first.
func (c *Client) Failures(ctx context.Context, f HistoryFilter) ([]Failure, error) {
	return get[[]Failure](ctx, c, "/api/v1/errors?"+f.query())
}
