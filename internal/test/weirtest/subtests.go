package weirtest

import (
	"sync"
	"testing"
)

// Subtests runs subtests at the same time. It is for subtests that spend their time waiting for a timeout of weir. Unlike
// subtests that call t.Parallel, they do not count against the -parallel limit, and they end before Wait returns.
type Subtests struct{ running sync.WaitGroup }

// Run starts a subtest of t.
func (s *Subtests) Run(t *testing.T, name string, f func(t *testing.T)) {
	s.running.Go(func() { t.Run(name, f) })
}

// Wait waits for all subtests. The test must call it before it returns.
func (s *Subtests) Wait() { s.running.Wait() }
