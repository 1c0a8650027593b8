package discovery

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirlb/weir/upstream"
)

// NewPoller returns a provider that calls list at an interval, by default 30 s. source names it in the [Status]. list
// returns all endpoints in any order, and must limit its own duration. Failures are handled as in [NewHTTP].
func NewPoller(source string, interval time.Duration, list func(context.Context) ([]upstream.Endpoint, error)) Provider {
	if interval <= 0 {
		interval = httpInterval
	}
	p := &poller{options: HTTPOptions{Interval: interval}, minBackoff: httpMinBackoff, maxBackoff: httpMaxBackoff}
	p.known.source = source
	p.list = func(ctx context.Context) ([]upstream.Endpoint, error) {
		found, err := list(ctx)
		if err != nil {
			return nil, err
		}
		if len(found) > MaxEndpoints {
			return nil, fmt.Errorf("found %d servers, but a source may have at most %d", len(found), MaxEndpoints)
		}
		set := append([]upstream.Endpoint{}, found...) // nil would mean unknown
		Sort(set)
		return slices.Compact(set), nil
	}
	return p
}
