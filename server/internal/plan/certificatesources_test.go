package plan

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/provider/sorted"
	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/server/internal/certindex"
	"github.com/weirlb/weir/server/internal/claims"
	"github.com/weirlb/weir/server/internal/control"
)

// TestRepeatedChoiceEqualsFirstChoice checks that what clients get does not depend on the order of earlier changes.
func TestRepeatedChoiceEqualsFirstChoice(t *testing.T) {
	const hosts = "a.x b.x c.x *.x a.y *.y"
	r, cfg := random.New(t), new(config.Config)
	pick := func(words string) string { all := strings.Fields(words); return all[r.IntN(len(all))] }
	var p Plan
	var index certindex.Index
	for step := range random.Scaled(3000) {
		at := "tls.certificates." + pick("1@kubernetes 2@kubernetes 3@kubernetes 4@docker")
		s, names, keep := &p.sources, []string{pick(hosts), pick(hosts)}, r.IntN(2)
		switch r.IntN(3) {
		case 0:
			cert := &tls.Certificate{Certificate: [][]byte{fmt.Append(nil, step)}, Leaf: &x509.Certificate{DNSNames: names}}
			c := []*configuredCertificate{newConfiguredCertificate(at, Certificate{CertFile: at}, cert)}
			s.configured = sorted.Patch(s.configured, c, c[:keep], compareCertificates)
		case 1:
			claim := &config.TLSClaim{Namespace: pick("a b"), Hosts: names, Certificates: []string{at}}
			c := []claims.Claim{{Name: pick("1 2 3 4 5"), TLSClaim: claim}}
			s.claims = sorted.Patch(s.claims, c, c[:keep], claims.Compare)
		default:
			q := []*certificateRequest{{at: pick("1 2 3"), specs: []acme.Spec{acme.NewSpec("le", names)}}}
			q[0].reserved.Names = names[:r.IntN(2)]
			s.requests = sorted.Patch(s.requests, q, q[:keep], compareRequests)
		}
		fresh := Plan{sources: certificateSources{configured: s.configured, claims: s.claims, requests: s.requests}}
		p.chooseCertificates(cfg)
		fresh.chooseCertificates(cfg)
		if !sameConfigured(&p, &fresh) || p.SelfSigned != fresh.SelfSigned || !p.ACME.Equal(fresh.ACME) ||
			!slices.Equal(p.Warnings, fresh.Warnings) {
			t.Fatalf("step %d: the plans differ", step)
		}
		index = index.Update(p.LoadedCertificates())
		want := NewCertificateIndex(fresh.LoadedCertificates())
		for name := range strings.FieldsSeq(hosts + " d.x z") {
			if !control.Equal(index.ForName(name, false), want.ForName(name, false)) {
				t.Fatalf("step %d: %s gets another certificate", step, name)
			}
		}
	}
}
