// Package certs connects the ACME client to the topology and the cluster.
package certs

import (
	"context"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/server/internal/certindex"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/topology"
)

// Manager connects ACME to the topology and the cluster.
type Manager struct {
	control.Stateless // certificates and accounts are in their storage directory
	loop              *control.Loop
	topology          *topology.Topology
	acme              *acme.Manager
	peers             peers
	stopOrdering      func() // nil unless this process orders certificates
}

// New returns a manager that orders nothing until the control loop runs. dial connects to CAs and DNS servers; if it is
// nil, the system's network and proxy settings apply.
func New(
	loop *control.Loop, t *topology.Topology, n *node.Node,
	dial func(ctx context.Context, network, address string) (net.Conn, error),
) *Manager {
	m := &Manager{loop: loop, topology: t, peers: peers{node: n}}
	network := acme.Network{Dial: dial}
	if dial == nil {
		network = acme.Network{Dial: new(net.Dialer).DialContext, Proxy: http.ProxyFromEnvironment}
	}
	m.acme = acme.New(acme.Options{
		Log: loop.Log, Network: network,
		OnChange: func() { loop.Call(t.RefreshCertificates) }, OnAttemptDone: m.addEvent,
	})
	n.Subscribe(node.Subscriber{Joined: func() { m.acme.Join(&m.peers) }, Update: m.handleUpdate})
	return m
}

// ACME returns the ACME client.
func (m *Manager) ACME() *acme.Manager { return m.acme }

// Reconcile implements control.Reconciler. Only the process that CAs can reach orders and renews certificates. It
// leaves orders in flight to its successor.
func (m *Manager) Reconcile(time.Time) (next time.Time) {
	p := m.loop.Phase()
	switch wanted := p.Serving() && !p.Stopping(); {
	case wanted && m.stopOrdering == nil:
		ctx, stop := context.WithCancel(m.loop.Context())
		m.stopOrdering = stop
		m.loop.Go(func() { m.acme.Run(ctx) })
	case !wanted && m.stopOrdering != nil:
		m.stopOrdering()
		m.stopOrdering = nil
	}
	return next
}

// Pending implements control.Waiter.
func (m *Manager) Pending() []string {
	if self := m.peers.node.Current(); self != nil && !m.loop.Inherited && !m.acme.Synced() {
		return self.WaitingFor("the certificates")
	}
	return nil
}

// addEvent records the outcome of an ACME order.
func (m *Manager) addEvent(names []string, err error) {
	text := "new certificate for " + strings.Join(names, " ")
	if err != nil {
		m.loop.Events.Warning(admin.Event{Kind: "certificate-failed", Text: "no " + text + ": " + err.Error()})
	} else {
		m.loop.Events.Info(admin.Event{Kind: "certificate", Text: text})
	}
}

// States describes the certificates that weir presents to clients, sorted by expiry. ACME certificates that were not
// issued yet come first. It is safe on any goroutine.
func (m *Manager) States() []admin.Certificate {
	index, active := m.topology.TLS().Certificates(), m.topology.View().Plan
	if index == nil || active == nil {
		return nil
	}
	certs := index.All()
	uses := active.CertificateUses(index, certs)
	files := make(map[string]string, len(active.Certificates)) // by the DER of the leaf
	for i, cert := range active.LoadedCertificates() {
		files[string(cert.Leaf.Raw)] = active.Certificates[i].CertFile
	}
	out := make([]admin.Certificate, 0, len(certs))
	for _, cert := range certs {
		c := describe(cert.Leaf)
		c.File, c.Default, c.Routers = files[string(cert.Leaf.Raw)], slices.Contains(index.Fallback, cert), uses[cert]
		out = append(out, c)
	}
	return addACMEStates(out, certs, m.acme.States())
}

func describe(leaf *x509.Certificate) admin.Certificate {
	sum := sha256.Sum256(leaf.Raw)
	return admin.Certificate{
		Names: certindex.Names(leaf), Issuer: leaf.Issuer.String(), Key: keyName(leaf),
		NotBefore: leaf.NotBefore, NotAfter: leaf.NotAfter, Fingerprint: hex.EncodeToString(sum[:]),
	}
}

// Renew starts to renew ACME certificates, and returns them as they were before. It is safe on any goroutine.
func (m *Manager) Renew(ctx context.Context, want admin.RenewCertificates) ([]admin.Certificate, error) {
	states, err := m.acme.Renew(ctx, want.Names)
	if errors.Is(err, acme.ErrUnknownName) {
		return nil, fmt.Errorf("%w: %v", admin.ErrNoSuch, err)
	} else if err != nil {
		return nil, err
	}
	out := make([]admin.Certificate, len(states))
	for i, s := range states {
		if s.Leaf != nil {
			out[i] = describe(s.Leaf)
		}
		out[i].Names, out[i].File, out[i].Routers = s.Names, s.File, []admin.CertificateUse{}
		addACMEState(&out[i], &s)
	}
	return out, nil
}

func addACMEState(c *admin.Certificate, s *acme.State) {
	c.Resolver, c.NextOrder, c.Error, c.FailedAt = s.Resolver, &s.NextOrder, config.HideURLs(s.Error), s.FailedAt
}

// addACMEStates adds ACME's details to out, which describes certs, and prepends the certificates that are missing.
func addACMEStates(out []admin.Certificate, certs []*tls.Certificate, states []acme.State) []admin.Certificate {
	byDER := make(map[string]*admin.Certificate, len(certs))
	for i, cert := range slices.Backward(certs) {
		byDER[string(cert.Leaf.Raw)] = &out[i]
	}
	var missing []admin.Certificate
	for _, s := range states {
		var c *admin.Certificate
		if s.Leaf != nil {
			c = byDER[string(s.Leaf.Raw)]
		}
		if c != nil {
			c.File = s.File
		} else {
			missing = append(missing, admin.Certificate{Names: s.Names, Routers: []admin.CertificateUse{}})
			c = &missing[len(missing)-1]
		}
		addACMEState(c, &s)
	}
	return append(missing, out...)
}

// keyName returns the algorithm and size of the public key.
func keyName(leaf *x509.Certificate) string {
	switch key := leaf.PublicKey.(type) {
	case *rsa.PublicKey:
		return fmt.Sprintf("RSA %d", key.N.BitLen())
	case *ecdsa.PublicKey:
		return "ECDSA " + key.Curve.Params().Name
	}
	return leaf.PublicKeyAlgorithm.String()
}
