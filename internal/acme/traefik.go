package acme

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/file/textfile"
)

// traefikResolver is one resolver's section in Traefik's acme.json.
type traefikResolver struct {
	Name         string `json:"-"` // empty for Traefik 1, which has only one resolver
	Account      *traefikAccount
	Certificates []json.RawMessage // parsed one by one, so that a corrupt certificate does not affect the others

	CA       string                     `json:"weirCA"`       // see caMember
	OtherCAs map[string]traefikResolver `json:"weirOtherCAs"` // see otherCAsMember
}

type traefikAccount struct {
	Registration *struct {
		URI string `json:"uri"`
	}
	PrivateKey []byte // DER
}

type traefikCertificate struct {
	Certificate, Key []byte // PEM
	OnDemand         bool   `json:"weirOnDemand,omitempty"`
}

// traefik15 is the file format of Traefik 1.5 and earlier.
type traefik15 struct {
	traefikAccount
	DomainsCertificate struct {
		Certs []struct {
			Certificate struct{ Certificate, PrivateKey []byte }
		}
	}
}

// parseTraefik parses the acme.json of any Traefik version. The file may be empty.
func parseTraefik(data []byte) ([]traefikResolver, error) {
	data = textfile.Decode(data)
	if len(bytes.TrimSpace(data)) == 0 {
		return nil, nil
	}
	var top jsonObject
	if err := json.Unmarshal(data, &top); err != nil {
		return nil, err
	}
	switch {
	case top[top.key("DomainsCertificate")] != nil:
		return parseTraefik15(data)
	case isTraefik1(top):
		var only traefikResolver
		err := json.Unmarshal(data, &only)
		return []traefikResolver{only}, err
	}
	var all []traefikResolver
	for _, name := range slices.Sorted(maps.Keys(top)) {
		r := traefikResolver{Name: name}
		if err := json.Unmarshal(top[name], &r); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		all = append(all, r)
		for _, other := range r.OtherCAs {
			other.Name = name
			all = append(all, other)
		}
	}
	return all, nil
}

// isTraefik1 reports whether a file has no sections by resolver. A resolver may be named "certificates", but then its
// section is an object.
func isTraefik1(top jsonObject) bool {
	certificates := top[top.key("Certificates")]
	return top[top.key("DomainsCertificate")] != nil || (certificates != nil && certificates[0] != '{')
}

func parseTraefik15(data []byte) ([]traefikResolver, error) {
	var f traefik15
	if err := json.Unmarshal(data, &f); err != nil {
		return nil, err
	}
	only := traefikResolver{Account: &f.traefikAccount}
	for _, c := range f.DomainsCertificate.Certs {
		text, err := json.Marshal(traefikCertificate{c.Certificate.Certificate, c.Certificate.PrivateKey, false})
		if err != nil {
			return nil, err
		}
		only.Certificates = append(only.Certificates, text)
	}
	return []traefikResolver{only}, nil
}

// host returns the host of the section's CA, or "" if it is unknown.
func (t *traefikResolver) host() string {
	if t.CA != "" || t.Account == nil || t.Account.Registration == nil {
		return hostOf(t.CA)
	}
	return hostOf(t.Account.Registration.URI)
}

// hostOf returns the host and port of a URL, or "" if the URL is invalid.
func hostOf(rawURL string) string {
	u, err := url.Parse(rawURL)
	if err != nil {
		return ""
	}
	return u.Host
}

// selectTraefikResolvers returns the sections to import for r: the one with its name, or else all that use its CA.
func selectTraefikResolvers(all []traefikResolver, r *Resolver) (selected []traefikResolver) {
	named := slices.ContainsFunc(all, func(t traefikResolver) bool { return t.Name == r.Name })
	for _, t := range all {
		if host := t.host(); (t.Name == r.Name || !named) && (host == hostOf(r.CA) || (host == "" && named)) {
			selected = append(selected, t)
		}
	}
	return selected
}

func parseTraefikCertificate(text []byte, ca string) (*Record, error) {
	var c traefikCertificate
	if err := json.Unmarshal(text, &c); err != nil {
		return nil, err
	}
	leaves := parseCertificates(c.Certificate)
	if len(leaves) == 0 {
		return nil, errors.New("it has no certificate")
	}
	r := &Record{Format: recordFormat, CA: ca, Key: string(c.Key), Chain: string(c.Certificate), imported: true}
	r.Names, r.Changed, r.OnDemand = certificateNames(leaves[0]), leaves[0].NotBefore, c.OnDemand
	return r, r.check()
}

// account converts the account to weir's format. It returns nil if there is no registered account.
func (a *traefikAccount) account(r *Resolver) (*account, error) {
	if a == nil || a.Registration == nil || len(a.PrivateKey) == 0 {
		return nil, nil
	}
	key, err := parseKey(a.PrivateKey)
	if err != nil {
		return nil, err
	}
	acct := &account{Format: recordFormat, CA: r.CA, Email: r.Email, KeyID: r.EAB.KeyID, imported: true}
	acct.URL = a.Registration.URI
	acct.Key, err = encodeKey(key)
	return acct, err
}

// importTraefik imports a resolver's certificates and account from Traefik's file, once.
func (s *scheduler) importTraefik(r *Resolver) {
	key := r.Name + "\n" + r.TraefikFile
	s.mu.Lock()
	done := s.imported[key]
	s.imported[key] = true
	s.mu.Unlock()
	if r.TraefikFile == "" || done {
		return
	}
	log := s.log.With("file", r.TraefikFile, "resolver", r.Name)
	data, err := os.ReadFile(r.TraefikFile)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	all, parseErr := parseTraefik(data)
	if parseErr != nil {
		if recovered, ok := s.recoveryCopy(); ok { // exportTraefik repairs the file
			all, parseErr = parseTraefik(recovered)
		}
	}
	if err := errors.Join(err, parseErr); err != nil {
		log.Error("cannot read the file of Traefik's certificates; they are ordered again", "error", err)
		return
	}
	selected := selectTraefikResolvers(all, r)
	if len(all) > 0 && len(selected) == 0 {
		log.Warn("the file of Traefik's certificates has none of this resolver's CA", "ca", r.CA)
	}
	count := 0
	for _, t := range selected {
		for i, text := range t.Certificates {
			record, err := parseTraefikCertificate(text, r.CA)
			if err != nil {
				log.Warn("cannot take over a certificate of Traefik's", "number", i+1, "error", err)
			} else if s.importRecord(record) {
				count++
			}
		}
		a, err := t.Account.account(r)
		if err != nil {
			log.Warn("cannot take over the account of Traefik's; weir makes its own", "error", err)
		} else if a != nil {
			s.importAccount(a)
		}
	}
	if count > 0 {
		log.Info("took over certificates of Traefik's", "certificates", count)
		s.wake.signal()
	}
}

// importRecord adds a certificate, to be saved later, unless it has expired or a newer one exists.
func (s *store) importRecord(r *Record) bool {
	s.writeMu.Lock() // otherwise a concurrent save could replace the import in memory
	defer s.writeMu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.records[r.id()]
	if !time.Now().Before(r.leaf().NotAfter) || !r.newerThan(old) {
		return false
	}
	if old != nil {
		r.Issued = old.Issued + 1 // otherwise the other nodes would consider their older certificate the newer one
	}
	s.setRecord(r.id(), r)
	return true
}

// importAccount adds an account, to be saved later, unless one exists.
func (s *store) importAccount(a *account) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.accounts[a.id()] == nil {
		s.accounts[a.id()] = a
	}
}
