package admin

import (
	"fmt"
	"strings"
)

// KeptConnections counts a node's connections at entrypoints with keepConnections.
type KeptConnections struct {
	Protected   int      `json:"protected"`        // they continue if this node fails
	Unconfirmed int      `json:"unconfirmed"`      // the other nodes have not confirmed a copy
	Local       int      `json:"local"`            // they are relayed, or do not use a virtual IP
	Copies      int      `json:"copies"`           // of other nodes' connections
	Causes      []string `json:"causes,omitempty"` // why connections of this process have been local
}

func keptStatusRows(k *KeptConnections) [][]string {
	if k == nil {
		return nil
	}
	rows := [][]string{{"protected", fmt.Sprintf("%d on this node, %d copied from other nodes", k.Protected, k.Copies)}}
	if k.Unconfirmed > 0 {
		rows = append(rows, []string{"unprotected", fmt.Sprintf("%d not confirmed by other nodes", k.Unconfirmed)})
	}
	if k.Local > 0 {
		text := fmt.Sprintf("%d relayed or without a virtual IP", k.Local)
		if len(k.Causes) > 0 {
			text += "; causes since the start: " + strings.Join(k.Causes, "; ")
		}
		rows = append(rows, []string{"unprotected", text})
	}
	return rows
}
