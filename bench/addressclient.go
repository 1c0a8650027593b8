package main

import (
	"context"
	"log"
	"time"
)

const (
	// A login costs PostgreSQL milliseconds of CPU time, so new clients are frequent only during an outage.
	usualInterval  = 500 * time.Millisecond
	outageInterval = 100 * time.Millisecond
	clientTimeout  = time.Second
)

// reachPrimary is a new client: it logs in, checks that the server is a primary, and leaves.
func reachPrimary(from *sceneHost, addr string) error {
	s, err := login(from, addr, clientTimeout)
	if err != nil {
		return err
	}
	defer s.conn.Close()
	_, _ = s.conn.Write([]byte("X\x00\x00\x00\x04")) // Terminate only keeps the server's log clean
	if s.standby {
		return errStandby
	}
	return nil
}

// outageMeter measures the longest time from the start of a client to the next success of any client. A client that waits
// therefore counts like a client that fails.
type outageMeter struct {
	since   time.Time // start of the first client after the last success; zero if there is none
	longest time.Duration
}

func (m *outageMeter) started(at time.Time) {
	if m.since.IsZero() {
		m.since = at
	}
}

func (m *outageMeter) succeeded(at time.Time) {
	m.longest, _ = m.result(at)
	m.since = time.Time{}
}

func (m *outageMeter) result(now time.Time) (longest time.Duration, ongoing bool) {
	if m.since.IsZero() {
		return m.longest, false
	}
	return max(m.longest, now.Sub(m.since)), now.Sub(m.since) > clientTimeout
}

// measureOutage starts new clients until ctx ends, and returns their longest outage. Each value of changes starts a client
// at once. interval is the time between two clients during an outage.
func measureOutage(ctx context.Context, from *sceneHost, interval time.Duration,
	changes <-chan struct{}) (longest time.Duration, ongoing bool) {
	var meter outageMeter
	successes := make(chan struct{})
	next := time.NewTimer(0)
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return meter.result(time.Now())
		case <-successes:
			meter.succeeded(time.Now())
			next.Reset(usualInterval)
			continue
		case <-changes:
		case <-next.C:
		}
		began := time.Now()
		meter.started(began)
		next.Reset(interval)
		go func() {
			if err := reachPrimary(from, sceneVirtual); err != nil {
				log.Printf("the new client of %s has failed: %v", began.Format("15:04:05.000"), err)
				return
			}
			select {
			case successes <- struct{}{}:
			case <-ctx.Done():
			}
		}()
	}
}
