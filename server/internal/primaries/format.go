package primaries

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/control"
)

// Releases that know only format 1 set a file with another number aside, and would lose its fences after a rollback.
// So the file is always a document in format 1. If a format cannot hold the records, its document contains a complete
// document in the next format, which earlier releases ignore, and drop when they write the file.
const (
	baseFormat     = 1
	identityFormat = 2 // adds failover, data and directory to a record
	serverFormat   = 3 // adds server, located and groups to a record, and server, left and wasReplica to a fence
	endedFormat    = 4 // adds ended to a record, and expires to a fence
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
	d, err := documentIn(baseFormat, entries)
	if err != nil {
		return nil, err
	}
	return json.MarshalIndent(d, "", "  ")
}

// documentIn returns the document in a format, with the documents in later formats that it needs.
func documentIn(format int, entries Entries) (document, error) {
	d := document{Format: format, Services: make(Entries)}
	for service, e := range entries {
		e.Record = recordIn(format, e.Record)
		if !e.Record.Equal(health.PrimaryRecord{}) {
			d.Services[service] = e
		}
	}
	if format == endedFormat || len(entries) == 0 || control.Equal(d.Services, entries) {
		return d, nil
	}
	next, err := documentIn(format+1, entries)
	if err != nil {
		return d, err
	}
	d.Next, err = json.Marshal(next)
	return d, err
}

// recordIn returns the part of a record that a format can hold.
func recordIn(format int, r health.PrimaryRecord) health.PrimaryRecord {
	if format < endedFormat {
		clear(r.Ended[:])
		r.Fences = slices.Clone(r.Fences)
		for i := range r.Fences {
			r.Fences[i].Expires = false
		}
	}
	if format < identityFormat {
		r.Failover = false
		r.Data = health.DataIdentity{}
		r.Directory = health.DataDirectory{}
	}
	if format >= serverFormat {
		return r
	}
	r.Server = health.ServerID{}
	r.Located = 0
	r.Groups = health.GroupNames{}
	fences := r.Fences
	r.Fences = fences[:0:0]
	for _, f := range fences {
		if f.Addr.IsValid() {
			r.Fences = append(r.Fences, health.Fence{Addr: f.Addr, Kind: f.Kind, Claim: f.Claim, Version: f.Version})
		}
	}
	return r
}

// latest returns the entries in the latest known format. After an error, it returns the entries in the format before.
func (d document) latest() (Entries, error) {
	if d.Next == nil || d.Format == endedFormat {
		return d.Services, nil
	}
	var next document
	if err := json.Unmarshal(d.Next, &next); err != nil {
		return d.Services, err
	}
	if next.Format != d.Format+1 {
		return d.Services, fmt.Errorf("their format is %d, not %d", next.Format, d.Format+1)
	}
	return next.latest()
}
