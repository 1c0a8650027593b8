package dns

import (
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nrdcg/goacmedns"
)

// releasedState holds files as release 2cc9f569 wrote them.
const releasedState = "../../released/testdata/2cc9f569"

func TestReleasedACMEDNSAccounts(t *testing.T) {
	got, err := (&acmeDNS{file: filepath.Join(releasedState, "acme-dns.json")}).accounts()
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]goacmedns.Account{"example.org": {
		FullDomain: "d4f1.auth.example.org", SubDomain: "d4f1", Username: "sample-user", Password: "sample-password", ServerURL: "http://127.0.0.1:9000",
	}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("accounts (-want +got):\n%s", diff)
	}
}
