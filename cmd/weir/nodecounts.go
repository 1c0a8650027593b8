package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/admin"
)

var errUncounted = errors.New("weir cannot count connections with direct server return")

// nodeCounts are numbers of connections on some nodes.
type nodeCounts []admin.NodeConnections

func (nodes nodeCounts) total() (sum int) {
	for _, n := range nodes {
		sum += n.Count
	}
	return sum
}

// add returns the sums for each node.
func (nodes nodeCounts) add(more nodeCounts) nodeCounts {
	for _, m := range more {
		i := slices.IndexFunc(nodes, func(n admin.NodeConnections) bool { return n.Node == m.Node })
		if i < 0 {
			nodes = append(nodes, m)
			continue
		}
		nodes[i].Count += m.Count
		nodes[i].Error = cmp.Or(nodes[i].Error, m.Error)
	}
	return nodes
}

// String names the nodes that have connections, such as "3 on lb1, 1 on lb2".
func (nodes nodeCounts) String() string {
	var parts []string
	for _, n := range nodes {
		if n.Count > 0 {
			parts = append(parts, fmt.Sprintf("%d on %s", n.Count, printable(n.Node)))
		}
	}
	return strings.Join(parts, ", ")
}

// err returns an error if a number may be too low.
func (nodes nodeCounts) err() error {
	var parts []string
	for _, n := range nodes {
		if n.Error != "" {
			parts = append(parts, printable("node "+n.Node+": "+n.Error))
		}
	}
	if len(parts) == 0 {
		return nil
	}
	slices.Sort(parts)
	return errors.New(strings.Join(slices.Compact(parts), "; "))
}

// isKnownBusy excludes a node with a hung process, whose count would never change.
func isKnownBusy(n admin.NodeConnections) bool { return n.Count > 0 && n.Error == "" }

func isUncounted(n admin.NodeConnections) bool { return n.Uncounted }
