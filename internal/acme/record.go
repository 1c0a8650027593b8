package acme

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// recordFormat is the version of the files. Later ones are left alone.
const recordFormat = 1

// Record is a certificate and all that is known about it, as it is stored. It is immutable: a change makes a new one.
type Record struct {
	Format int      `json:"format"`
	CA     string   `json:"ca"`    // URL of its directory
	Names  []string `json:"names"` // in lower case, sorted

	Key     string   `json:"key,omitempty"`   // PEM
	Chain   string   `json:"chain,omitempty"` // PEM, the certificate first
	Renewal *Renewal `json:"renewal,omitempty"`
	Order   *Order   `json:"order,omitempty"` // of the next certificate; nil = none has begun

	Failures     int       `json:"failures,omitempty"` // since the last success
	FailedAt     time.Time `json:"tried,omitzero"`     // the last failure
	RetryAt      time.Time `json:"retryAt,omitzero"`   // the CA wants no order before
	Error        string    `json:"error,omitempty"`    // of the last failure
	FailedNames  []string  `json:"refused,omitempty"`  // names that the CA has last refused although it accepted others
	SettingsHash string    `json:"settings,omitempty"` // hash of the resolver's settings then

	OnDemand bool `json:"onDemand,omitempty"` // a client has asked for the name

	Issued  int       `json:"issued,omitempty"` // how many certificates there have been
	Changed time.Time `json:"changed,omitzero"`

	unknown  unknownFields
	pair     *tls.Certificate // Chain and Key; nil = none yet
	imported bool             // from another program's file, and not saved yet
}

// Order is an order at the CA.
type Order struct {
	Key      string `json:"key"` // PEM; made and saved before anything else
	KeyType  string `json:"keyType"`
	Replaces string `json:"replaces,omitempty"` // ID of the certificate that this one follows (RFC 9773, section 5)
	URL      string `json:"url,omitempty"`
}

// Renewal is what the CA says about when to renew a certificate (RFC 9773).
type Renewal struct {
	ID        string    `json:"id"`             // of the certificate
	At        time.Time `json:"at,omitzero"`    // chosen at random in the window; zero = the CA does not say
	Start     time.Time `json:"start,omitzero"` // of the window
	End       time.Time `json:"end,omitzero"`
	NextCheck time.Time `json:"ask"` // when to ask again
}

// recordID returns the identity of a certificate, which names its file. The CA is part of it: a certificate of a CA for tests does not
// do for another one.
func recordID(ca string, names []string) string {
	sum := sha256.Sum256([]byte(ca + "\n" + strings.Join(names, "\n")))
	return hex.EncodeToString(sum[:16])
}

func (r *Record) id() string { return recordID(r.CA, r.Names) }

// with returns a changed copy.
func (r *Record) with(change func(*Record)) *Record {
	c := *r
	change(&c)
	return &c
}

// leaf returns the certificate, nil if there is none yet.
func (r *Record) leaf() *x509.Certificate {
	if r.pair == nil {
		return nil
	}
	return r.pair.Leaf
}

// newerThan reports whether a record has a later certificate than another one, which may be nil or have none.
func (r *Record) newerThan(other *Record) bool {
	return other == nil || other.leaf() == nil || r.leaf().NotBefore.After(other.leaf().NotBefore)
}

// check parses the certificate and checks that the key fits it.
func (r *Record) check() error {
	if r.Format != recordFormat {
		return fmt.Errorf("its format is %d, not %d", r.Format, recordFormat)
	}
	if r.CA == "" || len(r.Names) == 0 {
		return fmt.Errorf("it has no CA or no names")
	}
	if r.Chain == "" {
		return nil
	}
	pair, err := tls.X509KeyPair([]byte(r.Chain), []byte(r.Key))
	if err != nil {
		return fmt.Errorf("the certificate cannot be used: %s", strings.TrimPrefix(err.Error(), "tls: "))
	}
	if pair.Leaf == nil {
		if pair.Leaf, err = x509.ParseCertificate(pair.Certificate[0]); err != nil {
			return err
		}
	}
	r.pair = &pair
	return nil
}

// certificateNames returns the names of a certificate as records have them.
func certificateNames(leaf *x509.Certificate) []string {
	names := slices.Clone(leaf.DNSNames)
	for _, ip := range leaf.IPAddresses {
		if addr, ok := netip.AddrFromSlice(ip); ok {
			names = append(names, addr.Unmap().String())
		}
	}
	return normalizeNames(names)
}

// normalizeNames returns names in lower case, sorted and without duplicates.
func normalizeNames(names []string) []string {
	all := make([]string, len(names))
	for i, name := range names {
		all[i] = strings.ToLower(strings.TrimSuffix(name, "."))
		if addr, err := netip.ParseAddr(name); err == nil {
			all[i] = addr.Unmap().String()
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// wildcardOf returns the wildcard that covers a name, "" if none can.
func wildcardOf(name string) string {
	_, parent, ok := strings.Cut(name, ".")
	if _, err := netip.ParseAddr(name); !ok || err == nil || strings.HasPrefix(name, "*.") {
		return ""
	}
	return "*." + parent
}
