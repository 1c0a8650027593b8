// Package tlsstore holds the certificates, TLS settings and session ticket keys of all entrypoints.
package tlsstore

import (
	"crypto/tls"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/selfsigned"
	"github.com/weirlb/weir/server/internal/certindex"
	"github.com/weirlb/weir/server/internal/plan"
)

// Store is the TLS state of a process. Only the control goroutine may use it, unless a method says otherwise.
type Store struct {
	active         func() *plan.Plan
	acme           *acme.Manager
	certificates   atomic.Pointer[plan.CertificateIndex] // read by event loops
	configured     []*tls.Certificate                    // from files; the first is the default
	selfSigned     *tls.Certificate                      // created when first needed
	expiries       func() []admin.CertificateExpiry      // of the configured and the ACME certificates
	tlsConfigs     map[string]*tls.Config
	ticketKeys     []TicketKey // this node's keys, newest first; never empty
	peerTicketKeys []TicketKey // the other nodes' keys, newest first
}

// New returns a store without certificates. active returns the active plan.
func New(active func() *plan.Plan) *Store {
	s := &Store{active: active, tlsConfigs: make(map[string]*tls.Config), expiries: plan.CertificateExpiries(active())}
	s.certificates.Store(plan.NewCertificateIndex(nil))
	s.RotateTicketKeys(time.Now())
	return s
}

// SetACME sets the source of automatic certificates. Call it before SetCertificates.
func (s *Store) SetACME(m *acme.Manager) { s.acme = m }

// Configs returns the TLS settings by their keys in the plan. The caller must not modify the map.
func (s *Store) Configs() map[string]*tls.Config { return s.tlsConfigs }

// MakeConfig creates or replaces TLS settings.
func (s *Store) MakeConfig(name string, p plan.TLS) (undo func()) {
	config := plan.NewTLSConfig(p, &s.certificates)
	setTicketKeys(config, name, p, s.allTicketKeys())
	old, existed := s.tlsConfigs[name]
	s.tlsConfigs[name] = config
	if existed {
		return func() { s.tlsConfigs[name] = old }
	}
	return func() { s.DropConfig(name) }
}

// DropConfig removes TLS settings.
func (s *Store) DropConfig(name string) { delete(s.tlsConfigs, name) }

// Refresh adds the certificates that ACME has obtained since SetCertificates, and returns the previous index.
func (s *Store) Refresh() (old *plan.CertificateIndex) {
	old = s.certificates.Swap(s.buildIndex(s.active()))
	s.UpdateExpiries()
	return old
}

// Expiries returns a function that lists the expiry dates. That function is safe on any goroutine.
func (s *Store) Expiries() func() []admin.CertificateExpiry { return s.expiries }

// SetCertificates replaces all certificates. A self-signed certificate comes first if it is the configured default,
// or if a router terminates TLS and no certificate is configured.
func (s *Store) SetCertificates(to *plan.Plan, now time.Time) (old *plan.CertificateIndex, undo func(), err error) {
	certs := to.LoadedCertificates()
	if (len(certs) == 0 || to.SelfSigned) && to.TerminatesTLS() {
		if s.selfSigned == nil {
			if s.selfSigned, err = selfsigned.New(now); err != nil {
				return nil, nil, err
			}
		}
		certs = slices.Insert(certs, 0, s.selfSigned)
	}
	before := s.configured
	s.configured = certs
	s.acme.Load(to.ACME)
	old = s.certificates.Swap(s.buildIndex(to))
	undo = func() {
		s.configured = before
		s.certificates.Store(old)
	}

	return old, undo, nil
}

// buildIndex indexes the configured certificates and the ACME certificates. An ACME certificate is the default only if
// the configuration says so, because a client that sends no server name must not learn one.
func (s *Store) buildIndex(p *plan.Plan) *plan.CertificateIndex {
	certs := slices.Concat(s.configured, s.acme.Certificates(p.ACME))
	all := &plan.CertificateIndex{Index: s.certificates.Load().Update(certs)}
	if own := all.ForName(p.ACME.DefaultName, true); p.ACME.DefaultName != "" && len(own) > 0 {
		all.Fallback = own
	}
	if slices.ContainsFunc(p.ACME.Resolvers, func(r acme.Resolver) bool { return r.OnDemand != nil }) {
		all.OnUnknownName = s.acme.RequestOnDemand
	}
	return all
}

// UpdateExpiries discards the expiry dates. The next reader collects them, because that visits every certificate.
func (s *Store) UpdateExpiries() {
	configured, manager := plan.CertificateExpiries(s.active()), s.acme
	s.expiries = sync.OnceValue(func() []admin.CertificateExpiry {
		all := configured()
		for _, s := range manager.States() {
			if s.Leaf != nil {
				names := strings.Join(certindex.Names(s.Leaf), " ")
				all = append(all, admin.CertificateExpiry{File: s.File, Name: names, At: s.Leaf.NotAfter})
			}
		}
		return all
	})
}

// Certificates returns the certificates that are being served. It is safe on any goroutine.
func (s *Store) Certificates() *plan.CertificateIndex { return s.certificates.Load() }
