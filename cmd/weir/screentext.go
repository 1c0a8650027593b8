package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
)

// withServerNames returns a copy of a list in which each server's name follows its address. Only terminals get it,
// because scripts read the plain address.
func withServerNames(list any) any {
	switch list := list.(type) {
	case []admin.Event:
		return edited(list, func(e *admin.Event) { e.Backend = withName(e.Backend, e.BackendName) })
	case []admin.Failure:
		return edited(list, func(f *admin.Failure) { f.Backend = withName(f.Backend, f.BackendName) })
	case []admin.Connection:
		return edited(list, func(c *admin.Connection) { c.Backend = withName(c.Backend, c.BackendName) })
	}
	return list
}

// serversForTerminal returns a table that calls a backup a backup, shows a measured lag of zero, and has the cluster's
// reason in the column of the last check.
func serversForTerminal(servers []admin.Backend, now time.Time) table {
	t := renderTables(edited(servers, func(b *admin.Backend) {
		switch {
		case b.Reason == "" || b.OtherRole || b.Health != "down":
		case strings.Contains(b.Reason, b.LastCheckError):
			b.LastCheckError = b.Reason
		default:
			b.LastCheckError += "; " + b.Reason
		}
		b.Reason = ""
	}), now)[0]
	state, lag := slices.Index(t[0], "STATE"), slices.Index(t[0], "LAG")
	for i, b := range servers {
		if lag >= 0 && b.LagKnown && b.LagSeconds == 0 {
			t[i+1][lag] = "0s"
		}
		if b.Backup {
			t[i+1][state] = strings.Replace(t[i+1][state], fmt.Sprint("tier ", b.Priority), "backup", 1)
		}
	}
	return t
}

func edited[T any](list []T, edit func(*T)) []T {
	list = slices.Clone(list)
	for i := range list {
		edit(&list[i])
	}
	return list
}

func withName(address, name string) string {
	if name == "" {
		return address
	}
	return address + " (" + name + ")"
}

// withoutStandbyPrimaries returns a copy that does not call a primary "standby", which means the opposite to a
// database's operator. Scripts still get that word.
func (t table) withoutStandbyPrimaries() table {
	state := slices.Index(t[0], "STATE")
	role := slices.Index(t[0], "ROLE")
	kind := slices.Index(t[0], "KIND")
	result := make(table, len(t))
	for i, row := range t {
		result[i] = slices.Clone(row)
		if state >= 0 && role >= 0 && row[role] == "primary" {
			result[i][state] = strings.Replace(row[state], "standby", "unused", 1)
		}
		if kind >= 0 && row[kind] == "standby" {
			result[i][kind] = "other role"
		}
	}
	return result
}
