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

// The address moves from lb1 to lb2 after the command has first listed the nodes.
func TestDrainOfNodeReportsArrivedAddress(t *testing.T) {
	var owner atomic.Int32
	routes := http.NewServeMux()
	routes.HandleFunc("GET /api/v1/members", func(w http.ResponseWriter, _ *http.Request) {
		members := []admin.Member{{Name: "lb1", State: "alive"}, {Name: "lb2", State: "alive"}}
		members[owner.Swap(1)].Addresses = []admin.VirtualAddress{{Address: "192.0.2.10"}}
		if err := json.NewEncoder(w).Encode(members); err != nil {
			t.Error(err)
		}
	})
	routes.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, `{"error": "no such server"}`)
	})
	routes.HandleFunc("GET /", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "[]") })
	endpoint := httptest.NewServer(routes)
	defer endpoint.Close()
	code, _, stderr := weir("drain", "lb2", "--admin", endpoint.Listener.Addr().String())
	if code != exitFailure || !strings.Contains(stderr, "lb2 has received 192.0.2.10") {
		t.Errorf("got exit code %d and %q, want a failure that names the address", code, stderr)
	}
}
