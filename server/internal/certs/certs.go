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
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

// Manager connects ACME to the topology and the cluster.
type Manager struct {
	control.Stateless // certificates and accounts are in their storage directory
	loop              *control.Loop
	topology          *topology.Topology
	acme              *acme.Manager
	sharing           certificatePeers
	endOrdering       func() // nil unless this process orders certificates
}

// New returns a manager that orders nothing until the control loop runs. dial reaches CAs and DNS servers; if
// it is nil, the system's network and proxy settings apply.
func New(loop *control.Loop, t *topology.Topology, n *node.Node, dial func(ctx context.Context, network, address string) (net.Conn, error)) *Manager {
	m := &Manager{loop: loop, topology: t, sharing: certificatePeers{node: n}}
	network := acme.Network{Dial: dial}
	if dial == nil {
		network = acme.Network{Dial: new(net.Dialer).DialContext, Proxy: http.ProxyFromEnvironment}
	}
	m.acme = acme.New(acme.Options{
		Log: loop.Log, Network: network, Env: os.Getenv,
		OnChange:      func() { loop.Call(t.TLS().Refresh) },
		OnAttemptDone: m.orderEnded,
	})
	n.Subscribe(node.Subscriber{Joined: func() { m.acme.Join(&m.sharing) }, Update: m.receiveCertificates})
	return m
}

// ACME returns the ACME client.
func (m *Manager) ACME() *acme.Manager { return m.acme }

// Reconcile implements control.Reconciler. Only the process that CAs can reach orders and renews certificates; orders in
// flight are left to its successor.
func (m *Manager) Reconcile(time.Time) (next time.Time) {
	p := m.loop.Phase()
	switch wanted := p.Serves() && !p.Stopping(); {
	case wanted && m.endOrdering == nil:
		ctx, stop := context.WithCancel(m.loop.Context())
		m.endOrdering = stop
		m.loop.Go(func() { m.acme.Run(ctx) })
	case !wanted && m.endOrdering != nil:
		m.endOrdering()
		m.endOrdering = nil
	}
	return next
}

// Pending implements control.Waiter.
func (m *Manager) Pending() []string {
	if node := m.sharing.node.Current(); node != nil && !m.loop.Inherited && !m.acme.Synced() {
		return node.WaitingFor("the certificates")
	}
	return nil
}

// orderEnded records how an order for a certificate has ended.
func (m *Manager) orderEnded(names []string, err error) {
	if err != nil {
		m.loop.Events.Warning(admin.Event{Kind: "certificate-failed", Text: "no new certificate for " + strings.Join(names, " ") + ": " + err.Error()})
		return
	}
	m.loop.Events.Info(admin.Event{Kind: "certificate", Text: "new certificate for " + strings.Join(names, " ")})
}

// addOrders adds what is known about the certificates that weir gets itself, and those that are not here yet.
func addOrders(all []admin.Certificate, certs []*tls.Certificate, states []acme.State) []admin.Certificate {
	places := make(map[string]int, len(certs)) // by the certificate in DER
	for i, cert := range slices.Backward(certs) {
		places[string(cert.Leaf.Raw)] = i
	}
	var missing []admin.Certificate
	for _, c := range states {
		own := admin.Certificate{Resolver: c.Resolver, NextOrder: &c.NextOrder, Error: c.Error}
		i, found := 0, false
		if c.Leaf != nil {
			i, found = places[string(c.Leaf.Raw)]
		}
		if !found {
			own.Names, own.Routers = c.Names, []admin.CertificateUse{}
			missing = append(missing, own)
			continue
		}
		all[i].File, all[i].Resolver, all[i].NextOrder, all[i].Error = c.File, own.Resolver, own.NextOrder, own.Error
	}
	return append(missing, all...)
}

// hideInCertificates removes the secrets of URLs from the errors of certificates.
func hideInCertificates(all []admin.Certificate) []admin.Certificate {
	for i := range all {
		all[i].Error = config.HideURLs(all[i].Error)
	}
	return all
}

// States describes the certificates for clients, the next to expire first.
func (m *Manager) States() []admin.Certificate {
	index, want := m.topology.TLS().Certificates(), m.topology.View().Plan
	if index == nil || want == nil {
		return nil
	}
	all := index.All()
	uses := want.CertificateUses(index, all)
	files := make(map[string]string, len(want.Certificates)) // by the certificate in DER
	for _, p := range want.Certificates {
		if block, _ := pem.Decode(p.Chain); block != nil {
			files[string(block.Bytes)] = p.CertFile
		}
	}
	out := make([]admin.Certificate, 0, len(all))
	for _, cert := range all {
		leaf := cert.Leaf
		sum := sha256.Sum256(leaf.Raw)
		out = append(out, admin.Certificate{
			Names: plan.CertificateNames(leaf), Issuer: leaf.Issuer.String(), NotBefore: leaf.NotBefore, NotAfter: leaf.NotAfter,
			Key: keyName(leaf), Fingerprint: hex.EncodeToString(sum[:]), File: files[string(leaf.Raw)],
			Default: slices.Contains(index.Fallback, cert), Routers: uses[cert],
		})
	}
	return hideInCertificates(addOrders(out, all, m.acme.States()))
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
