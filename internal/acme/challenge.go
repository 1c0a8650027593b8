package acme

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"maps"
	"math/big"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	lego "github.com/go-acme/lego/v5/acme"

	"github.com/weirlb/weir/internal/acme/dns"
	"github.com/weirlb/weir/internal/backoff"
)

// The challenge types (RFC 8555, section 8, and RFC 8737).
const (
	http01    = "http-01"
	tlsALPN01 = "tls-alpn-01"
	dns01     = "dns-01"
)

// presenter makes the response to a challenge available to the CA until cleanUp is called.
type presenter func(ctx context.Context, name, keyAuth string) (cleanUp func(), err error)

// solver solves challenges of one type.
type solver struct {
	challengeType string
	present       presenter
	// wait blocks until the CA can see all presented responses.
	wait func(ctx context.Context) error

	sequential  bool          // only one response can be presented at a time
	pause       time.Duration // between two sequential challenges
	timePerName time.Duration // extends attemptTimeout for each name of the order
}

type solvers []*solver

// choose returns the first solver whose challenge the CA offers, or nil if there is none.
func (all solvers) choose(auth lego.Authorization) (*solver, lego.Challenge) {
	for _, s := range all {
		i := slices.IndexFunc(auth.Challenges, func(c lego.Challenge) bool { return c.Type == s.challengeType })
		if i >= 0 {
			return s, auth.Challenges[i]
		}
	}
	return nil, lego.Challenge{}
}

// timeout returns how long an attempt may take for a number of names.
func (all solvers) timeout(names int) time.Duration {
	d := attemptTimeout
	for _, s := range all {
		d += time.Duration(names) * s.timePerName
	}
	return d
}

// newSolvers returns a resolver's solvers for one attempt, the preferred solver first.
func (s *scheduler) newSolvers(ctx context.Context, r *Resolver) (all solvers, err error) {
	local := s.responder.presenters()
	onAllNodes := func(kind string, c *Challenge) *solver {
		return &solver{challengeType: kind, present: s.cluster.onAllNodes(kind, local[kind]), wait: delay(c.Delay)}
	}
	if r.TLSALPN != nil {
		all = append(all, onAllNodes(tlsALPN01, r.TLSALPN))
	}
	if r.HTTP != nil {
		all = append(all, onAllNodes(http01, r.HTTP))
	}
	if r.DNS != nil {
		d, err := dns.NewSolver(ctx, r.DNS, s.options.Network.Dial)
		if err != nil {
			return nil, err
		}
		byDNS := &solver{challengeType: dns01, present: d.Present, wait: d.Wait, timePerName: d.TimePerName()}
		byDNS.pause, byDNS.sequential = d.Sequential()
		all = append(all, byDNS)
	}
	return all, nil
}

// delay returns a function that waits for d. If its context ends first, it returns the cause, such as errTimeout.
func delay(d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error {
		if backoff.Sleep(ctx, d) != nil {
			return context.Cause(ctx)
		}
		return nil
	}
}

const (
	ALPN       = "acme-tls/1"                   // protocol of TLS-ALPN-01 handshakes (RFC 8737)
	PathPrefix = "/.well-known/acme-challenge/" // path of HTTP-01 requests (RFC 8555, section 8.3)
)

// responder responds to the CA's validation requests. It leaves requests for other names to the servers behind weir,
// which may run their own ACME clients. Its methods are safe for concurrent use and do not block.
type responder struct {
	mu          sync.Mutex                               // held while tlsConfigs is replaced
	thumbprints atomic.Pointer[map[string]string]        // account key thumbprints, by certificate name
	tlsConfigs  atomic.Pointer[map[string][]*tls.Config] // pending TLS-ALPN-01 challenges, by server name
	// keyAuths holds pending HTTP-01 challenges by host and token. The leader may order for names not known here yet.
	keyAuths sync.Map
}

// HTTPChallengeResponse returns the response to an HTTP-01 request, if weir handles it. host must be lowercase.
// The response is derived from the token, so any node can give it without knowing the order.
func (r *responder) HTTPChallengeResponse(host, path []byte) (keyAuth string, ok bool) {
	if !bytes.HasPrefix(path, []byte(PathPrefix)) {
		return "", false
	}
	token := string(path[len(PathPrefix):])
	if !isToken(token) {
		return "", false
	}
	if known, ok := r.keyAuths.Load(string(host) + " " + token); ok {
		return known.(string), true
	}
	names := r.thumbprints.Load()
	if names == nil {
		return "", false
	}
	thumbprint, ok := (*names)[string(host)]
	if !ok {
		return "", false
	}
	return token + "." + thumbprint, true
}

// isToken reports whether s is a base64url token (RFC 8555, section 8.3). Echoing other text could inject scripts.
func isToken(s string) bool {
	const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	return len(s) >= 16 && len(s) <= 256 && strings.Trim(s, alphabet) == ""
}

// TLSChallengeConfig returns the configuration for a TLS-ALPN-01 handshake, or nil if the name has no challenge.
func (r *responder) TLSChallengeConfig(serverName []byte) *tls.Config {
	names := r.tlsConfigs.Load()
	if names == nil {
		return nil
	}
	if all := (*names)[strings.ToLower(string(serverName))]; len(all) > 0 {
		return all[len(all)-1]
	}
	return nil
}

func (r *responder) setThumbprints(names map[string]string) { r.thumbprints.Store(&names) }

// presenters returns this node's presenters by challenge type.
func (r *responder) presenters() map[string]presenter {
	return map[string]presenter{http01: r.presentHTTP, tlsALPN01: r.presentTLS}
}

func (r *responder) presentHTTP(_ context.Context, name, keyAuth string) (cleanUp func(), err error) {
	token, _, _ := strings.Cut(keyAuth, ".")
	key := name + " " + token
	r.keyAuths.Store(key, keyAuth)
	return func() { r.keyAuths.Delete(key) }, nil
}

func (r *responder) presentTLS(_ context.Context, name, keyAuth string) (cleanUp func(), err error) {
	cert, err := challengeCertificate(name, keyAuth)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{NextProtos: []string{ALPN}, SessionTicketsDisabled: true}
	config.Certificates = []tls.Certificate{*cert}
	name = challengeServerName(name)
	r.updateTLS(name, func(all []*tls.Config) []*tls.Config { return append(all, config) })
	return func() {
		r.updateTLS(name, func(all []*tls.Config) []*tls.Config {
			return slices.DeleteFunc(all, func(c *tls.Config) bool { return c == config })
		})
	}, nil
}

// updateTLS changes the configurations for a server name by copy-on-write.
func (r *responder) updateTLS(name string, change func([]*tls.Config) []*tls.Config) {
	r.mu.Lock()
	defer r.mu.Unlock()
	names := make(map[string][]*tls.Config)
	if old := r.tlsConfigs.Load(); old != nil {
		maps.Copy(names, *old)
	}
	if all := change(slices.Clone(names[name])); len(all) > 0 {
		names[name] = all
	} else {
		delete(names, name)
	}
	r.tlsConfigs.Store(&names)
}

// challengeServerName returns the SNI name that the CA sends. IP addresses use reverse DNS names (RFC 8738, section 6).
func challengeServerName(name string) string {
	addr, err := netip.ParseAddr(name)
	if err != nil {
		return name
	}
	if addr.Is4() {
		b := addr.As4()
		return fmt.Sprintf("%d.%d.%d.%d.in-addr.arpa", b[3], b[2], b[1], b[0])
	}
	var out strings.Builder
	for _, b := range slices.Backward(addr.AsSlice()) {
		fmt.Fprintf(&out, "%x.%x.", b&15, b>>4)
	}
	return out.String() + "ip6.arpa"
}

// oidACMEIdentifier is id-pe-acmeIdentifier (RFC 8737, section 3).
var oidACMEIdentifier = asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 1, 31}

// challengeCertificate returns the self-signed certificate for a TLS-ALPN-01 challenge.
func challengeCertificate(name, keyAuth string) (*tls.Certificate, error) {
	sum := sha256.Sum256([]byte(keyAuth))
	value, err := asn1.Marshal(sum[:])
	if err != nil {
		return nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		SerialNumber:    big.NewInt(1),
		Subject:         pkix.Name{CommonName: "ACME challenge"},
		NotBefore:       time.Now().Add(-time.Hour),
		NotAfter:        time.Now().Add(oneDay),
		KeyUsage:        x509.KeyUsageDigitalSignature,
		ExtraExtensions: []pkix.Extension{{Id: oidACMEIdentifier, Critical: true, Value: value}},
	}
	if ip := net.ParseIP(name); ip != nil {
		template.IPAddresses = []net.IP{ip}
	} else {
		template.DNSNames = []string{name}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("make the certificate of a challenge: %w", err)
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
}
