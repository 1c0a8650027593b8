//go:build system

package kubetest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// audit checks every revision of every Service, until the Service named last has an address.
func (a *apiServer) audit() <-chan error {
	resp, err := a.send(a.t.Context(), http.MethodGet, "/api/v1/services?watch=1&resourceVersion=0", "")
	if err != nil {
		a.t.Fatal(err)
	}
	result := make(chan error, 1)
	go func() {
		defer resp.Body.Close()
		result <- checkHistory(json.NewDecoder(resp.Body))
	}()
	return result
}

func checkHistory(events *json.Decoder) error {
	addressOf, holderOf := make(map[string]string), make(map[string]string)
	for addressOf["last"] == "" {
		var e struct {
			Type   string
			Object service
		}
		if err := events.Decode(&e); err != nil {
			return err
		}
		name, ip := e.Object.Metadata.Name, e.Object.address()
		switch had := addressOf[name]; {
		case e.Type == "DELETED":
			delete(holderOf, had)
		case ip == had:
		case had != "":
			return fmt.Errorf("the address of %s has changed from %s to %q", name, had, ip)
		case holderOf[ip] != "":
			return fmt.Errorf("%s has got %s, which %s has", name, ip, holderOf[ip])
		default:
			addressOf[name], holderOf[ip] = ip, name
		}
	}
	return nil
}

func TestServiceAddressesNeverChange(t *testing.T) {
	s, r := newSite(t), random.New(t)
	// The nodes disagree about the pools, so two leaders would choose different addresses.
	pools := func() string {
		split := 33 + r.IntN(8)
		names := r.Perm(2)
		return fmt.Sprintf("onNode: true, pools: { p%d: { addresses: [ 10.99.0.32-10.99.0.%d ] }, "+
			"p%d: { addresses: [ 10.99.0.%d-10.99.0.250 ] } }", names[0], split, names[1], split+1)
	}
	for _, n := range s.nodes {
		s.startWeir(pools(), n)
	}
	history := s.api.audit()
	fixed := s.expose("shop/fixed", "", "")
	var keys []string
	steps := 24
	if weirtest.Soak() {
		steps = 96
	}
	for step, action := range r.Perm(steps) {
		for _, namespace := range []string{"shop", "blog"} {
			keys = append(keys, fmt.Sprintf("%s/%[1]s%d", namespace, step))
			s.api.createService(keys[len(keys)-1], "", "")
		}
		n, i := s.nodes[r.IntN(len(s.nodes))], r.IntN(len(keys))
		switch action % 8 {
		case 0:
			n.stopWeir()
			n.restartWeir()
		case 1:
			if weirtest.Soak() {
				n.weir.Kill() // if it is the leader, its lease has to expire
			} else {
				n.stopWeir()
			}
			n.restartWeir()
			s.api.awaitAddress(keys[len(keys)-1])
		case 2:
			s.killLeader()
		case 3:
			n.weir.Reload(s.config(n, pools()))
		case 4:
			s.api.do(http.MethodDelete, servicePath(keys[i]), "")
			keys = slices.Delete(keys, i, i+1)
		case 5:
			s.api.do(http.MethodPatch, servicePath(keys[i]), fmt.Sprintf("spec: { ports: [ { port: %d } ] }", 1000+step))
		case 6:
			s.api.do(http.MethodPatch, servicePath(keys[i]), "metadata: { annotations: { "+proxyMode+" } }")
		case 7:
			s.api.createService(fmt.Sprint("blog/rival", step), "", "loadBalancerIP: "+fixed)
			s.api.awaitAddress(keys[len(keys)-1])
		}
	}
	addrs := []string{fixed}
	for _, key := range keys {
		addrs = append(addrs, s.api.awaitAddress(key))
	}
	s.expose("shop/last", "", "")
	if err := <-history; err != nil {
		t.Error(err)
	}
	awaitOwners(s.nodes, addrs...)
}

// killLeader kills all nodes, because a lease does not show which process holds it, and restarts them. It frees the
// lease instead of waiting for it to expire.
func (s *site) killLeader() {
	var processes []*weirtest.Process
	for _, n := range s.nodes {
		n.weir.Kill()
		processes = append(processes, n.weir.Process)
	}
	const lease = "/apis/coordination.k8s.io/v1/namespaces/default/leases/weir-services-weir"
	s.api.do(http.MethodPatch, lease, "spec: { holderIdentity: '' }")
	weirtest.StartAll(processes...)
}
