package acme

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// spec writes a certificate as "RESOLVER: NAME NAME".
func spec(text string) Spec {
	resolver, names, _ := strings.Cut(text, ": ")
	return NewSpec(resolver, strings.Fields(names))
}

func TestConsolidate(t *testing.T) {
	tests := []struct{ name, wanted, want string }{
		{"the same names in several routers", "le: b.example a.example; le: A.example. b.example", "le: a.example b.example"},
		{"a part of another one", "le: a.example; le: b.example a.example; le: c.example", "le: a.example b.example; le: c.example"},
		{"sets that only overlap", "le: a.example b.example; le: b.example c.example", "le: a.example b.example; le: b.example c.example"},
		{"beside a wildcard", "le: www.example.com; dns: example.com *.example.com; le: a.b.example.com", "dns: *.example.com example.com; le: a.b.example.com"},
		{"under a wildcard of the same list", "dns: *.example.com www.example.com", "dns: *.example.com"},
		{"by another resolver", "le: a.example; other: a.example", "le: a.example; other: a.example"},
		{"configured as a file", "le: file.example a.example; le: file.example", "le: a.example"},
		{"an address", "le: 192.0.2.1; dns: *.0.2.1", "dns: *.0.2.1; le: 192.0.2.1"},
	}
	for _, tt := range tests {
		var wanted []*Spec
		for part := range strings.SplitSeq(tt.wanted, "; ") {
			wanted = append(wanted, new(spec(part)))
		}
		var got []string
		for _, w := range new(Consolidation).Update(wanted, func(name string) bool { return name == "file.example" }, true).Specs {
			got = append(got, w.Resolver+": "+strings.Join(w.Names, " "))
		}
		if diff := cmp.Diff(tt.want, strings.Join(got, "; ")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

// Certificates for other sets of names put off an order until the first of them is to be renewed.
func TestCoverage(t *testing.T) {
	ca, now := newFakeCA(t), time.Now()
	records := make(map[string]*Record)
	for _, r := range []*Record{
		ca.certificate("ca", now.Add(-30*oneDay), now.Add(60*oneDay), "a.example"),
		ca.certificate("ca", now.Add(-10*oneDay), now.Add(80*oneDay), "*.example", "b.test"),
		ca.certificate("ca", now.Add(-100*oneDay), now.Add(-oneDay), "old.test"),
		ca.certificate("staging", now.Add(-oneDay), now.Add(89*oneDay), "c.test"),
	} {
		records[r.id()] = r
	}
	tests := []struct {
		ca, names string
		want      time.Duration // from now; 0 = at once
	}{
		{"ca", "a.example", 50 * oneDay}, // the wildcard is newer
		{"ca", "a.example b.test", 50 * oneDay},
		{"ca", "a.b.example", 0},
		{"ca", "old.test", 0},
		{"ca", "c.test", 0},
		{"ca", "b.test c.test", 0},
		{"", "b.test c.test", 50 * oneDay},
	}
	for _, tt := range tests {
		at := recordIndex{indexByName(records)}.coveredUntil(tt.ca, strings.Fields(tt.names), now)
		if (tt.want == 0 && !at.IsZero()) || (tt.want > 0 && at.Sub(now).Round(time.Minute) != tt.want) {
			t.Errorf("%s of %q: %s", tt.names, tt.ca, at.Sub(now))
		}
	}
}

// Records store the hash. If it changed with an upgrade, failed orders would be retried at once.
func TestSettingsHashIsStable(t *testing.T) {
	const encoded = `{"Name":"le","CA":"","Storage":"","Traefik":"","Email":"","EAB":{"KeyID":"","HMAC":""},` +
		`"KeyType":"","Profile":"","PreferredChain":"","Roots":null,"SystemRoots":false,"ServerName":"",` +
		`"Timeout":0,"HeadTimeout":0,"HTTP":{"Delay":0},"TLSALPN":null,` +
		`"DNS":{"Provider":"","Resolvers":null,"Delay":0,"Unchecked":false,"SkipAuthoritative":false},` +
		`"OnDemand":{"Names":null,"URL":""}}`
	sum := sha256.Sum256([]byte(encoded))
	r := &Resolver{Name: "le", HTTP: new(Challenge), DNS: new(DNSChallenge), OnDemand: new(OnDemand)}
	if got, want := r.settingsHash(), hex.EncodeToString(sum[:8]); got != want {
		t.Errorf("hash %s, want %s: give a renamed field its old name in a JSON tag", got, want)
	}

	// These hashes are from records that release 0.6.0 has stored.
	const ca = "https://127.0.0.1:14000/dir"
	for want, r := range map[string]*Resolver{
		"6ef9152ac50f5bb1": {
			Name: "minimal", CA: ca, Storage: "/run/weir/minimal", KeyType: "EC256",
			Timeout: 2 * time.Minute, HeaderTimeout: 30 * time.Second, TLSALPN: new(Challenge),
		},
		"ed852cc859db2007": {
			Name: "full", CA: ca, Storage: "/run/weir/acme", TraefikFile: "/run/weir/acme.json",
			Email: "admin@example.com", EAB: EAB{KeyID: "id", HMAC: "c2VjcmV0"},
			KeyType: "EC384", Profile: "shortlived", PreferredChain: "Root",
			SystemRoots: true, ServerName: "ca.example.com", Timeout: 20 * time.Second, HeaderTimeout: 10 * time.Second,
			HTTP: &Challenge{Delay: time.Second}, TLSALPN: &Challenge{Delay: 2 * time.Second},
			DNS: &DNSChallenge{
				Provider: "acme-dns", Resolvers: []string{"10.0.0.53:53"}, Delay: 3 * time.Second,
				SkipChecks: true, SkipAuthoritative: true,
			},
			OnDemand: &OnDemand{Names: []string{"*.example.com"}, URL: "http://127.0.0.1:9000/allowed"},
		},
	} {
		if got := r.settingsHash(); got != want {
			t.Errorf("resolver %s: hash %s, want %s: an upgrade would retry failed orders at once, and could exceed "+
				"the CA's rate limits; keep the JSON names and the order of the fields, and tag new ones omitzero",
				r.Name, got, want)
		}
	}
}
