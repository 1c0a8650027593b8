package primaries

import (
	"encoding/json"
	"fmt"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/control"
)

// Releases that know only format 1 set a file with another number aside, and would lose its fences after a rollback.
// So the file is always a document in format 1. If that cannot hold the records, it also contains a complete document
// in format 2, which those releases ignore, and drop when they write the file.
const (
	baseFormat     = 1
	identityFormat = 2 // adds failover, data and directory to a record
)

// document is the content of the file. The file is separate from the cluster's state file, because a single node needs
// it too, and because earlier releases drop unknown keys when they rewrite the state file.
type document struct {
	Format   int             `json:"format"`
	Services Entries         `json:"services"`
	Next     json.RawMessage `json:"next,omitempty"` // the document in the next format
}

// encode returns the content of the file.
func encode(entries Entries) (text []byte, err error) {
	base := document{Format: baseFormat, Services: make(Entries)}
	for service, e := range entries {
		e.Record.Failover = false
		e.Record.Data = health.DataIdentity{}
		e.Record.Directory = health.DataDirectory{}
		if !e.Record.Equal(health.PrimaryRecord{}) {
			base.Services[service] = e
		}
	}
	if len(entries) > 0 && !control.Equal(base.Services, entries) {
		base.Next, err = json.Marshal(document{Format: identityFormat, Services: entries})
		if err != nil {
			return nil, err
		}
	}
	return json.MarshalIndent(base, "", "  ")
}

// latest returns the entries in the latest known format. After an error, it returns the entries in format 1.
func (d document) latest() (Entries, error) {
	if d.Next == nil {
		return d.Services, nil
	}
	var next document
	if err := json.Unmarshal(d.Next, &next); err != nil {
		return d.Services, err
	}
	if next.Format != identityFormat {
		return d.Services, fmt.Errorf("their format is %d, not %d", next.Format, identityFormat)
	}
	return next.Services, nil
}
