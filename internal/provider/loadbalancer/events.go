package loadbalancer

import (
	"context"
	"fmt"
	"regexp"
	"strings"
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
		for _, warning := range warningsFor(byService[s.String()]) {
			key := eventKey{s.Metadata.UID, warning.message}
			e.due[key] = before[key]
			if now.Before(before[key]) || budget == 0 || ctx.Err() != nil {
				continue
			}
			budget--
			e.due[key] = now.Add(repeatInterval)
			if err := createEvent(ctx, e.client, s, warning, now); err != nil {
				e.due[key] = now.Add(retryInterval)
				failed = fmt.Errorf("create an Event: %w", err)
			}
		}
	}
	return failed
}

type event struct {
	reason, message string
	normal          bool // otherwise it is a warning
}

// objectPath matches the protocol, section, port and key in the path of an object that proxy mode emits.
var objectPath = regexp.MustCompile(`^(tcp|udp)\.(\w+)\.[^:]+:(\d+)@\w+(?:\.loadBalancer)?\.?(.*)`)

// warningsFor restates the problems of one Service in terms of its fields and annotations.
func warningsFor(problems []provider.Refusal) (all []event) {
	rejected := make(map[string]bool) // the ports whose load balancer is invalid
	for _, p := range problems {
		if m := objectPath.FindStringSubmatch(p.Path); m != nil && m[2] == "services" {
			rejected[m[1]+m[3]] = true
		}
	}
	for _, p := range problems {
		e := event{reason: "InvalidService", message: p.Path + ": " + p.Reason}
		switch m := objectPath.FindStringSubmatch(p.Path); {
		case p.Path == allocationPath:
			e = event{reason: "AllocationFailed", message: p.Reason}
		case m == nil:
		case m[2] == "routers" && rejected[m[1]+m[3]]: // only a consequence
			continue
		default:
			e.message = fmt.Sprintf("port %s/%s is closed: %s%s", m[3], strings.ToUpper(m[1]), sourceOf(m[4]), p.Reason)
		}
		all = append(all, e)
	}
	return all
}

// sourceOf returns the start of a message that names the annotations for a key of a load balancer, or "".
func sourceOf(key string) string {
	for name, path := range balancerKeys {
		if path == key {
			return "the annotation " + prefix + name + ": "
		}
	}
	if strings.HasPrefix(key, "healthCheck") {
		return "the annotations " + prefix + "health-check*: "
	}
	return ""
}

// shortened limits the length of a message.
func shortened(message string) string { return fmt.Sprintf("%.1000s", message) }

func createEvent(ctx context.Context, client *kubernetes.Client, s *service, e event, now time.Time) error {
	kind := "Warning"
	if e.normal {
		kind = "Normal"
	}
	m, timestamp := s.Meta(), now.UTC().Format(time.RFC3339)
	return client.Create(ctx, "/api/v1/namespaces/"+m.Namespace+"/events", map[string]any{
		"apiVersion": "v1", "kind": "Event",
		"metadata": map[string]string{"name": fmt.Sprintf("%s.%x", m.Name, time.Now().UnixNano())},
		"involvedObject": map[string]string{
			"apiVersion": "v1", "kind": "Service", "namespace": m.Namespace, "name": m.Name, "uid": m.UID,
		},
		"type": kind, "reason": e.reason, "message": shortened(e.message), "count": 1,
		"source": map[string]string{"component": "weir"}, "firstTimestamp": timestamp, "lastTimestamp": timestamp,
	})
}
