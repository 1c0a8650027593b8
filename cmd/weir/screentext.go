package main

import (
	"slices"
	"strings"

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
