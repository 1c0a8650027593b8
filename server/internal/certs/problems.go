package certs

import (
	"crypto/x509"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/certindex"
	"github.com/weirlb/weir/server/internal/problem"
)

// Diagnose implements problem.Source.
func (m *Manager) Diagnose(l *problem.List) {
	for _, cert := range m.topology.TLS().Certificates().All() {
		diagnoseExpiry(l, cert.Leaf, time.Now())
	}
	for _, s := range m.acme.States() {
		var c admin.Certificate
		addACMEState(&c, &s)
		if c.Error != "" {
			l.Add(problem.CertificateFailed, objectOf(s.Names), c.Error)
		} else if s.Leaf == nil {
			l.Add(problem.CertificatePending, objectOf(s.Names), "not issued yet")
		}
	}
}

func diagnoseExpiry(l *problem.List, leaf *x509.Certificate, now time.Time) {
	kind, left := problem.CertificateExpiring, leaf.NotAfter.Sub(now)
	if left <= 0 {
		kind = problem.CertificateExpired
	}
	if left < min(leaf.NotAfter.Sub(leaf.NotBefore)/4, 30*24*time.Hour) { // automatic renewal begins earlier
		l.Add(kind, objectOf(certindex.Names(leaf)), "valid until "+leaf.NotAfter.UTC().Format(time.RFC3339))
	}
}

func objectOf(names []string) string { return "certificate " + strings.Join(names, " ") }
