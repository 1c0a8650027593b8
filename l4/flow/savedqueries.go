package flow

const (
	maxSavedQuery   = 512 // bytes; longer queries are not retried
	savedQueryBytes = 576 // the allocator's size class for a savedQuery
	maxFreeQueries  = 1024
)

// savedQuery is a copy of a DNS query for retries, or of an error response.
type savedQuery struct {
	withheld *savedQuery // the first error response to the query; may be nil
	size     int
	code     uint8 // of the error response that is being reported
	bytes    [maxSavedQuery]byte
}

func (q *savedQuery) message() []byte { return q.bytes[:q.size] }

// Error names the question. It is called only for the failures that are kept as samples.
func (q *savedQuery) Error() string { return describeQuery(q.message()) }

// savedQueries reuses the memory of copies, and keeps it within the budget.
type savedQueries struct {
	charge func(n int) bool // see SharedOptions.Charge
	free   []*savedQuery
}

// save returns a copy of msg, or nil if there is no room for it.
func (s *savedQueries) save(msg []byte) *savedQuery {
	var q *savedQuery
	switch n := len(s.free); {
	case s.charge == nil || len(msg) > maxSavedQuery:
		return nil
	case n > 0:
		q = s.free[n-1]
		s.free = s.free[:n-1]
	case s.charge(savedQueryBytes):
		q = new(savedQuery)
	default:
		return nil
	}
	q.size = copy(q.bytes[:], msg)
	return q
}

// release takes back a result of save.
func (s *savedQueries) release(q *savedQuery) {
	if q == nil {
		return
	}
	if q.withheld != nil {
		s.release(q.withheld)
		q.withheld = nil
	}
	if len(s.free) < maxFreeQueries {
		s.free = append(s.free, q)
	} else {
		s.charge(-savedQueryBytes)
	}
}

// clear frees the unused memory.
func (s *savedQueries) clear() {
	if len(s.free) > 0 {
		s.charge(-len(s.free) * savedQueryBytes)
		s.free = nil
	}
}
