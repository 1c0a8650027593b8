package admin

import (
	"errors"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

var (
	// ErrNoSuch means that a command names an unknown object, such as a service. The response has status 404.
	ErrNoSuch = errors.New("not found")
	// ErrInvalid means that a command is not possible. The response has status 422.
	ErrInvalid = errors.New("not possible")
	// ErrSuspended means that a command can be repeated after an upgrade. The response has status 503.
	ErrSuspended = errors.New("an upgrade is in progress: try again when it has finished")
)

// Order is an override for a backend or a service. Exactly one of Drain, Weight and ResetWeight is set.
type Order struct {
	Service     string
	Protocol    string        // tcp, udp or http; may be empty if the service name is unique
	Backend     string        // address of the backend; empty = all backends of the service, including future ones. For a weight within a weighted service: the name of one of its services
	Drain       *bool         // true = no new connections; false = undo that
	Over        time.Duration // with Drain: end the open connections evenly over this time; 0 = they continue
	Weight      *int          // replaces the configured weight; 0 or more
	ResetWeight bool          // use the configured weight again
	Share       float64       // in place of a weight: percent of the service's traffic that a backend gets
	Steps       *Steps        // with Share: raise it step by step
	By          string        // name given by the client, up to MaxBy bytes of printable UTF-8; may be empty
}

// Steps say how the share of a backend is raised. When the condition fails, the backend's previous weight is restored.
type Steps struct {
	By    float64 `json:"by"`              // percent of the traffic that each step adds
	Every float64 `json:"every"`           // seconds from one step to the next
	While string  `json:"while,omitempty"` // condition such as errors<1%; several are separated by commas
}

// The prefixes of the event that ends a canary. Commands of other releases match them, so they must not change.
const (
	StepsDone   = "canary done: "
	StepsFailed = "canary taken back: "
)

// MaxBy is the maximum length of Order.By in bytes.
const MaxBy = 64

// isOperatorName reports whether a name may be recorded for a command.
func isOperatorName(by string) bool {
	return len(by) <= MaxBy && !strings.ContainsFunc(by, func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) })
}

// Ordered is the result of a command.
type Ordered struct {
	Acked    []string `json:"acked"`            // names of the nodes that have saved the override
	Missing  []string `json:"missing"`          // members that have not confirmed the command yet
	Failed   []string `json:"failed,omitempty"` // names of nodes that stopped responding; they will get it when they recover
	Backends int      `json:"backends"`         // number of affected backends of this node

	// Switchover means that the drained server was active, so another server takes over.
	Switchover bool `json:"switchover,omitempty"`
	// SwitchoverWaitSeconds is how long its sessions may continue before that.
	SwitchoverWaitSeconds float64 `json:"switchoverWaitSeconds,omitempty"`
}

// StandingOrder is an active override.
type StandingOrder struct {
	Service  string    `json:"service"`
	Protocol string    `json:"protocol"`
	Backend  string    `json:"backend,omitempty"` // empty = the whole service
	Drained  bool      `json:"drained"`           // true for a drain, false for a weight
	Weight   int       `json:"weight"`            // weight that replaces the configured one; 0 for a drain
	Share    float64   `json:"share,omitempty"`   // percent of the service's traffic, in place of the weight
	By       string    `json:"by,omitempty"`      // name given by the client
	Node     string    `json:"node"`              // node that received the command
	Since    time.Time `json:"since"`
}

// Drain is the request body for drain and undrain.
type Drain struct {
	Service  string  `json:"service"`
	Protocol string  `json:"protocol,omitempty"` // tcp, udp or http; may be empty if the service name is unique
	Backend  string  `json:"backend,omitempty"`  // address of the backend; empty = all backends of the service, including future ones
	By       string  `json:"by,omitempty"`       // name of the operator, up to 64 bytes
	Over     float64 `json:"over,omitempty"`     // drain only: seconds over which the open connections end; 0 = they continue
}

// Weight is the request body to set a weight, or to reset it to the configured one.
type Weight struct {
	Service  string `json:"service"`
	Protocol string `json:"protocol,omitempty"` // as in Drain
	Backend  string `json:"backend,omitempty"`  // as in Drain; for a weighted service, the name of one of its services
	Weight   *int   `json:"weight"`             // 0 or more; nil = the configured weight
	By       string `json:"by,omitempty"`       // as in Drain

	Share float64 `json:"share,omitempty"` // in place of weight: percent of the service's traffic that a backend gets
	Steps *Steps  `json:"steps,omitempty"` // with share: raise it step by step
}

// Hold is a command to hold a service.
type Hold struct {
	Service  string
	Protocol string        // tcp, udp or http; may be empty if the service name is unique
	For      time.Duration // at most an hour; 0 = release it
	By       string        // as in Order
}

// Held is a service that is held, or has just been released.
type Held struct {
	Service  string     `json:"service"`
	Protocol string     `json:"protocol"`
	Until    time.Time  `json:"until"`        // when the hold expires
	By       string     `json:"by,omitempty"` // name given by the client
	Waiting  int64      `json:"waiting"`      // connections and requests that wait at this node
	Nodes    []HeldNode `json:"nodes"`        // nodes that have confirmed the command
	Missing  []string   `json:"missing"`      // members that have not confirmed the command yet
}

// HeldNode is a node that holds a service.
type HeldNode struct {
	Name string `json:"name"`
	Open int    `json:"open"` // connections and requests of the service that are still in flight
}

// HoldRequest is the request body for hold.
type HoldRequest struct {
	ReleaseRequest
	For string `json:"for"` // a duration such as 30s, at most 1h
}

// ReleaseRequest is the request body for release.
type ReleaseRequest struct {
	Service  string `json:"service"`
	Protocol string `json:"protocol,omitempty"` // tcp, udp or http; may be empty if the service name is unique
	By       string `json:"by,omitempty"`       // name of the operator, up to 64 bytes
}

// Move is the body of the request to move a virtual IP, and of its response.
type Move struct {
	Address string `json:"address"`
	Node    string `json:"node"`         // the new owner
	By      string `json:"by,omitempty"` // name of the operator, up to 64 bytes
}

// Forget is the body of the request to forget a retired node.
type Forget struct {
	Node string `json:"node"`
	By   string `json:"by,omitempty"` // name of the operator, up to 64 bytes
}

// Forgotten is the response to Forget.
type Forgotten struct {
	Node    string   `json:"node"`
	Acked   []string `json:"acked"`   // members that have forgotten the node
	Missing []string `json:"missing"` // members that have not confirmed yet
}

// SetPrimary is the request body to choose the primary or the active server of a service.
type SetPrimary struct {
	Service string `json:"service"`
	Backend string `json:"backend"`      // address
	By      string `json:"by,omitempty"` // name of the operator, up to 64 bytes

	Protocol string `json:"protocol,omitempty"` // default: tcp if there is such a service
}

// LogLevel is the body of log-level requests and responses.
type LogLevel struct {
	Level string `json:"level"` // debug, info, warn or error
	// Seconds is the time after which the configured level applies again. Zero means no limit.
	Seconds float64 `json:"seconds,omitempty"`
}

// Bounds of an upgrade request.
const (
	DefaultUpgradeTimeout = time.Minute
	DefaultProbation      = 10 * time.Second
	maxUpgradeWait        = time.Hour
)

// Upgrade is the body of an upgrade request. All fields are optional.
type Upgrade struct {
	TimeoutSeconds   *float64 `json:"timeoutSeconds,omitempty"`   // time for the new process to become ready; default 60
	ProbationSeconds *float64 `json:"probationSeconds,omitempty"` // period in which the old process resumes if the new one dies; default 10
}

// Upgraded is the response to an upgrade request.
type Upgraded struct {
	PID     int    `json:"pid"`     // of the new process
	Version string `json:"version"` // of the new process
}
