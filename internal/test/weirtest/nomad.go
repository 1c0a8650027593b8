package weirtest

import (
	"cmp"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// Nomad answers requests for services as an agent of Nomad does, by the public description of its HTTP API. It has nothing of Nomad itself.
type Nomad struct {
	blockingAPI

	token         string // which requests must have; empty = any
	registrations []NomadService
	events        []nomadEvent
	silent        bool // there are no events
}

type nomadEvent struct {
	index   uint64
	service string
}

// NomadService is the registration of an instance of a service.
type NomadService struct {
	ID, Service, Address string
	Port                 int
	Tags                 []string
	Namespace            string
}

const nomadServices = "services"

// StartNomad starts a Nomad without services.
func StartNomad(t testing.TB) *Nomad {
	t.Helper()
	n := new(Nomad)
	n.start(t, "X-Nomad-", n.answer)
	n.Set()
	return n
}

// Set replaces all registrations.
func (n *Nomad) Set(registrations ...NomadService) {
	n.mu.Lock()
	defer n.mu.Unlock()
	before := len(n.events)
	for _, change := range [][2][]NomadService{{n.registrations, registrations}, {registrations, n.registrations}} {
		for _, r := range change[0] {
			if !slices.ContainsFunc(change[1], func(other NomadService) bool { return reflect.DeepEqual(r, other) }) {
				n.events = append(n.events, nomadEvent{service: r.Service})
			}
		}
	}
	n.registrations = slices.Clone(registrations)
	n.change(nomadServices)
	for i := range n.events[before:] {
		n.events[before+i].index = n.indexes[nomadServices]
	}
}

// Silence turns events off, as the servers' settings can.
func (n *Nomad) Silence() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.silent = true
	n.wake()
}

// stream sends {} and then each event, old ones too. n.mu is held before and after.
func (n *Nomad) stream(w http.ResponseWriter, r *http.Request) {
	for sent, text, woken := 0, "{}\n", n.woken; ; {
		for ; sent < len(n.events); sent++ {
			e := n.events[sent]
			text += fmt.Sprintf("{\"Index\":%d,\"Events\":[{\"Topic\":\"Service\",\"Payload\":{\"Service\":{\"ServiceName\":%q}}}]}\n", e.index, e.service)
		}
		n.waiting++
		changed := n.changed
		n.mu.Unlock()
		_, _ = fmt.Fprint(w, text)
		_ = http.NewResponseController(w).Flush()
		select {
		case <-changed:
		case <-r.Context().Done():
		}
		n.mu.Lock()
		if r.Context().Err() != nil || n.woken != woken { // Nomad ends streams when a token or its state is replaced
			panic(http.ErrAbortHandler)
		}
		text = ""
	}
}

// SetToken sets the token that requests need.
func (n *Nomad) SetToken(token string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.token = token
	n.wake()
}

func (n *Nomad) allows(r *http.Request) bool {
	return n.token == "" || r.Header.Get("X-Nomad-Token") == n.token
}

func (n *Nomad) answer(w http.ResponseWriter, r *http.Request) {
	if !n.allows(r) {
		http.Error(w, "Permission denied", http.StatusForbidden)
		return
	}
	if r.URL.Path == "/v1/event/stream" && !n.silent {
		n.stream(w, r)
		return
	}
	service, isService := strings.CutPrefix(r.URL.Path, "/v1/service/")
	if !isService && r.URL.Path != "/v1/services" {
		http.NotFound(w, r)
		return
	}
	if !n.await(w, r, nomadServices) {
		return
	}
	namespace := cmp.Or(r.FormValue("namespace"), "default")
	stubs, found := []map[string]any{}, []map[string]any{}
	for at, s := range n.registrations {
		if cmp.Or(s.Namespace, "default") != namespace {
			continue
		}
		if s.Service == service {
			found = append(found, map[string]any{
				"ID": s.ID, "ServiceName": s.Service, "Namespace": namespace, "AllocID": s.ID, "Address": s.Address, "Port": s.Port, "Tags": s.Tags,
				"CreateIndex": 10 + at, "ModifyIndex": 10 + at,
			})
		}
		i := slices.IndexFunc(stubs, func(stub map[string]any) bool { return stub["ServiceName"] == s.Service })
		if i < 0 {
			stubs, i = append(stubs, map[string]any{"ServiceName": s.Service, "Tags": []string{}}), len(stubs)
		}
		tags := slices.Sorted(slices.Values(append(stubs[i]["Tags"].([]string), s.Tags...)))
		stubs[i]["Tags"] = slices.Compact(tags)
	}
	switch {
	case isService:
		writeJSON(w, found)
	case len(stubs) == 0:
		writeJSON(w, stubs)
	default:
		writeJSON(w, []map[string]any{{"Namespace": namespace, "Services": stubs}})
	}
}
