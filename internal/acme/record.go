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

// recordFormat is the version of the stored files. Files of later versions are not used or overwritten.
const recordFormat = 1

// Record is a stored certificate with the state of its next order. It is immutable.
type Record struct {
	Format int      `json:"format"`
	CA     string   `json:"ca"`    // URL of the ACME directory
	Names  []string `json:"names"` // lowercase and sorted

	Key     string   `json:"key,omitempty"`   // PEM
	Chain   string   `json:"chain,omitempty"` // PEM, leaf first
	Renewal *Renewal `json:"renewal,omitempty"`
	Order   *Order   `json:"order,omitempty"` // nil unless an order has been started

	Failures     int       `json:"failures,omitempty"` // failed attempts since the last success
	FailedAt     time.Time `json:"tried,omitzero"`     // time of the last failure
	RetryAt      time.Time `json:"retryAt,omitzero"`   // the CA's Retry-After
	Error        string    `json:"error,omitempty"`    // cause of the last failure
	FailedNames  []string  `json:"refused,omitempty"`  // names that the CA rejected while accepting the others
	SettingsHash string    `json:"settings,omitempty"` // the resolver's settings at the last failure

	OnDemand bool `json:"onDemand,omitempty"` // whether a client requested the name

	Issued  int       `json:"issued,omitempty"` // number of certificates issued so far
	Changed time.Time `json:"changed,omitzero"`

	unknown  unknownFields
	pair     *tls.Certificate // parsed from Chain and Key; nil if not issued yet
	imported bool             // imported from Traefik and not saved yet
}

// Order is the saved state of an ACME order.
type Order struct {
	Key      string `json:"key"` // PEM; saved before the order is placed
	KeyType  string `json:"keyType"`
	Replaces string `json:"replaces,omitempty"` // ARI ID of the certificate to replace (RFC 9773, section 5)
	URL      string `json:"url,omitempty"`
}

// Renewal is the CA's ACME renewal information (ARI, RFC 9773) for a certificate.
type Renewal struct {
	ID        string    `json:"id"`             // ARI ID of the certificate
	At        time.Time `json:"at,omitzero"`    // random time in the window; zero if the CA suggests none
	Start     time.Time `json:"start,omitzero"` // Start and End are the suggested window
	End       time.Time `json:"end,omitzero"`
	NextCheck time.Time `json:"ask"`
}

// recordID identifies a record and names its file. It includes the CA, so that a staging certificate is never mistaken
// for a production one.
func recordID(ca string, names []string) string {
	sum := sha256.Sum256([]byte(ca + "\n" + strings.Join(names, "\n")))
	return hex.EncodeToString(sum[:16])
}

func (r *Record) id() string { return recordID(r.CA, r.Names) }

// with returns a modified copy.
func (r *Record) with(change func(*Record)) *Record {
	c := *r
	change(&c)
	return &c
}

// leaf returns the certificate, or nil if it is not issued yet.
func (r *Record) leaf() *x509.Certificate {
	if r.pair == nil {
		return nil
	}
	return r.pair.Leaf
}

// newerThan reports whether r has a newer certificate than other, which may be nil or have no certificate.
func (r *Record) newerThan(other *Record) bool {
	return other == nil || other.leaf() == nil || r.leaf().NotBefore.After(other.leaf().NotBefore)
}

// check validates a record and sets its parsed key pair.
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

// certificateNames returns the normalized DNS names and IP addresses of a certificate.
func certificateNames(leaf *x509.Certificate) []string {
	names := slices.Clone(leaf.DNSNames)
	for _, ip := range leaf.IPAddresses {
		if addr, ok := netip.AddrFromSlice(ip); ok {
			names = append(names, addr.Unmap().String())
		}
	}
	return normalizeNames(names)
}

// normalizeNames returns the names in lowercase, sorted and without duplicates.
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

// wildcardOf returns the wildcard name that covers a name, or "" if no wildcard can.
func wildcardOf(name string) string {
	_, parent, ok := strings.Cut(name, ".")
	if !ok || strings.HasPrefix(name, "*.") || isAddress(name) {
		return ""
	}
	return "*." + parent
}

// isAddress reports whether a name, which must not be empty, is an IP address.
func isAddress(name string) bool {
	if name[len(name)-1] > '9' && !strings.Contains(name, ":") {
		return false // the error of ParseAddr would allocate
	}
	_, err := netip.ParseAddr(name)
	return err == nil
}
