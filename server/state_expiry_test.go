package server

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// A renewed certificate takes the place of the former one, and a removed one disappears.
func TestCertificateExpiries(t *testing.T) {
	ca := weirtest.CA(t)
	first, second := ca.Server("shop.test", "www.shop.test"), ca.Server("shop.test", "new.shop.test")
	text := "entryPoints: { web: { address: \"127.0.0.1:0\" } }\n"
	certs := fmt.Sprintf("tls: { certificates: [ { certFile: %[1]q, keyFile: %[2]q }, { certFile: %[1]q, keyFile: %[2]q } ] }\n", first.CertFile, first.KeyFile)
	r := start(t, text+certs)
	all := r.State().Expiries
	if len(all) != 1 || all[0].File != first.CertFile || all[0].Name != "shop.test www.shop.test" || time.Until(all[0].At) <= 0 {
		t.Fatalf("got %+v", all)
	}
	for from, to := range map[string]string{second.CertFile: first.CertFile, second.KeyFile: first.KeyFile} {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	r.mustReload(text + certs)
	if all = r.State().Expiries; len(all) != 1 || all[0].Name != "new.shop.test shop.test" {
		t.Errorf("after the renewal: %+v", all)
	}
	r.mustReload(text)
	if all = r.State().Expiries; len(all) != 0 {
		t.Errorf("after the removal: %+v", all)
	}
}
