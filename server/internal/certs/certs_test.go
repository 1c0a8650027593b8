package certs

import (
	"crypto/tls"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/server/internal/parttest"
)

// Certificates of a CA are shown with their resolver, and first those that are not here yet.
func TestAddOrders(t *testing.T) {
	ca := parttest.NewClientCA(t)
	file, own := ca.Client(1), ca.Client(2)
	all := addACMEStates(make([]admin.Certificate, 2), []*tls.Certificate{&file, &own}, []acme.State{
		{Spec: acme.NewSpec("le", []string{"own.example"}), Leaf: own.Leaf}, {Spec: acme.NewSpec("le", []string{"new.example"}), Error: "refused"},
	})
	if len(all) != 3 || all[0].Error != "refused" || all[0].Names[0] != "new.example" || all[1].Resolver != "" || all[2].Resolver != "le" {
		t.Errorf("%+v", all)
	}
}
