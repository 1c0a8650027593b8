package acme

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// releasedState has a directory for each release, with the files that the release wrote.
const releasedState = "../released/testdata"

// releasedKeys decrypts the files in certificates-encrypted. The tests of package cluster check that a node does so, too.
type releasedKeys struct{}

func (releasedKeys) ID() string { return "04d67cb45f55" }

func (releasedKeys) Seal([]byte) ([]byte, error) { return nil, errors.New("the samples are read-only") }

func (releasedKeys) Open(sealed []byte) (text []byte, current bool, err error) {
	clusterKey, err := base64.StdEncoding.DecodeString("LbsC80HAOvQNA9RC0AoGDyaBbG4Zfw8h8Amwb498Ipg=")
	if err != nil {
		return nil, false, err
	}
	key, err := hkdf.Key(sha256.New, clusterKey, nil, "weir stored files", 32)
	if err != nil {
		return nil, false, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, false, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		return nil, false, err
	}
	text, err = aead.Open(nil, nil, sealed, nil)
	return text, true, err
}

// releasedOrders has the values in which the samples differ. The CAs of 50af88c4 and ab1f96c7 suggested no
// renewal window.
var releasedOrders = map[string]struct {
	issued, expires                                      string
	renewalID, nextCheck, renewAt, renewFrom, renewUntil string
	orderURL, settings, failed, failureSaved, failure    string
	accountURL, registered                               string
}{
	"2cc9f569": {
		issued:       "2026-12-26T07:53:11.834137409Z",
		expires:      "2027-03-26T07:53:09Z",
		renewalID:    "vFcdU6fms3ojHoaH3o2HwfWol-Y.EbDFnu5RlOU",
		nextCheck:    "2026-12-26T13:53:11.834127039Z",
		renewAt:      "2027-02-24T14:46:15.226003375Z",
		renewFrom:    "2027-02-23T07:53:09Z",
		renewUntil:   "2027-02-25T07:53:09Z",
		orderURL:     "https://127.0.0.1:14000/my-order/qqpDjUC6nqhXXMRLG8f_KivtByf1ROmVp9dWg39F_O4",
		settings:     "6ffcca60d840c65e",
		failed:       "2026-12-26T07:53:10.317880721Z",
		failureSaved: "2026-12-26T07:53:10.31800836Z",
		failure:      "answer the challenge",
		accountURL:   "https://127.0.0.1:14000/my-account/501edecd94eb6764",
		registered:   "2026-12-26T07:53:10.261870522Z",
	},
	"50af88c4": {
		issued:       "2026-12-29T05:30:12.460035676Z",
		expires:      "2031-12-29T05:30:10Z",
		renewalID:    "9bAdw5wWkKFjfJn1DOFadhGoLEc.CyS5jly2-Ik",
		nextCheck:    "2026-12-29T17:30:12.459982486Z",
		orderURL:     "https://127.0.0.1:14000/my-order/3L-NaQYCbkAUDXKvIwObInpsIayCpP1qPjRejiXJlqU",
		settings:     "1711b64b14bffe36",
		failed:       "2026-12-29T05:30:11.440797169Z",
		failureSaved: "2026-12-29T05:30:11.440879623Z",
		failure:      "respond to the challenge",
		accountURL:   "https://127.0.0.1:14000/my-account/2ad82169e64d0b9a",
		registered:   "2026-12-29T05:30:11.41769557Z",
	},
	"57d7eaf5": {
		issued:       "2026-12-30T22:23:10.017690265Z",
		expires:      "2027-03-30T22:23:08Z",
		renewalID:    "RDSJYZvY7pk78KXZwbvlLaInzcc.ZqzV6FY4O60",
		nextCheck:    "2026-12-31T04:23:10.017677059Z",
		renewAt:      "2027-02-28T02:07:56.399788709Z",
		renewFrom:    "2027-02-27T22:23:08Z",
		renewUntil:   "2027-03-01T22:23:08Z",
		orderURL:     "https://127.0.0.1:14000/my-order/13M6kNlVUUM7JPgLjlH5fwRPZ1byMCKhUUEOod2sZ7w",
		settings:     "4fb8b27a648659e0",
		failed:       "2026-12-30T22:23:08.932488834Z",
		failureSaved: "2026-12-30T22:23:08.932677221Z",
		failure:      "respond to the challenge",
		accountURL:   "https://127.0.0.1:14000/my-account/1ec98145721bee06",
		registered:   "2026-12-30T22:23:08.911508946Z",
	},
	"cc979cd0": {
		issued:       "2027-01-02T18:36:18.01899109Z",
		expires:      "2027-04-02T18:36:16Z",
		renewalID:    "gomgRkJuvlNyps7qkXQV343l_Yw.PNy0HeBmd5Q",
		nextCheck:    "2027-01-03T00:36:18.018983036Z",
		renewAt:      "2027-03-04T06:20:01.560844132Z",
		renewFrom:    "2027-03-02T18:36:16Z",
		renewUntil:   "2027-03-04T18:36:16Z",
		orderURL:     "https://127.0.0.1:14000/my-order/RFlFVEPaFKnJFFMf1Iqd7nb748yScfaS8R-BEaDniEY",
		settings:     "26885fcaf892790c",
		failed:       "2027-01-02T18:36:17.193532147Z",
		failureSaved: "2027-01-02T18:36:17.193734134Z",
		failure:      "respond to the challenge",
		accountURL:   "https://127.0.0.1:14000/my-account/4c4e6730ff98dcce",
		registered:   "2027-01-02T18:36:17.16115046Z",
	},
	"ab1f96c7": {
		issued:       "2027-01-10T11:10:40.085487695Z",
		expires:      "2032-01-10T11:10:38Z",
		renewalID:    "1zcOYBBgCny8Mf8WKTDQfvHVfnI.HBk4U5hufbQ",
		nextCheck:    "2027-01-10T23:10:40.085485491Z",
		orderURL:     "https://127.0.0.1:14000/my-order/0o7MC5VA7Do3CPS9y7NWPMHgFf8SQOmGbIrsMml-Ftw",
		settings:     "89e31430029e82ac",
		failed:       "2027-01-10T11:10:39.045376432Z",
		failureSaved: "2027-01-10T11:10:39.045502418Z",
		failure:      "respond to the challenge",
		accountURL:   "https://127.0.0.1:14000/my-account/b3bf5d33f5cd801",
		registered:   "2027-01-10T11:10:38.9924775Z",
	},
}

func TestReleasedCertificates(t *testing.T) {
	for release := range releasedOrders {
		t.Run(release, func(t *testing.T) { testReleasedCertificates(t, release) })
	}
}

func testReleasedCertificates(t *testing.T, release string) {
	const (
		ca        = "https://127.0.0.1:14000/dir"
		issuedID  = "ff0811218aa6c9057afb70eb87e3a7c5"
		failedID  = "3e2cefb97ec081578f46116bc5f3b362"
		accountID = "46ab26dbd3bc54b9db90a96f59671cb9"
	)
	// pem returns the PEM texts of a file, which are too long to repeat here.
	pem := func(name string) (texts struct {
		Key, Chain string
		Order      struct{ Key string }
	}) {
		data, err := os.ReadFile(filepath.Join(releasedState, release, "certificates", name+".json"))
		if err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(data, &texts); err != nil {
			t.Fatal(err)
		}
		return texts
	}
	at := func(text string) time.Time {
		if text == "" {
			return time.Time{}
		}
		parsed, err := time.Parse(time.RFC3339, text)
		if err != nil {
			t.Fatal(err)
		}
		return parsed
	}
	sample := releasedOrders[release]
	wantRecords := map[string]*Record{
		issuedID: {
			Format: 1, CA: ca, Names: []string{"shop.example.com", "www.example.com"}, Key: pem(issuedID).Key, Chain: pem(issuedID).Chain,
			Renewal: &Renewal{
				ID: sample.renewalID, At: at(sample.renewAt),
				Start: at(sample.renewFrom), End: at(sample.renewUntil), NextCheck: at(sample.nextCheck),
			},
			Issued: 1, Changed: at(sample.issued),
		},
		failedID: {
			Format: 1, CA: ca, Names: []string{"example.org"},
			Order: &Order{
				Key: pem(failedID).Order.Key, KeyType: "EC256", URL: sample.orderURL,
			},
			Error: sample.failure + " for example.org: a new account was made; " +
				"now set this record: _acme-challenge.example.org. CNAME d4f1.auth.example.org.",
			Failures: 1, FailedAt: at(sample.failed), SettingsHash: sample.settings, Changed: at(sample.failureSaved),
		},
	}
	wantAccounts := map[string]*account{accountID: {
		Format: 1, CA: ca, Email: "admin@example.com", Key: pem("account-" + accountID).Key,
		URL: sample.accountURL, Changed: at(sample.registered),
	}}

	for dir, keys := range map[string]Keys{"certificates": nil, "certificates-encrypted": releasedKeys{}} {
		t.Run(dir, func(t *testing.T) {
			s := newStore(filepath.Join(releasedState, release, dir), slog.New(slog.NewTextHandler(t.Output(), nil)))
			s.keys = func() Keys { return keys }
			s.load()
			if diff := cmp.Diff(wantAccounts, s.accounts, cmpopts.IgnoreUnexported(account{})); diff != "" {
				t.Errorf("accounts (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(wantRecords, s.records, cmpopts.IgnoreUnexported(Record{})); diff != "" {
				t.Fatalf("records (-want +got):\n%s", diff)
			}
			if leaf, want := s.records[issuedID].leaf(), at(sample.expires); leaf == nil || !leaf.NotAfter.Equal(want) {
				t.Errorf("the certificate was not parsed, or does not expire at %s", want)
			}
		})
	}
}

// The resolver of this acme.json has changed its CA, so the file has all members that weir adds to Traefik's format.
func TestReleasedTraefikFile(t *testing.T) {
	for release, account := range map[string]string{
		"50af88c4": "33ace5b5044706fb", "57d7eaf5": "5b86782e828c4c43", "cc979cd0": "2503b5276b55ada7",
		"ab1f96c7": "60f9486f81af1aba",
	} {
		t.Run(release, func(t *testing.T) { testReleasedTraefikFile(t, release, account) })
	}
}

func testReleasedTraefikFile(t *testing.T, release, account string) {
	dir := filepath.Join(releasedState, release)
	data := []byte(readFile(t, filepath.Join(dir, "acme.json")))
	s := newStore(filepath.Join(dir, "acme"), slog.New(slog.NewTextHandler(t.Output(), nil)))
	s.keys = func() Keys { return nil }
	if got, _ := s.recoveryCopy(); !bytes.Equal(bytes.TrimSpace(got), data) {
		t.Errorf("got the recovery copy %q, want the content of acme.json", got)
	}
	sections, err := parseTraefik(data)
	if err != nil {
		t.Fatal(err)
	}

	type certificate struct {
		Names    []string
		OnDemand bool
	}
	type content struct {
		Account      string
		Certificates []certificate
	}
	shop := certificate{Names: []string{"shop.example.com", "www.example.com"}}
	blog := certificate{Names: []string{"blog.example.com"}, OnDemand: true}
	for ca, want := range map[string]content{
		"https://127.0.0.1:14000/dir": {"", []certificate{shop, blog}},
		"https://127.0.0.1:14001/dir": {"https://127.0.0.1:14001/my-account/" + account, []certificate{shop}},
	} {
		var got content
		r := &Resolver{Name: "le", CA: ca}
		for _, section := range selectTraefikResolvers(sections, r) {
			a, err := section.Account.account(r)
			if err != nil {
				t.Fatal(err)
			}
			if a != nil {
				got.Account = a.URL
			}
			for _, text := range section.Certificates {
				record, err := parseTraefikCertificate(text, ca) // also checks the private key
				if err != nil {
					t.Fatal(err)
				}
				got.Certificates = append(got.Certificates, certificate{record.Names, record.OnDemand})
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("content for %s (-want +got):\n%s", ca, diff)
		}
	}
}
