package acme

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// traefikFiles returns the same account and certificate as each version of Traefik writes them.
func traefikFiles(t *testing.T, uri string, r *Record) map[string]string {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	encoded := func(v any) string {
		text, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	private, chain, certKey := encoded(x509.MarshalPKCS1PrivateKey(key)), encoded([]byte(r.Chain)), encoded([]byte(r.Key))
	registration := `{"body":{"status":"valid","contact":["mailto:me@example.com"]},"uri":"` + uri + `"}`
	return map[string]string{
		"1.5": fmt.Sprintf(`{"Email":"me@example.com","Registration":%s,"PrivateKey":%s,"DomainsCertificate":{"Certs":[
			{"Domains":{"Main":"old.example","SANs":null},"Certificate":{"Domain":"old.example","CertURL":"u","PrivateKey":%s,"Certificate":%s}}]},"ChallengeCerts":{}}`,
			registration, private, certKey, chain),
		"1.7": fmt.Sprintf(`{"Account":{"Email":"me@example.com","Registration":%s,"PrivateKey":%s,"KeyType":"4096"},"Certificates":[
			{"Domain":{"Main":"old.example","SANs":null},"Certificate":%s,"Key":%s}],"HTTPChallenges":{},"TLSChallenges":{}}`,
			registration, private, chain, certKey),
		"3": fmt.Sprintf(`{"empty":{"Account":null,"Certificates":null},"le":{"Account":{"Email":"me@example.com","Registration":%s,"PrivateKey":%s,"KeyType":"4096"},"Certificates":[
			{"domain":{"main":"old.example"},"certificate":"","key":"","Store":"default"},
			{"domain":{"main":"old.example"},"certificate":"%%","key":5,"Store":"default"},
			{"domain":{"main":"old.example"},"certificate":%s,"key":%s,"Store":"default"}]}}`,
			registration, private, chain, certKey),
	}
}

func TestTraefikFilesAreImported(t *testing.T) {
	ca, now := newFakeCA(t), time.Now()
	cert := ca.certificate("other", now.Add(-oneDay), now.Add(80*oneDay), "old.example", "www.old.example")
	for version, text := range traefikFiles(t, "https://ca.example/acct/1", cert) {
		t.Run(version, func(t *testing.T) {
			dir := t.TempDir()
			file := filepath.Join(dir, "acme.json")
			writeFile(t, file, text)
			for _, name := range []string{"le", "renamed"} {
				log, s := newTestScheduler(t, filepath.Join(dir, name))
				r := &Resolver{Name: name, CA: "https://ca.example/dir", TraefikFile: file}
				s.importTraefik(r)
				own := s.record(recordID(r.CA, []string{"old.example", "www.old.example"}))
				account := s.account(accountID(r))
				if own == nil || !own.leaf().Equal(cert.leaf()) || account == nil || account.URL != "https://ca.example/acct/1" {
					t.Fatalf("%s: certificate %v, account %v\n%s", name, own != nil, account, log)
				}
				s.saveImports()
				again, _ := testStore(t, s.dir)
				if len(again.records) != 1 || len(again.accounts) != 1 {
					t.Errorf("%s: %d certificates and %d accounts are saved", name, len(again.records), len(again.accounts))
				}
				// Nothing is ordered on the day of the move, whatever the names of the routers are grouped by.
				s.configure(map[string]*Resolver{name: r}, []Spec{spec(name + ": old.example"), spec(name + ": old.example www.old.example")})
				for _, j := range s.jobs(now) {
					if j.orderAt.Before(now.Add(30 * oneDay)) {
						t.Errorf("%s: %v is ordered at %s", name, j.Names, j.orderAt)
					}
				}
			}
			if readFile(t, file) != text {
				t.Error("the file was changed")
			}
		})
	}
}

func TestUnusableTraefikFiles(t *testing.T) {
	ca, now := newFakeCA(t), time.Now()
	fresh := ca.certificate("other", now.Add(-oneDay), now.Add(80*oneDay), "old.example")
	expired := ca.certificate("other", now.Add(-80*oneDay), now.Add(-oneDay), "old.example")
	tests := []struct{ name, text, log string }{
		{"empty", "", ""},
		{"cut off", traefikFiles(t, "https://ca.example/a", fresh)["3"][:500], "cannot read"},
		{"of a CA for tests", traefikFiles(t, "https://staging.example/a", fresh)["3"], "none of this resolver's CA"},
		{"expired", traefikFiles(t, "https://ca.example/a", expired)["1.7"], ""},
	}
	for _, tt := range tests {
		dir := t.TempDir()
		file := filepath.Join(dir, "acme.json")
		writeFile(t, file, tt.text)
		log, s := newTestScheduler(t, filepath.Join(dir, "own"))
		s.importTraefik(&Resolver{Name: "le", CA: "https://ca.example/dir", TraefikFile: file})
		if len(s.all()) > 0 || (tt.log == "" && log.Len() > 0) || !strings.Contains(log.String(), tt.log) {
			t.Errorf("%s: %d certificates, log %q", tt.name, len(s.all()), log)
		}
	}
}

func TestTraefikFileWithByteOrderMark(t *testing.T) {
	if got, err := parseTraefik([]byte("\ufeff" + `{"a": {}}`)); err != nil || len(got) != 1 {
		t.Errorf("got %v, %v; want one resolver", got, err)
	}
	if _, err := mergeTraefik([]byte("\ufeff"+`{"Certificates": []}`), nil); err != errTraefik1 {
		t.Errorf("got %v, want %v", err, errTraefik1)
	}
}
