package admin

import (
	"strconv"
	"time"
)

// Source is a service's discovery source, a provider such as Docker, or a provider's object that was skipped. Only
// discovery sources have a Service. Missing outcomes in Attempts mean 0.
type Source struct {
	Service     string            `json:"service"`
	Protocol    string            `json:"protocol"`              // protocol of the service: tcp, udp or http
	Source      string            `json:"source"`                // kind and name, such as "dnsSRV _postgres._tcp.orders.internal"
	LeftOut     string            `json:"leftOut,omitempty"`     // the object that was skipped because of the error, such as http.routers.shop
	Resolver    string            `json:"resolver,omitempty"`    // name of the resolver; empty = the system's resolver, or none
	Outcome     string            `json:"outcome"`               // result of the last lookup: ok, empty, failed, or unasked before the first
	Error       string            `json:"error,omitempty"`       // error of the last lookup, even if a part of the result is used
	Asked       time.Time         `json:"asked,omitzero"`        // end of the last lookup; zero = none yet
	Answered    time.Time         `json:"answered,omitzero"`     // time of the last valid result; zero = never
	Next        time.Time         `json:"next,omitzero"`         // time of the next lookup; zero = when the source changes
	TTLSeconds  float64           `json:"ttlSeconds"`            // TTL of the result; 0 = none
	Held        bool              `json:"held"`                  // some endpoints are kept although the last result does not have them
	Stale       bool              `json:"stale"`                 // the last lookup failed, and an earlier result is used
	Endpoints   int               `json:"endpoints"`             // number of current endpoints
	Objects     int               `json:"objects,omitempty"`     // routers, services and middlewares of a provider's answer
	Unconfirmed int               `json:"unconfirmed,omitempty"` // healthy endpoints that stay in use although the last result omits them
	Attempts    map[string]uint64 `json:"attempts"`              // by outcome
}

// unasked is the outcome before the first lookup has ended.
const unasked = "unasked"

// attemptOutcomes lists the possible results of a lookup, sourceOutcomes the possible outcomes of a source, both in
// display order.
var (
	attemptOutcomes = [...]string{"ok", "empty", "failed"}
	sourceOutcomes  = [...]string{"ok", "empty", "failed", unasked}
)

// SourceCount counts discovery sources by their last result.
type SourceCount struct {
	Total    int            `json:"total"`
	Outcomes map[string]int `json:"outcomes"` // by result of the last lookup
	Held     map[string]int `json:"held"`     // sources with held endpoints, by outcome
}

// countSources returns the counts, or nil if list is empty.
func countSources(list []Source) *SourceCount {
	if len(list) == 0 {
		return nil
	}
	c := &SourceCount{Total: len(list), Outcomes: map[string]int{}, Held: map[string]int{}}
	for _, outcome := range sourceOutcomes {
		c.Outcomes[outcome], c.Held[outcome] = 0, 0
	}
	for i := range list {
		c.Outcomes[list[i].Outcome]++
		if list[i].Held {
			c.Held[list[i].Outcome]++
		}
	}
	return c
}

// found formats the number of the source's objects or endpoints.
func (s *Source) found() string {
	if s.Objects > 0 {
		return amount(s.Objects, "object")
	}
	return strconv.Itoa(s.Endpoints)
}

// title returns the name of a source with its resolver, which may be the only difference between two sources of a
// service.
func (s *Source) title() string {
	if s.Resolver == "" {
		return s.Source
	}
	return s.Source + " (" + s.Resolver + ")"
}

// ConfirmSources is the body of a request to accept the latest discovery results although they omit healthy servers.
type ConfirmSources struct {
	Service  string `json:"service"`
	Protocol string `json:"protocol,omitempty"` // of the service; empty = any
	By       string `json:"by,omitempty"`       // name of the operator, for the log
}

// ConfirmedSources is the response to ConfirmSources.
type ConfirmedSources struct {
	Removed int `json:"removed"` // number of removed servers
}
