package admin

import (
	"errors"
	"fmt"
	"time"
)

// Bounds of an apply request.
const (
	DefaultTrial  = 10 * time.Second
	maxTrial      = 10 * time.Minute
	maxApplyBytes = 16 << 20
	applyPath     = "/api/v1/apply"
)

// Apply is the body of a request to apply a configuration.
type Apply struct {
	Texts        []ConfigText `json:"texts"`                  // the configuration files
	DryRun       bool         `json:"dryRun,omitempty"`       // only report the changes
	Confirmed    bool         `json:"confirmed,omitempty"`    // allow the removal of most routers or servers
	TrialSeconds *float64     `json:"trialSeconds,omitempty"` // length of the trial on one node; default 10
	By           string       `json:"by,omitempty"`           // name of the operator, up to 64 bytes
}

// Trial returns how long one node tries the configuration.
func (a *Apply) Trial() time.Duration {
	if a.TrialSeconds == nil {
		return DefaultTrial
	}
	return time.Duration(*a.TrialSeconds * float64(time.Second))
}

// ConfigText is the content of a configuration file.
type ConfigText struct {
	File string `json:"file"` // the extension determines the format
	Data []byte `json:"data"` // in base64
}

func (a *Apply) check() error {
	switch {
	case len(a.Texts) == 0:
		return errors.New("no texts")
	case a.TrialSeconds != nil && !(*a.TrialSeconds >= 0 && *a.TrialSeconds <= maxTrial.Seconds()):
		return fmt.Errorf("trialSeconds must be from 0 to %v", maxTrial.Seconds())
	case !isOperatorName(a.By):
		return fmt.Errorf("by is longer than %d bytes or not printable", MaxBy)
	}
	return nil
}

// ConfigRecord is an entry in the history of configurations.
type ConfigRecord struct {
	Number    int       `json:"number"`
	At        time.Time `json:"at"`
	Hash      string    `json:"hash"`
	Origin    string    `json:"origin"` // the trigger, such as start, file change or rollback to 3
	By        string    `json:"by,omitempty"`
	Added     int       `json:"added"` // number of objects, relative to the previous configuration
	Changed   int       `json:"changed"`
	Removed   int       `json:"removed"`
	TakenBack bool      `json:"takenBack,omitempty"` // the configuration was rolled back
	InForce   bool      `json:"inForce,omitempty"`
}

// Rollback is the body of a rollback request. All fields are optional.
type Rollback struct {
	Number int    `json:"number,omitempty"` // see ConfigRecord; 0 means the latest earlier one that was not rolled back
	By     string `json:"by,omitempty"`     // name of the operator, up to 64 bytes
}

// Applied is the response to an apply, a dry run or a rollback.
type Applied struct {
	Generation uint64        `json:"generation"` // of this node
	Hash       string        `json:"hash"`       // of the configuration
	Nodes      []NodeResult  `json:"nodes"`      // the other nodes; empty without a cluster
	Changes    ConfigChanges `json:"changes"`
	Warning    string        `json:"warning,omitempty"` // why the configuration will not survive a restart, or a reload would not load it
}

// NodeResult says whether another node has activated a configuration.
type NodeResult struct {
	Node  string `json:"node"`
	Error string `json:"error,omitempty"` // empty on success
}

// ConfigChanges lists the objects that differ from the active configuration, such as "service orders".
type ConfigChanges struct {
	Added    []string `json:"added"`
	Changed  []string `json:"changed"`
	Removed  []string `json:"removed"`
	Rerouted []string `json:"rerouted"` // recent requests that would be routed differently
}

// ReloadOptions says how to reload.
type ReloadOptions struct {
	Confirmed bool // allow the removal of most routers or servers
}

// Reloaded is the response to a successful reload.
type Reloaded struct {
	Generation uint64 `json:"generation"`

	RestartNeeded string `json:"restartNeeded,omitempty"` // describes the settings that are not in effect
}
