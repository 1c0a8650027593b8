package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

// Configurations has the functions for earlier and new configurations. They must be safe for concurrent use. If one is nil, the
// response has status 501.
type Configurations struct {
	// Records returns the last configurations that were in force, the newest first.
	Records func() []ConfigRecord
	// Rollback puts an earlier one in force on all nodes. Errors are as in Commands.
	Rollback func(context.Context, Rollback) (*Applied, error)
	// Apply tries a configuration on this node, and gives it to the others if clients are served as before. Errors are as in Commands.
	Apply func(context.Context, Apply) (*Applied, error)
}

// ConfigRecord is a configuration that was put in force.
type ConfigRecord struct {
	Number    int       `json:"number"`
	At        time.Time `json:"at"`
	Hash      string    `json:"hash"`
	Origin    string    `json:"origin"` // what put it in force, such as start, file change or rollback to 3
	By        string    `json:"by,omitempty"`
	Added     int       `json:"added"` // routers, services, servers and so on, compared with the configuration before
	Changed   int       `json:"changed"`
	Removed   int       `json:"removed"`
	TakenBack bool      `json:"takenBack,omitempty"` // by a rollback
	InForce   bool      `json:"inForce,omitempty"`
}

// Rollback is the body of a rollback request. All fields are optional.
type Rollback struct {
	Number int    `json:"number,omitempty"` // of the record; 0 = the last one before that in force that was not taken back
	By     string `json:"by,omitempty"`     // name to record, up to 64 bytes
}

// Applied is the response when an operator has put a configuration in force, or has asked what it would change.
type Applied struct {
	Generation uint64        `json:"generation"` // of this node
	Hash       string        `json:"hash"`       // of the configuration
	Nodes      []NodeResult  `json:"nodes"`      // the other nodes; empty without a cluster
	Changes    ConfigChanges `json:"changes"`
	Warning    string        `json:"warning,omitempty"` // why the configuration will not survive a restart
}

// NodeResult says whether another node has taken a configuration.
type NodeResult struct {
	Node  string `json:"node"`
	Error string `json:"error,omitempty"` // why it has not
}

// ConfigChanges are the names of what differs from the configuration in force, such as "service orders".
type ConfigChanges struct {
	Added    []string `json:"added"`
	Changed  []string `json:"changed"`
	Removed  []string `json:"removed"`
	Rerouted []string `json:"rerouted"` // recent requests that would go elsewhere
}

func (s *Server) configHistory(w http.ResponseWriter, _ *http.Request) {
	if s.o.Records == nil {
		replyError(w, http.StatusNotImplemented, "the history of configurations is not available")
		return
	}
	replyJSON(w, http.StatusOK, notNil(s.o.Records()))
}

func (s *Server) rollback(w http.ResponseWriter, r *http.Request) {
	var want Rollback
	if err := decodeStrict(r.Body, &want); err != nil && !errors.Is(err, io.EOF) {
		replyError(w, http.StatusBadRequest, `the body must be {"number": 3} or empty: `+err.Error())
		return
	}
	if want.Number < 0 || !isOperatorName(want.By) {
		replyError(w, http.StatusBadRequest, fmt.Sprintf("number must not be negative, and by has at most %d printable bytes", MaxBy))
		return
	}
	if s.o.Rollback == nil {
		replyError(w, http.StatusNotImplemented, "rollback is not available")
		return
	}
	want.By = cmp.Or(want.By, operatorOf(r))
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(2 * writeTimeout)) // if it fails, a slow one gets no response
	done, err := s.o.Rollback(r.Context(), want)
	replyApplied(w, done, err)
}

func replyApplied(w http.ResponseWriter, done *Applied, err error) {
	if err != nil {
		replyError(w, statusOf(err), err.Error())
		return
	}
	c := &done.Changes
	done.Nodes, c.Added, c.Changed, c.Removed, c.Rerouted = notNil(done.Nodes), notNil(c.Added), notNil(c.Changed), notNil(c.Removed), notNil(c.Rerouted)
	replyJSON(w, http.StatusOK, done)
}

// History fetches the last configurations that were in force, the newest first.
func (c *Client) History(ctx context.Context) ([]ConfigRecord, error) {
	return get[[]ConfigRecord](ctx, c, "/api/v1/config/history")
}

// Rollback puts an earlier configuration in force on all nodes.
func (c *Client) Rollback(ctx context.Context, r Rollback) (*Applied, error) {
	var done Applied
	err := c.do(ctx, http.MethodPost, "/api/v1/rollback", r, &done)
	return &done, err
}

// configRecordHeading has the column names for configRecordRow.
const configRecordHeading = "NUMBER\tTIME\tCONFIG\tCHANGE\tORIGIN\tBY\tNOTE"

func configRecordRow(r *ConfigRecord) []string {
	note := ""
	switch {
	case r.InForce:
		note = "active"
	case r.TakenBack:
		note = "rolled back"
	}
	return []string{
		strconv.Itoa(r.Number), r.At.Local().Format(time.DateTime), r.Hash[:min(len(r.Hash), 12)],
		fmt.Sprintf("+%d ~%d -%d", r.Added, r.Changed, r.Removed), r.Origin, orDash(r.By), orDash(note),
	}
}
