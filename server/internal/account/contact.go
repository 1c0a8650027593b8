package account

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/server/internal/handover"
	"github.com/weirlb/weir/upstream"
)

const (
	processTimeout = 5 * time.Second // for the result of a query
	exitTimeout    = time.Second     // for the exit of a process that has dropped a query
)

// contact is what other goroutines need to query a replaced process. Its maps and slices are never modified.
type contact struct {
	pid    int
	link   *handover.Link // nil until the predecessor's first report
	exited chan struct{}
	hung   *atomic.Bool // it has not reported since a query timed out; more queries would fill the link

	usage                 usage
	servers               map[upstream.Key]server // by their keys in that process
	entrypoints, services renames
}

// renames maps the names in a replaced process to the present names, where they differ.
type renames map[string]string

func (r renames) add(old, present string) {
	if old != present && old != "" {
		r[old] = present
	}
}

func (r renames) present(old string) string { return cmp.Or(r[old], old) }

func (r renames) old(present string) string {
	for old, name := range r {
		if name == present {
			return old
		}
	}
	return present
}

// ask passes a query to the process.
func (c contact) ask(q query) result {
	if c.usage.Estimated {
		if q.Action == countAction || len(c.usage.Groups) == 0 {
			return result{} // its ledger has the count
		}
		return c.failure("is of a release that cannot list or close its connections")
	}
	q.Filter.Entrypoint, q.Filter.Service = c.entrypoints.old(q.Filter.Entrypoint), c.services.old(q.Filter.Service)
	r, err := c.exchange(q)
	if err != nil {
		select {
		case <-c.exited:
			return result{}
		case <-time.After(exitTimeout):
			return c.failure("does not respond")
		}
	}
	for i := range r.Connections {
		conn := &r.Connections[i]
		conn.Entrypoint, conn.Service = c.entrypoints.present(conn.Entrypoint), c.services.present(conn.Service)
	}
	return r
}

func (c contact) failure(text string) result {
	return result{Errors: []string{fmt.Sprintf("old process %d %s: wait for it, or end it with kill", c.pid, text)}}
}

func (c contact) exchange(q query) (r result, err error) {
	if c.link == nil || c.hung.Load() {
		return r, os.ErrDeadlineExceeded
	}
	link, err := c.link.Branch(messageQuery, q)
	if err != nil {
		return r, err
	}
	defer link.Close()
	m, err := link.Receive(time.Now().Add(processTimeout))
	if err != nil {
		c.hung.Store(errors.Is(err, os.ErrDeadlineExceeded))
		return r, err
	}
	m.CloseFiles()
	err = m.Decode(&r)
	return r, err
}
