//go:build !slim

package dns

import (
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nrdcg/goacmedns"
)

// releasedState has a directory for each release, with the files that the release wrote.
const releasedState = "../../released/testdata"

func TestReleasedACMEDNSAccounts(t *testing.T) {
	want := map[string]goacmedns.Account{"example.org": {
		FullDomain: "d4f1.auth.example.org", SubDomain: "d4f1", Username: "sample-user", Password: "sample-password", ServerURL: "http://127.0.0.1:9000",
	}}
	for _, release := range []string{"2cc9f569", "50af88c4", "57d7eaf5", "cc979cd0", "ab1f96c7"} {
		got, err := (&acmeDNS{file: filepath.Join(releasedState, release, "acme-dns.json")}).accounts()
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("accounts of %s (-want +got):\n%s", release, diff)
		}
	}
}
