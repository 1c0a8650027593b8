package gateway

import (
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// claim is an entry of tls.claims: the hosts that an object serves over TLS, and its certificates. The server compares the claims of all providers, and gives each host the certificate of the oldest claim.
type claim struct {
	hosts        []string // the empty host is ignored
	certificates []string // paths in the configuration
	shared       bool     // other namespaces may use the certificates
}

// allNames, as the host of a claim, stands for the names in its certificates.
const allNames = "*"

// addCertificate defines the certificate of a Secret and returns its path.
func (t *translator) addCertificate(s *Secret) string {
	at := s.Metadata.Key()
	return "tls.certificates." + t.add("tls.certificates."+at, "Secret "+at, s.keyPair())
}

// addClaim defines the claim of an object, or of a named part of it. An object whose rules name no host claims the names in its certificates.
func (t *translator) addClaim(kind string, m *kubernetes.Metadata, part string, c claim) {
	hosts := slices.Compact(slices.Sorted(slices.Values(c.hosts)))
	switch {
	case slices.Equal(hosts, []string{""}):
		hosts[0] = allNames
	case slices.Contains(hosts, ""):
		hosts = hosts[1:]
	}
	if len(c.certificates) == 0 && !slices.ContainsFunc(hosts, func(host string) bool { return !strings.HasPrefix(host, "*") }) {
		return
	}
	value := dynamic.TLSClaim{
		Namespace: m.Namespace, Created: max(0, m.CreationTimestamp.Unix()),
		Hosts: hosts, Certificates: c.certificates, Shared: c.shared,
	}
	at := m.Key()
	t.add(strings.TrimSuffix("tls.claims."+at+"/"+kind+"/"+part, "/"), kind+" "+at, value)
}
