package acme

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// ErrUnknownName means that no managed certificate has a name.
var ErrUnknownName = errors.New("weir manages no ACME certificate for")

// Renew starts to renew the managed certificates that cover the names, or all of them if there are no names. It
// returns their states from before the renewal. The CA's Retry-After still applies. In a cluster, the leader renews.
func (m *Manager) Renew(ctx context.Context, names []string) ([]State, error) {
	names = normalizeNames(names)
	states := slices.DeleteFunc(m.States(), func(s State) bool { return !s.isSelected(names) })
	for _, name := range names {
		if !slices.ContainsFunc(states, func(s State) bool { return s.isSelected([]string{name}) }) {
			return nil, fmt.Errorf("%w %s", ErrUnknownName, name)
		}
	}
	if len(states) == 0 {
		return nil, fmt.Errorf("%w any name", ErrUnknownName)
	}
	if m.cluster == nil || m.cluster.isLeader() {
		return states, m.renewHere(names)
	}
	for node, status := range m.cluster.peers.View().Live {
		if status.Role != Leader {
			continue
		}
		if _, err := m.cluster.call(ctx, node, message{Kind: renewNames, Names: names}); err != nil {
			return nil, fmt.Errorf("node %s, which orders the certificates of the cluster: %w", node, err)
		}
		return states, nil
	}
	return nil, errNoLeader
}

var errNoLeader = errors.New("the cluster is choosing the node that orders certificates; try again in a few seconds")

// isSelected reports whether the certificate covers any of the names. Without names, all certificates are selected.
func (s Spec) isSelected(names []string) bool {
	return len(names) == 0 || slices.ContainsFunc(names, func(name string) bool {
		return slices.Contains(s.Names, name) || slices.Contains(s.Names, wildcardOf(name))
	})
}

// renewHere makes the selected certificates due in this process.
func (m *Manager) renewHere(names []string) error {
	var errs []error
	for _, s := range m.allSchedulers() {
		errs = append(errs, s.requestRenewal(names))
	}
	return errors.Join(errs...)
}

func (s *scheduler) requestRenewal(names []string) error {
	jobs := slices.DeleteFunc(s.jobs(time.Now()), func(j job) bool { return !j.isSelected(names) })
	if len(jobs) == 0 {
		return nil
	}
	if problem := s.storageProblem(); problem != "" {
		return errors.New(problem)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lockedByOther {
		return fmt.Errorf("another process orders the certificates in %s; send the command to that process", s.dir)
	}
	for _, j := range jobs {
		s.renewals[j.id] = new(renewalRequest)
		if r := s.record(j.id); r != nil {
			s.renewals[j.id] = &renewalRequest{r.Issued, r.FailedAt}
		}
		delete(s.postponed, j.id)
	}
	s.wake.signal()
	return nil
}

// renewalRequest is an operator's request to renew a certificate. It has the record's state at that time.
type renewalRequest struct {
	issued   int
	failedAt time.Time
}

// isOpen reports whether no attempt has ended since the request. After a failure, the record itself keeps the renewal
// due. Both q and r may be nil.
func (q *renewalRequest) isOpen(r *Record) bool {
	return q != nil && (r == nil || (r.Issued == q.issued && r.FailedAt.Equal(q.failedAt)))
}

func (c *clusterNode) isLeader() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.role == Leader
}
