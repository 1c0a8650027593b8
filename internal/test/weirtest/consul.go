package weirtest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// ConsulAgent answers as the manual of Consul's HTTP API says, for keys, because Consul's licence keeps it out of Debian.
type ConsulAgent struct {
	URL  string
	Stop func()

	mu      sync.Mutex
	keys    map[string]string
	index   uint64
	changed chan struct{} // closed at the next change
	fault   string
	token   string
}

// Consul starts an agent that wants a token; empty = none.
func Consul(t testing.TB, token string) *ConsulAgent {
	a := &ConsulAgent{keys: make(map[string]string), index: 10, changed: make(chan struct{}), token: token}
	s := httptest.NewServer(a)
	t.Cleanup(s.Close)
	a.URL = s.URL
	a.Stop = func() {
		_ = s.Listener.Close() // first, or Close would wait for a long poll that the client repeats meanwhile
		s.CloseClientConnections()
		s.Close()
	}
	return a
}

// Set writes a key.
func (a *ConsulAgent) Set(key, value string) {
	a.change(func() {
		a.index++
		a.keys[key] = value
	})
}

// Delete removes a key.
func (a *ConsulAgent) Delete(key string) {
	a.change(func() {
		a.index++
		delete(a.keys, key)
	})
}

// Restore puts another state in the place of the present one. Its index may be lower.
func (a *ConsulAgent) Restore(index uint64, keys map[string]string) {
	a.change(func() { a.index, a.keys = index, keys })
}

// Fail lets the agent answer wrongly: "no leader", "half a body", "no rights", "no rights, before Consul 1.11", or "" for not any more.
func (a *ConsulAgent) Fail(fault string) { a.change(func() { a.fault = fault }) }

// change changes the state, and wakes requests that wait for it.
func (a *ConsulAgent) change(f func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	f()
	close(a.changed)
	a.changed = make(chan struct{})
}

func (a *ConsulAgent) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.block(r)
	prefix, known := strings.CutPrefix(r.URL.Path, "/v1/kv/")
	switch {
	case !known || (!r.Form.Has("recurse") && !r.Form.Has("keys")):
		http.Error(w, "", http.StatusBadRequest)
	case r.Header.Get("X-Consul-Token") != a.token:
		http.Error(w, "Permission denied: token with AccessorID '1' lacks permission 'key:read' on \"traefik/\"", http.StatusForbidden)
	case a.fault == "no leader":
		http.Error(w, "No cluster leader", http.StatusInternalServerError)
	case a.fault == "half a body":
		w.Header().Set("X-Consul-Index", "99")
		w.Header().Set("Content-Length", "1000")
		fmt.Fprint(w, `[{"Key": "traefik/`)
	case strings.HasPrefix(a.fault, "no rights"): // the token exists, but has no policy any more
		w.Header().Set("X-Consul-Index", strconv.FormatUint(a.index, 10))
		if a.fault == "no rights" {
			w.Header().Set("X-Consul-Results-Filtered-By-ACLs", "true")
		}
		w.WriteHeader(http.StatusNotFound)
	case r.Form.Has("keys") && len(a.keys) > 0: // weir uses only the index
		w.Header().Set("X-Consul-Index", strconv.FormatUint(a.index, 10))
		writeJSON(w, []string{prefix})
	default:
		a.answer(w, prefix)
	}
}

// block waits until the index is another one than a request names, but not longer than the request wants.
func (a *ConsulAgent) block(r *http.Request) {
	index, _ := strconv.ParseUint(r.FormValue("index"), 10, 64)
	wait, err := time.ParseDuration(r.FormValue("wait"))
	if err != nil {
		wait = 5 * time.Minute
	}
	late := time.After(wait + wait/16)
	for index > 0 && a.fault == "" && a.index == index {
		changed := a.changed
		a.mu.Unlock()
		select {
		case <-changed:
		case <-late:
			index = 0
		case <-r.Context().Done():
			index = 0
		}
		a.mu.Lock()
	}
}

func (a *ConsulAgent) answer(w http.ResponseWriter, prefix string) {
	w.Header().Set("X-Consul-Index", strconv.FormatUint(a.index, 10))
	w.Header().Set("X-Consul-KnownLeader", "true")
	var all []map[string]any
	for key, value := range a.keys {
		if strings.HasPrefix(key, prefix) {
			pair := map[string]any{"Key": key, "Value": []byte(value), "Flags": 0, "LockIndex": 0, "CreateIndex": 1}
			if strings.HasSuffix(key, "/") {
				pair["Value"] = nil
			}
			all = append(all, pair)
		}
	}
	if len(all) == 0 {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	_ = json.NewEncoder(w).Encode(all)
}
