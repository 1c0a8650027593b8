package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirlb/weir/admin"
)

// scriptedCluster returns an admin endpoint that suspends every other move and listing, as in an upgrade. Each listing
// has the next of the states, which name the owners of 192.0.2.10 and the following addresses.
func scriptedCluster(t *testing.T, nodes int, states ...[]string) string {
	var listings, requests atomic.Int32
	routes := http.NewServeMux()
	handle := func(pattern string, response func() any) {
		routes.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if requests.Add(1)%2 == 1 {
				w.WriteHeader(http.StatusServiceUnavailable)
				fmt.Fprint(w, `{"error": "an upgrade is in progress"}`)
			} else if err := json.NewEncoder(w).Encode(response()); err != nil {
				t.Error(err)
			}
		})
	}
	handle("POST /api/v1/move", func() any { return admin.Move{} })
	handle("GET /api/v1/members", func() any {
		var members []admin.Member
		for i := range nodes {
			members = append(members, admin.Member{Name: fmt.Sprint("lb", i+1), State: "alive"})
		}
		for i, name := range states[min(int(listings.Add(1)), len(states))-1] {
			owner := findMember(members, name)
			owner.Addresses = append(owner.Addresses, admin.VirtualAddress{Address: fmt.Sprint("192.0.2.", 10+i)})
		}
		return members
	})
	routes.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, `{"error": "no such server"}`)
	})
	routes.HandleFunc("GET /", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "[]") })
	endpoint := httptest.NewServer(routes)
	t.Cleanup(endpoint.Close)
	return endpoint.Listener.Addr().String()
}

func TestMovesFollowChangingOwners(t *testing.T) {
	for _, tt := range []struct {
		command string
		nodes   int
		states  [][]string
		code    int
		want    string
	}{
		{"drain lb2", 2, [][]string{{"lb1"}, {"lb2"}}, exitFailure, "lb2 has received 192.0.2.10"},
		{"drain lb2", 3, [][]string{{"lb1", "lb3"}, {"lb1", "lb3"}, {"lb2", "lb3"}, {"lb3", "lb3"}}, 0, "192.0.2.10 is on lb3"},
		{"cluster move lb2", 2, [][]string{{"lb1"}, {"lb2", "lb1"}}, 0, "192.0.2.11 is on lb2"},
	} {
		endpoint := scriptedCluster(t, tt.nodes, tt.states...)
		code, stdout, stderr := weir(append(strings.Fields(tt.command), "--admin", endpoint)...)
		if code != tt.code || !strings.Contains(stdout+stderr, tt.want) {
			t.Errorf("%s: got exit code %d and %q, want %d and %q", tt.command, code, stdout+stderr, tt.code, tt.want)
		}
	}
}
