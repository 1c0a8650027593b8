package loadbalancer

import (
	"context"
	"fmt"
	"time"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

const (
	// repeatInterval is how often a persistent problem is reported. The API server deletes Events after an hour.
	repeatInterval = 30 * time.Minute
	// retryInterval is the delay after an Event could not be created.
	retryInterval = time.Minute
	// maxEventsPerPass keeps many invalid Services from delaying the allocation.
	maxEventsPerPass = 25
)

// events reports problems as Events on their Services.
type events struct {
	client *kubernetes.Client
	due    map[eventKey]time.Time // when to report each current problem again
}

type eventKey struct{ uid, message string }

// post creates the Events that are due.
func (e *events) post(ctx context.Context, services []*service, problems []provider.Refusal,
	now time.Time) (failed error) {
	byService := make(map[string][]provider.Refusal)
	for _, p := range problems {
		byService[p.From] = append(byService[p.From], p)
	}
	before, budget := e.due, maxEventsPerPass
	e.due = make(map[eventKey]time.Time)
	for _, s := range services {
		for _, p := range byService[s.String()] {
			reason, message := "InvalidService", p.Path+": "+p.Reason
			if p.Path == allocationPath {
				reason, message = "AllocationFailed", p.Reason
			}
			key := eventKey{s.Metadata.UID, message}
			e.due[key] = before[key]
			if now.Before(before[key]) || budget == 0 || ctx.Err() != nil {
				continue
			}
			budget--
			e.due[key] = now.Add(repeatInterval)
			if err := e.create(ctx, s, reason, message, now); err != nil {
				e.due[key] = now.Add(retryInterval)
				failed = fmt.Errorf("create an Event: %w", err)
			}
		}
	}
	return failed
}

func (e *events) create(ctx context.Context, s *service, reason, message string, now time.Time) error {
	m, timestamp := s.Meta(), now.UTC().Format(time.RFC3339)
	return e.client.Create(ctx, "/api/v1/namespaces/"+m.Namespace+"/events", map[string]any{
		"apiVersion": "v1", "kind": "Event",
		"metadata": map[string]string{"name": fmt.Sprintf("%s.%x", m.Name, time.Now().UnixNano())},
		"involvedObject": map[string]string{
			"apiVersion": "v1", "kind": "Service", "namespace": m.Namespace, "name": m.Name, "uid": m.UID,
		},
		"type": "Warning", "reason": reason, "message": fmt.Sprintf("%.1000s", message), "count": 1,
		"source": map[string]string{"component": "weir"}, "firstTimestamp": timestamp, "lastTimestamp": timestamp,
	})
}
