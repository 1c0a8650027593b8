package plan

import (
	"crypto/tls"
	"slices"

	"github.com/weirlb/weir/internal/rule"
)

// alpnChoice says what to do with a client's ALPN protocols (RFC 7301).
type alpnChoice uint8

const (
	alpnRequired     alpnChoice = iota // agree on one of TLS.protocols; refuse clients that offer none of them
	alpnOptional                       // agree on one of TLS.protocols, or go on without ALPN
	alpnClientChoice                   // of a TCP service: agree on the client's protocol if it is in clientChoiceALPN
)

// httpALPN are the ALPN protocols of HTTPS, in order of preference.
var httpALPN = []string{"h2", "http/1.1"}

// supportedALPN returns the configured protocols that weir supports, all of httpALPN if none is configured.
func supportedALPN(listed []string) []string {
	if len(listed) == 0 {
		return httpALPN
	}
	return slices.DeleteFunc(slices.Clone(listed), func(p string) bool { return !slices.Contains(httpALPN, p) })
}

// requiredALPN returns protocols of which a client must offer one for the rule to match, none if the rule can match without ALPN.
// Only these may be negotiated for a rule: with others, a client that offers something else would be refused (RFC 7301, section
// 3.2) although the rule matches.
func requiredALPN(e rule.Expr) []string {
	switch e := e.(type) {
	case rule.Match:
		if e.Name == "ALPN" {
			return slices.Clone(e.Args)
		}
	case rule.And:
		for _, term := range e {
			if protocols := requiredALPN(term); len(protocols) > 0 {
				return protocols
			}
		}
	case rule.Or:
		var union []string
		for _, term := range e {
			protocols := requiredALPN(term)
			if len(protocols) == 0 {
				return nil
			}
			union = append(union, protocols...)
		}
		return union
	}
	return nil
}

// clientChoiceALPN are protocols that a connection speaks from its first byte anyway. Some of their clients insist on an ALPN
// answer, and agreeing changes nothing for the server. That is not true of h2 and radius/1.1, which a server must support, of
// ntske/1, which needs the keys of the TLS session, and of acme-tls/1.
var clientChoiceALPN = map[string]bool{
	"postgresql": true, "tds/8.0": true, "mqtt": true, "dot": true, "coap": true, "dicom": true, "sip/2": true, "stun.turn": true,
	"imap": true, "pop3": true, "managesieve": true, "nntp": true, "nnsp": true, "ftp": true, "irc": true,
	"xmpp-client": true, "xmpp-server": true,
}

// configureALPN sets up c to negotiate as planned. Sessions can be resumed whatever the client offers, because all clients get
// tickets of c.
func (p TLS) configureALPN(c *tls.Config) {
	if slices.Contains(p.protocols, "http/1.1") {
		p.protocols = append(slices.Clone(p.protocols), "http/1.0") // HTTP/1.1 servers speak it, too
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

// alpnFor returns the protocols to negotiate with a client that offers some. crypto/tls refuses the client if they have none in
// common, and goes on without ALPN if none is returned.
func (p TLS) alpnFor(offered []string) []string {
	common := slices.ContainsFunc(offered, func(o string) bool { return slices.Contains(p.protocols, o) })
	switch {
	case common || p.alpn == alpnRequired:
		return p.protocols
	case p.alpn == alpnClientChoice && len(offered) == 1 && clientChoiceALPN[offered[0]]:
		return offered // of several, weir cannot know which one the server speaks
	}
	return nil
}
