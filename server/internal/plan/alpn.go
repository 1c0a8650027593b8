package plan

import (
	"crypto/tls"
	"slices"
)

// alpnChoice says how to respond to a client's ALPN protocols (RFC 7301).
type alpnChoice uint8

const (
	alpnRequired     alpnChoice = iota // negotiate one of TLS.protocols, or refuse the client
	alpnOptional                       // negotiate one of TLS.protocols, or continue without ALPN
	alpnClientChoice                   // for TCP services: accept the client's protocol if it is in clientChoiceALPN
)

// httpALPN are the ALPN protocols of HTTPS, in order of preference.
var httpALPN = []string{"h2", "http/1.1"}

// clientChoiceALPN lists protocols that clients speak from the first byte with or without ALPN. Some of these clients
// insist on an ALPN response, which changes nothing for the server. The list omits h2 and radius/1.1, which the server
// must support, ntske/1, which needs the keys of the TLS session, and acme-tls/1.
var clientChoiceALPN = map[string]bool{
	"postgresql": true, "tds/8.0": true, "mqtt": true, "dot": true, "coap": true, "dicom": true, "sip/2": true,
	"stun.turn": true, "imap": true, "pop3": true, "managesieve": true, "nntp": true, "nnsp": true, "ftp": true,
	"irc": true, "xmpp-client": true, "xmpp-server": true,
}

// configureALPN sets up the negotiation in c. All clients get c's tickets, so sessions resume whatever they offer.
func (p TLS) configureALPN(c *tls.Config) {
	if slices.Contains(p.protocols, "http/1.1") {
		p.protocols = append(slices.Clone(p.protocols), "http/1.0") // HTTP/1.1 servers support it too
	}
	c.NextProtos = p.protocols
	c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		protocols := p.alpnFor(hello.SupportedProtos)
		if len(hello.SupportedProtos) == 0 || slices.Equal(protocols, c.NextProtos) {
			return nil, nil
		}
		own := c.Clone()
		own.NextProtos = protocols
		return own, nil
	}
}

// alpnFor returns the protocols to negotiate, given a client's offer. crypto/tls refuses the client if the two lists
// have nothing in common, and continues without ALPN if the result is empty.
func (p TLS) alpnFor(offered []string) []string {
	common := slices.ContainsFunc(offered, func(o string) bool { return slices.Contains(p.protocols, o) })
	switch {
	case common || p.alpn == alpnRequired:
		return p.protocols
	case p.alpn == alpnClientChoice && len(offered) == 1 && clientChoiceALPN[offered[0]]:
		return offered // with several offers, weir could not know which protocol the server speaks
	}
	return nil
}
