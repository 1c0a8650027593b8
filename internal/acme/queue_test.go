package acme

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func manySpecs(n int) (all []Spec) {
	for i := range n {
		all = append(all, spec(fmt.Sprintf("le: h%d.example", i)))
	}
	return all
}

// newTestQueue returns a queue with n jobs that are due.
func newTestQueue(t *testing.T, n int) *queue {
	_, s := newTestScheduler(t, t.TempDir())
	s.fileOnly.Store(true)
	s.configure(map[string]*Resolver{"le": {Name: "le", CA: "https://ca.example"}}, manySpecs(n))
	return &queue{scheduler: s}
}

func failJob(q *queue, j *job, resp *responseInfo) {
	q.recordFailure(&Record{Format: recordFormat, CA: j.resolver.CA, Names: j.Names}, j, resp, errors.New("refused"))
	q.release(j.id)
}

func TestQueueListsJobsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 300
		q := newTestQueue(t, n)
		for i, want := range manySpecs(n) {
			j, _ := q.next()
			if j == nil || !j.Equal(want) || len(q.pending) != n-1-i {
				t.Fatalf("job %d is %v, and %d are pending", i, j, len(q.pending))
			}
			failJob(q, j, new(responseInfo))
		}
		q.configure(q.resolvers, manySpecs(n+1))
		j, timeout := q.next()
		if j != nil || timeout != 3*pausePerHundred {
			t.Fatalf("during the pause: job %v, timeout %s", j, timeout)
		}
		<-time.After(timeout)
		if j, _ := q.next(); j == nil || j.Names[0] != "h300.example" {
			t.Fatalf("after the pause: job %v", j)
		}
	})
}

func TestQueueDropsOutdatedJobs(t *testing.T) {
	for name, change := range map[string]func(q *queue, j *job){
		"no resolver": func(q *queue, _ *job) { q.configure(nil, nil) },
		"other CA":    func(q *queue, _ *job) { q.configure(map[string]*Resolver{"le": {CA: "other"}}, q.specs) },
		"Retry-After for the account": func(q *queue, j *job) {
			q.ensureAccount(j.resolver)
			failJob(q, j, &responseInfo{status: 503, retryAfter: time.Hour})
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			q := newTestQueue(t, 100)
			j, _ := q.next()
			change(q, j)
			if j, _ := q.next(); j != nil {
				t.Errorf("%s: %v is ordered", name, j.Names)
			}
		})
	}
}

// BenchmarkFailingOrders measures the CPU time of one attempt for each certificate while the CA is unreachable.
func BenchmarkFailingOrders(b *testing.B) {
	cpuTime := func() time.Duration {
		var u syscall.Rusage
		syscall.Getrusage(syscall.RUSAGE_SELF, &u)
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	refuse := func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("unreachable") }
	for _, n := range []int{1000, 5000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			began := cpuTime()
			for b.Loop() {
				ctx, stop := context.WithCancel(b.Context())
				var attempts atomic.Int64
				m := New(Options{
					Log: slog.New(slog.DiscardHandler), Network: Network{Dial: refuse}, OnChange: func() {},
					OnAttemptDone: func([]string, error) {
						if attempts.Add(1) == int64(n) {
							stop()
						}
					},
				})
				r := Resolver{Name: "le", CA: "https://127.0.0.1:1", Storage: b.TempDir(), KeyType: "EC256", HTTP: new(Challenge)}
				m.Apply(Plan{Resolvers: []Resolver{r}, Specs: manySpecs(n)})
				m.Run(ctx)
				stop()
			}
			b.ReportMetric((cpuTime()-began).Seconds()*1000/float64(b.N*n), "cpu-ms/order")
		})
	}
}
