package head

// knownClaims are the known fields in which proxies tell servers about the client: its address, its connection and its
// original request.
var knownClaims = setOf(Forwarded, XForwardedFor, XForwardedHost, XForwardedPort, XForwardedProto, XForwardedServer, XForwardedPrefix, XForwardedURI,
	XForwardedMethod, XForwardedTLSClientCert, XForwardedTLSClientCertInfo, XRealIP)

// otherClaims are further fields of that kind, indexed by the length of the name. A client could send any of them itself.
// Fields of single CDNs and platforms are not included: servers behind one read them whether weir knows them or not.
var otherClaims = byLength(
	// the client's address
	"Client-Ip", "X-Client-Ip", "X-Cluster-Client-Ip", "X-Remote-Ip", "X-Remote-Addr", "X-Originating-Ip",
	"X-Original-Forwarded-For", "Forwarded-For", "X-Forwarded", "Proxy-Client-Ip", "Wl-Proxy-Client-Ip", "X-Proxyuser-Ip",
	// the client's connection
	"X-Scheme", "X-Url-Scheme", "X-Original-Scheme", "X-Original-Proto", "Front-End-Https", "Wl-Proxy-Ssl",
	// the original request
	"X-Host", "X-Original-Host", "X-Original-Url", "X-Original-Uri", "X-Rewrite-Url",
	// the client certificate
	"Client-Cert", "Client-Cert-Chain", "X-Client-Cert", "X-Ssl-Cert",
)

// claimPrefixes are common prefixes of such names, in lower case.
var claimPrefixes = [...]string{"x-forwarded-", "ssl-client-", "x-ssl-client-"}

func byLength(names ...string) (lists [][]string) {
	for _, name := range names {
		for len(lists) <= len(name) {
			lists = append(lists, nil)
		}
		lists[len(name)] = append(lists[len(name)], name)
	}
	return lists
}

// IsClaim reports whether servers may trust a field of that name, in any letter case, to describe the client: its
// address, its connection or its original request. Only proxies may set such fields.
func IsClaim(name []byte) bool {
	k := Lookup(name)
	return knownClaims.has(k) || (k == Other && isOtherClaim(name))
}

func isOtherClaim(name []byte) bool {
	for _, prefix := range claimPrefixes {
		if len(name) >= len(prefix) && toLower(name[0]) == prefix[0] && EqualFold(name[:len(prefix)], prefix) {
			return true
		}
	}
	if len(name) >= len(otherClaims) {
		return false
	}
	for _, claim := range otherClaims[len(name)] {
		if EqualFold(name, claim) {
			return true
		}
	}
	return false
}

// DiscardClaims deletes all fields for which IsClaim is true.
func (h *Head) DiscardClaims() {
	for i := range h.fields {
		f := &h.fields[i]
		if knownClaims.has(f.known) || (f.known == Other && !f.deleted && isOtherClaim(h.nameOf(f))) {
			f.deleted = true
		}
	}
	h.present &^= knownClaims
	h.repeated &^= knownClaims
}
