package acme

import (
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

// releasedState holds files as release 2cc9f569 wrote them.
const releasedState = "../released/testdata/2cc9f569"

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

func TestReleasedCertificates(t *testing.T) {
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
		data, err := os.ReadFile(filepath.Join(releasedState, "certificates", name+".json"))
		if err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(data, &texts); err != nil {
			t.Fatal(err)
		}
		return texts
	}
	at := func(text string) time.Time {
		parsed, err := time.Parse(time.RFC3339, text)
		if err != nil {
			t.Fatal(err)
		}
		return parsed
	}
	wantRecords := map[string]*Record{
		issuedID: {
			Format: 1, CA: ca, Names: []string{"shop.example.com", "www.example.com"}, Key: pem(issuedID).Key, Chain: pem(issuedID).Chain,
			Renewal: &Renewal{
				ID: "vFcdU6fms3ojHoaH3o2HwfWol-Y.EbDFnu5RlOU", At: at("2027-02-24T14:46:15.226003375Z"),
				Start: at("2027-02-23T07:53:09Z"), End: at("2027-02-25T07:53:09Z"), NextCheck: at("2026-12-26T13:53:11.834127039Z"),
			},
			Issued: 1, Changed: at("2026-12-26T07:53:11.834137409Z"),
		},
		failedID: {
			Format: 1, CA: ca, Names: []string{"example.org"},
			Order: &Order{
				Key: pem(failedID).Order.Key, KeyType: "EC256", URL: "https://127.0.0.1:14000/my-order/qqpDjUC6nqhXXMRLG8f_KivtByf1ROmVp9dWg39F_O4",
			},
			Error: "answer the challenge for example.org: a new account was made; " +
				"now set this record: _acme-challenge.example.org. CNAME d4f1.auth.example.org.",
			Failures: 1, FailedAt: at("2026-12-26T07:53:10.317880721Z"), SettingsHash: "6ffcca60d840c65e", Changed: at("2026-12-26T07:53:10.31800836Z"),
		},
	}
	wantAccounts := map[string]*account{accountID: {
		Format: 1, CA: ca, Email: "admin@example.com", Key: pem("account-" + accountID).Key,
		URL: "https://127.0.0.1:14000/my-account/501edecd94eb6764", Changed: at("2026-12-26T07:53:10.261870522Z"),
	}}

	for dir, keys := range map[string]Keys{"certificates": nil, "certificates-encrypted": releasedKeys{}} {
		t.Run(dir, func(t *testing.T) {
			s := newStore(filepath.Join(releasedState, dir), slog.New(slog.NewTextHandler(t.Output(), nil)))
			s.keys = func() Keys { return keys }
			s.load()
			if diff := cmp.Diff(wantAccounts, s.accounts, cmpopts.IgnoreUnexported(account{})); diff != "" {
				t.Errorf("accounts (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(wantRecords, s.records, cmpopts.IgnoreUnexported(Record{})); diff != "" {
				t.Fatalf("records (-want +got):\n%s", diff)
			}
			if leaf, want := s.records[issuedID].leaf(), at("2027-03-26T07:53:09Z"); leaf == nil || !leaf.NotAfter.Equal(want) {
				t.Errorf("the certificate was not parsed, or does not expire at %s", want)
			}
		})
	}
}
