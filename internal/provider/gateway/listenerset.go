package gateway

import (
	"cmp"
	"slices"

	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// ListenerSet adds listeners to a gateway.
type ListenerSet struct {
	kubernetes.Base
	Spec struct {
		ParentRef Reference  `json:"parentRef"`
		Listeners []Listener `json:"listeners"`
	} `json:"spec"`
	Status struct {
		Conditions []Condition      `json:"conditions"`
		Listeners  []ListenerStatus `json:"listeners"`
	} `json:"status"`
}

// listenerSet is a ListenerSet of a gateway that weir serves.
type listenerSet struct {
	*ListenerSet
	own     *holder
	refused verdict // whether the gateway allows the set
}

func (t *translator) addSets() {
	t.sets = make(map[string]*listenerSet)
	for _, spec := range oldestFirst(t.Sets) {
		ref, m := spec.Spec.ParentRef, &spec.Metadata
		g := t.gateways[or(ref.Namespace, m.Namespace)+"/"+ref.Name]
		if g == nil || or(ref.Group, group) != group || or(ref.Kind, "Gateway") != "Gateway" {
			continue
		}
		s := &listenerSet{ListenerSet: spec}
		listeners := spec.Spec.Listeners
		if !t.selects(g.Spec.AllowedListeners.Namespaces, "None", g.Metadata.Namespace, m.Namespace) {
			s.refused.fail("NotAllowed", "the gateway takes no listener sets of the namespace %s", m.Namespace)
			listeners = nil
		}
		s.own = t.addListeners(g, "ListenerSet", &spec.Base, listeners, spec.Status.Listeners)
		g.sets = append(g.sets, s)
		t.sets[m.Key()] = s
	}
}

// countUsable returns the number of usable listeners, and why the first unusable one fails.
func (h *holder) countUsable() (n int, problem verdict) {
	for _, l := range h.listeners {
		if l.usable() {
			n++
		} else {
			problem.fail("ListenersNotValid", "listener %s: %s", l.Name, cmp.Or(l.accepted.message, l.resolved.message))
		}
	}
	return n, problem
}

func (t *translator) setStatus(s *listenerSet) []Update {
	n, problem := s.own.countUsable()
	if !s.refused.ok() {
		problem = s.refused
	}
	accepted, programmed := condition("Accepted", problem), condition("Programmed")
	if n > 0 {
		accepted.Status = "True"
	} else {
		programmed = condition("Programmed", problem)
	}
	conditions := t.conditions(s.Metadata.Generation, s.Status.Conditions, nil, accepted, programmed)
	listeners := []ListenerStatus{}
	for _, l := range s.own.listeners {
		listeners = append(listeners, t.listenerStatus(l))
	}
	if sameConditions(conditions, s.Status.Conditions) &&
		slices.EqualFunc(listeners, s.Status.Listeners, sameListener) {
		return nil
	}
	return []Update{{"listenersets", s.ListenerSet, map[string]any{"conditions": conditions, "listeners": listeners}}}
}
