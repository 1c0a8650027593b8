package weirtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
)

// Kubernetes is a stand-in for an API server. It keeps objects and sends changes as the real one does: lists in pages, watches with bookmarks,
// 410 for what is too old. It checks neither objects nor rights.
type Kubernetes struct {
	URL string
	t   testing.TB

	mu       sync.Mutex
	objects  map[string]map[string]any // by path, such as /api/v1/namespaces/shop/services/web
	events   []kubernetesEvent
	revision int
	oldest   int // watches from before this revision get 410
	changed  chan struct{}
	refused  map[string]int // status by a part of the path
	asked    map[string]int // number of requests by method and path
	token    string
	silent   bool // changes cause no events
}

type kubernetesEvent struct {
	revision int
	kind     string // ADDED and so on
	path     string
	object   map[string]any
}

// StartKubernetes starts an API server without objects. It has all kinds that somebody asks for, unless Refuse says otherwise.
func StartKubernetes(t testing.TB) *Kubernetes {
	k := &Kubernetes{
		t: t, objects: make(map[string]map[string]any), revision: 1, changed: make(chan struct{}),
		refused: make(map[string]int), asked: make(map[string]int),
	}
	server := httptest.NewServer(k)
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	k.URL = server.URL
	return k
}

// Apply creates or replaces objects, which are YAML documents.
func (k *Kubernetes) Apply(manifests string) {
	k.t.Helper()
	for d := yaml.NewDecoder(strings.NewReader(manifests)); ; {
		var o map[string]any
		if err := d.Decode(&o); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			k.t.Fatalf("manifest: %v", err)
		}
		if o == nil {
			continue
		}
		text, err := json.Marshal(o)
		if err != nil {
			k.t.Fatal(err)
		}
		_ = json.Unmarshal(text, &o) // numbers as JSON has them
		k.set(pathOfObject(o), o)
	}
}

// pathOfObject returns the path of an object by its kind and name.
func pathOfObject(o map[string]any) string {
	version, _ := o["apiVersion"].(string)
	kind, _ := o["kind"].(string)
	path := "/apis/" + version
	if !strings.Contains(version, "/") {
		path = "/api/" + version
	}
	meta := metadataOf(o)
	if namespace, _ := meta["namespace"].(string); namespace != "" {
		path += "/namespaces/" + namespace
	}
	plural := strings.ToLower(kind) + "s"
	if strings.HasSuffix(kind, "ss") {
		plural = strings.ToLower(kind) + "es"
	} else if singular, ok := strings.CutSuffix(kind, "Policy"); ok {
		plural = strings.ToLower(singular) + "policies"
	}
	return fmt.Sprintf("%s/%s/%s", path, plural, meta["name"])
}

func metadataOf(o map[string]any) map[string]any {
	meta, _ := o["metadata"].(map[string]any)
	if meta == nil {
		meta = make(map[string]any)
		o["metadata"] = meta
	}
	return meta
}

func (k *Kubernetes) set(path string, o map[string]any) {
	k.mu.Lock()
	defer k.mu.Unlock()
	kind := "ADDED"
	if _, has := k.objects[path]; has {
		kind = "MODIFIED"
	}
	k.revision++
	metadataOf(o)["resourceVersion"] = strconv.Itoa(k.revision)
	k.objects[path] = o
	k.note(kind, path, o)
}

// note tells all watches. The caller holds mu.
func (k *Kubernetes) note(kind, path string, o map[string]any) {
	if k.silent {
		return
	}
	k.events = append(k.events, kubernetesEvent{k.revision, kind, path, o})
	close(k.changed)
	k.changed = make(chan struct{})
}

// Delete deletes an object by its path.
func (k *Kubernetes) Delete(path string) {
	k.t.Helper()
	k.mu.Lock()
	defer k.mu.Unlock()
	o := k.objects[path]
	if o == nil {
		k.t.Fatalf("there is no %s", path)
	}
	delete(k.objects, path)
	k.revision++
	last := map[string]any{"metadata": map[string]any{}}
	for key, value := range metadataOf(o) {
		metadataOf(last)[key] = value
	}
	metadataOf(last)["resourceVersion"] = strconv.Itoa(k.revision)
	k.note("DELETED", path, last)
}

// Forget changes objects without an event, and makes all revisions so far too old to be watched from: as after a time without contact.
func (k *Kubernetes) Forget(change func()) {
	k.setSilent(true)
	change()
	k.setSilent(false)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.revision++
	k.oldest, k.events = k.revision, nil
	close(k.changed)
	k.changed = make(chan struct{})
}

func (k *Kubernetes) setSilent(silent bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.silent = silent
}

// Bookmark sends the newest revision to all watches.
func (k *Kubernetes) Bookmark() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.revision++
	k.note("BOOKMARK", "", map[string]any{"metadata": map[string]any{"resourceVersion": strconv.Itoa(k.revision)}})
}

// Refuse answers requests whose path contains a text with a status, and ends the watches there; 0 = no longer.
func (k *Kubernetes) Refuse(part string, status int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.refused[part] = status
	close(k.changed)
	k.changed = make(chan struct{})
}

// SetToken sets the only valid token; empty = none is needed. Watches end.
func (k *Kubernetes) SetToken(token string) {
	k.mu.Lock()
	k.token = token
	k.mu.Unlock()
	k.Refuse("", 0)
}

// Object returns an object as it is now, or nil.
func (k *Kubernetes) Object(path string) map[string]any {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.objects[path]
}

// Asked returns how many requests there have been whose method and path contain a text, such as "WATCH /api/v1/services".
func (k *Kubernetes) Asked(part string) (n int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for request, times := range k.asked {
		if strings.Contains(request, part) {
			n += times
		}
	}
	return n
}

// refusal returns the status with which a request is refused; 0 = it is not. The caller holds mu.
func (k *Kubernetes) refusal(r *http.Request) int {
	if k.token != "" && r.Header.Get("Authorization") != "Bearer "+k.token {
		return http.StatusUnauthorized
	}
	for part, status := range k.refused {
		if status != 0 && strings.Contains(r.URL.Path, part) {
			return status
		}
	}
	return 0
}

func (k *Kubernetes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	watch := r.FormValue("watch") == "1"
	k.mu.Lock()
	method := r.Method
	if watch {
		method = "WATCH"
	}
	k.asked[method+" "+r.URL.Path]++
	refused := k.refusal(r)
	object := k.objects[r.URL.Path]
	k.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	switch {
	case refused != 0:
		refuse(w, refused, http.StatusText(refused))
	case watch:
		k.watch(w, r)
	case r.Method == http.MethodPatch || r.Method == http.MethodPut || r.Method == http.MethodPost:
		k.write(w, r)
	case object != nil:
		_ = json.NewEncoder(w).Encode(object)
	case isObject(r.URL.Path):
		refuse(w, http.StatusNotFound, "not found")
	default:
		k.list(w, r)
	}
}

// isObject reports whether a path is that of an object, not of a list.
func isObject(path string) bool {
	_, rest, _ := strings.Cut(path, "/namespaces/")
	return strings.Count(rest, "/") == 2
}

func refuse(w http.ResponseWriter, status int, message string) {
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"kind": "Status", "code": status, "message": message})
}

// selected returns whether an object belongs to a list: /api/v1/services has those of all namespaces.
func selected(list, object string) bool {
	at := strings.LastIndexByte(object, '/')
	if at < 0 {
		return false
	}
	if object[:at] == list {
		return true
	}
	before, rest, ok := strings.Cut(object[:at], "/namespaces/")
	_, resource, _ := strings.Cut(rest, "/")
	return ok && before+"/"+resource == list
}

// hasType applies a field selector that ends with the type of a Secret.
func hasType(r *http.Request, object map[string]any) bool {
	_, want, selects := strings.Cut(r.FormValue("fieldSelector"), "type=")
	return !selects || object["type"] == want || (object["type"] == nil && want == "Opaque")
}

func (k *Kubernetes) list(w http.ResponseWriter, r *http.Request) {
	k.mu.Lock()
	defer k.mu.Unlock()
	var paths []string
	for path := range k.objects {
		if selected(r.URL.Path, path) && hasType(r, k.objects[path]) {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	first, _ := strconv.Atoi(r.FormValue("continue"))
	limit, _ := strconv.Atoi(r.FormValue("limit"))
	meta, items := map[string]any{"resourceVersion": strconv.Itoa(k.revision)}, []any{}
	for i := first; i < len(paths); i++ {
		if limit > 0 && i == first+limit {
			meta["continue"] = strconv.Itoa(i)
			break
		}
		items = append(items, k.objects[paths[i]])
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"kind": "List", "apiVersion": "v1", "metadata": meta, "items": items})
}

func (k *Kubernetes) watch(w http.ResponseWriter, r *http.Request) {
	from, _ := strconv.Atoi(r.FormValue("resourceVersion"))
	seconds, _ := strconv.Atoi(r.FormValue("timeoutSeconds"))
	over := time.After(time.Duration(seconds) * time.Second)
	_ = http.NewResponseController(w).Flush()
	for send := json.NewEncoder(w); ; {
		k.mu.Lock()
		events, changed, tooOld, refused := slices.Clone(k.events), k.changed, from < k.oldest, k.refusal(r)
		k.mu.Unlock()
		if tooOld {
			_ = send.Encode(map[string]any{"type": "ERROR", "object": map[string]any{"kind": "Status", "code": http.StatusGone, "message": "too old resource version"}})
			return
		}
		if refused != 0 {
			return
		}
		for _, e := range events {
			if e.revision > from && (e.kind == "BOOKMARK" || (selected(r.URL.Path, e.path) && hasType(r, e.object))) {
				if send.Encode(map[string]any{"type": e.kind, "object": e.object}) != nil {
					return
				}
			}
			from = max(from, e.revision)
		}
		_ = http.NewResponseController(w).Flush()
		select {
		case <-changed:
		case <-over:
			return
		case <-r.Context().Done():
			return
		}
	}
}

// write creates, replaces or patches an object. A resourceVersion in it has to be the newest.
func (k *Kubernetes) write(w http.ResponseWriter, r *http.Request) {
	var sent map[string]any
	if err := json.NewDecoder(r.Body).Decode(&sent); err != nil {
		refuse(w, http.StatusBadRequest, err.Error())
		return
	}
	path := strings.TrimSuffix(r.URL.Path, "/status")
	if r.Method == http.MethodPost {
		path += "/" + fmt.Sprint(metadataOf(sent)["name"])
	}
	have := k.Object(path)
	revision, _ := metadataOf(sent)["resourceVersion"].(string)
	switch {
	case have == nil && r.Method != http.MethodPost:
		refuse(w, http.StatusNotFound, "not found")
		return
	case have != nil && (r.Method == http.MethodPost || (revision != "" && revision != metadataOf(have)["resourceVersion"])):
		refuse(w, http.StatusConflict, "the object has been modified")
		return
	}
	if r.Method == http.MethodPatch {
		var text bytes.Buffer
		_ = json.NewEncoder(&text).Encode(have)
		var next map[string]any
		_ = json.NewDecoder(&text).Decode(&next)
		mergePatch(next, sent)
		sent = next
	}
	k.set(path, sent)
	_ = json.NewEncoder(w).Encode(sent)
}

// mergePatch applies a patch as RFC 7396 has it.
func mergePatch(to, patch map[string]any) {
	for key, value := range patch {
		inner, isMap := value.(map[string]any)
		have, wasMap := to[key].(map[string]any)
		switch {
		case value == nil:
			delete(to, key)
		case isMap && wasMap:
			mergePatch(have, inner)
		default:
			to[key] = value
		}
	}
}
