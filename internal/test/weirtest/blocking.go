package weirtest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// blockingAPI is what the HTTP APIs of Consul and Nomad have in common: each answer has the index of the table that it was read from, and a request
// with an index waits until that is passed.
type blockingAPI struct {
	Address string // host:port

	t      testing.TB
	header string // beginning of the names of headers, such as X-Consul-
	handle http.HandlerFunc
	server *http.Server
	ln     net.Listener

	mu       sync.Mutex
	indexes  map[string]uint64           // by table
	woken    int                         // how often all that wait were answered without a change
	changed  chan struct{}               // closed at the next change
	waiting  int                         // requests that wait for that
	instead  map[string]http.HandlerFunc // by path; empty = all others
	requests []string                    // paths of the answers
	open     int                         // connections
	highest  int                         // number of them at a time
}

func (b *blockingAPI) start(t testing.TB, header string, handle http.HandlerFunc) {
	b.t, b.header, b.handle = t, header, handle
	b.indexes, b.changed = make(map[string]uint64), make(chan struct{})
	b.Start()
	t.Cleanup(b.Stop)
}

// Start accepts requests, at the same address as before.
func (b *blockingAPI) Start() {
	b.t.Helper()
	if b.Address == "" {
		b.Address = FreeAddr(b.t)
	}
	ln, err := listen(b.Address)
	if err != nil {
		b.t.Fatal(err)
	}
	server := &http.Server{Handler: b, ConnState: b.count}
	go func() { _ = server.Serve(ln) }()
	b.server, b.ln = server, ln
}

func (b *blockingAPI) count(_ net.Conn, state http.ConnState) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch state {
	case http.StateNew:
		b.open++
		b.highest = max(b.highest, b.open)
	case http.StateClosed:
		b.open--
	}
}

// Connections returns the highest number of connections at a time.
func (b *blockingAPI) Connections() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.highest
}

// Stop closes all connections.
func (b *blockingAPI) Stop() {
	_ = b.server.Close()
	_ = b.ln.Close() // Serve may not have started yet
}

// Instead answers requests for a path in the place of the server, until it is called with nil. Without a path, it answers all. Those that wait are
// answered, too.
func (b *blockingAPI) Instead(path string, answer http.HandlerFunc) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.instead == nil {
		b.instead = make(map[string]http.HandlerFunc)
	}
	b.instead[path] = answer
	b.wake()
}

func (b *blockingAPI) replaced(r *http.Request) http.HandlerFunc {
	if answer := b.instead[r.URL.Path]; answer != nil {
		return answer
	}
	return b.instead[""]
}

// Wake answers all requests that wait, although nothing has changed.
func (b *blockingAPI) Wake() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wake()
}

// SetIndex sets all indexes, also to lower ones, as after a backup was restored.
func (b *blockingAPI) SetIndex(index uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for table := range b.indexes {
		b.indexes[table] = index
	}
	b.wake()
}

// Requests returns the paths of all answers so far, with a text in them.
func (b *blockingAPI) Requests(with string) (paths []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, path := range b.requests {
		if strings.Contains(path, with) {
			paths = append(paths, path)
		}
	}
	return paths
}

// Waits returns when a number of requests wait for a change.
func (b *blockingAPI) Waits(n int) {
	b.t.Helper()
	Eventually(b.t, time.Minute, func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		return b.waiting >= n
	}, "requests wait for a change")
}

func (b *blockingAPI) wake() {
	b.woken++
	b.tell()
}

func (b *blockingAPI) tell() {
	close(b.changed)
	b.changed, b.waiting = make(chan struct{}), 0
}

// change notes a change of tables; b.mu is held.
func (b *blockingAPI) change(tables ...string) {
	highest := uint64(10) // real ones have no lower index after their start
	for _, index := range b.indexes {
		highest = max(highest, index)
	}
	for _, table := range tables {
		b.indexes[table] = highest + 1
	}
	b.tell()
}

func (b *blockingAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.replaced(r) == nil {
		b.handle(w, r)
	}
	if answer := b.replaced(r); answer != nil && r.Context().Err() == nil {
		b.mu.Unlock()
		answer(w, r)
		b.mu.Lock()
	}
	b.requests = append(b.requests, r.URL.Path)
}

// await waits if the request asks for that, and sets the headers of the answer. It returns false if there is none. b.mu is held before and after.
func (b *blockingAPI) await(w http.ResponseWriter, r *http.Request, table string) bool {
	if index, _ := strconv.ParseUint(r.FormValue("index"), 10, 64); index > 0 {
		wait, err := time.ParseDuration(cmp.Or(r.FormValue("wait"), "5m"))
		if err != nil {
			http.Error(w, "Invalid wait time", http.StatusBadRequest)
			return false
		}
		late := time.After(wait + rand.N(wait/16+1))
		for woken, inTime := b.woken, true; b.indexes[table] <= index && b.woken == woken && inTime; {
			changed := b.changed
			b.waiting++
			b.mu.Unlock()
			select {
			case <-changed:
			case <-late:
				inTime = false
			case <-r.Context().Done():
			}
			b.mu.Lock()
			if r.Context().Err() != nil {
				return false
			}
		}
	}
	if b.replaced(r) != nil {
		return false
	}
	w.Header().Set(b.header+"Index", fmt.Sprint(b.indexes[table]))
	w.Header().Set(b.header+"KnownLeader", "true")
	w.Header().Set(b.header+"LastContact", "0")
	return true
}

func writeJSON(w http.ResponseWriter, value any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(value)
}

// HalfAnswer sends the beginning of a JSON text and closes the connection.
func HalfAnswer(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("X-Consul-Index", "1000")
	w.Header().Set("X-Nomad-Index", "1000")
	w.Header().Set("Content-Length", "1000")
	_, _ = fmt.Fprint(w, `[{"Service":`)
}

// Always returns a handler that always sends the same.
func Always(status int, text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { http.Error(w, text, status) }
}
